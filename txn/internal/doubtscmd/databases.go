package doubtscmd

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"paxoscommit/txn"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgxpool"
)

// place is a line of the file: a database, and how to see whether it answers.
type place struct {
	number int
	txn.Database
	ping func(ctx context.Context) error
}

// readPlaces reads the file of --databases.
func readPlaces(ctx context.Context, file string) (all []place, err error) {
	if file == "" {
		return nil, errors.New("--databases is missing: a file with a line for each database, such as " +
			"\"2 postgres://app:secret@10.0.0.6/shop\"")
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, fmt.Errorf("%s: it is not plain text: save it as UTF-8", file)
	}
	at := 0
	for line := range strings.Lines(strings.TrimPrefix(string(text), "\ufeff")) { // editors of Windows
		at++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		p, err := readPlace(ctx, line)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, at, err)
		}
		all = append(all, p)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s: it names no database: want a line for each, such as "+
			"\"2 postgres://app:secret@10.0.0.6/shop\"", file)
	}
	return all, nil
}

// readPlace shows no part of a line in its errors, because passwords stand there.
func readPlace(ctx context.Context, line string) (p place, err error) {
	number := strings.Fields(line)[0]
	address := strings.TrimSpace(line[len(number):])
	if n := len(address); n > 1 && address[0] == '\'' && address[n-1] == '\'' {
		address = address[1 : n-1] // as for a shell
	}
	if p.number, err = strconv.Atoi(number); err != nil || address == "" {
		return p, errors.New("want the number that services give the database, a space, and its address")
	}
	if scheme, _, _ := strings.Cut(address, "://"); scheme == "postgres" || scheme == "postgresql" {
		pool, err := openPostgreSQL(ctx, address)
		if err != nil {
			return p, err
		}
		p.Database, p.ping = txn.PostgreSQL(p.number, pool), pool.Ping
		return p, nil
	}
	config, err := mysql.ParseDSN(address)
	if err != nil {
		want := "want postgres://USER:PASSWORD@HOST/DATABASE for PostgreSQL, or " +
			"USER:PASSWORD@tcp(HOST:3306)/ for MariaDB"
		if !strings.Contains(address, "@tcp(") {
			return p, errors.New(want) // the reason may quote a password
		}
		return p, fmt.Errorf("%s: %w", want, err)
	}
	config.Logger = &mysql.NopLogger{} // each error is returned too
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return p, err
	}
	db := sql.OpenDB(connector)
	p.Database, p.ping = txn.MariaDB(p.number, db), db.PingContext
	return p, nil
}

// openPostgreSQL refuses an address with a bare @ or / in its password. Without this pgx takes the
// end of the password for the host, looks for it, and prints it.
func openPostgreSQL(ctx context.Context, address string) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(address)
	isBad := err == nil && strings.Contains(config.ConnConfig.Host+config.ConnConfig.Database, "@")
	if err != nil {
		_, notURL := url.Parse(address)
		isBad = notURL != nil // then the error may quote a part of the password
	}
	switch {
	case isBad:
		return nil, errors.New("want postgres://USER:PASSWORD@HOST/DATABASE, and in the password " +
			"%40 for @, %2F for /, %25 for % and %20 for a space")
	case err != nil:
		return nil, err
	}
	return pgxpool.NewWithConfig(ctx, config)
}

// answering leaves out the databases that do not answer, and says why.
func answering(ctx context.Context, all []place) (up []txn.Database, down map[int]error) {
	down = map[int]error{}
	for _, p := range all {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		if err := p.ping(ctx); err != nil {
			down[p.number] = err
		} else {
			up = append(up, p.Database)
		}
		cancel()
	}
	return up, down
}
