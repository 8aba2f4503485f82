package doubtscmd

import (
	"context"
	"database/sql"
	"time"

	"paxoscommit/txn"
	"paxoscommit/txn/cmd/internal/dbfile"
)

// probeTimeout bounds each query that this command sends itself.
const probeTimeout = 5 * time.Second

// A database is one line of the --databases file.
type database struct {
	number int
	handle txn.Database
	probe  *sql.DB // for this command's own read-only queries
}

func handles(all []database) (list []txn.Database) {
	for _, db := range all {
		list = append(list, db.handle)
	}
	return list
}

func (c *command) close() {
	for _, db := range c.databases {
		db.probe.Close()
	}
}

// readDatabases reads the --databases file. It opens no connection.
func readDatabases(ctx context.Context, file string) (all []database, err error) {
	lines, err := dbfile.Read(ctx, file)
	for _, line := range lines {
		db := database{number: line.Number, probe: line.DB}
		if line.Pool != nil {
			db.handle = txn.PostgreSQL(line.Number, line.Pool)
		} else {
			db.handle = txn.MariaDB(line.Number, line.DB)
		}
		all = append(all, db)
	}
	return all, err
}

// reachable returns the databases that respond, and the error of each of the others.
func reachable(ctx context.Context, all []database) (up []database, down map[int]error) {
	down = map[int]error{}
	for _, db := range all {
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		if err := db.probe.PingContext(ctx); err != nil {
			down[db.number] = err
		} else {
			up = append(up, db)
		}
		cancel()
	}
	return up, down
}
