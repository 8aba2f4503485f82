package txn

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"time"
)

// The two tables of identity.go in a MariaDB. They are in a database of their own, because what is
// prepared belongs to the whole server. The column writes is for confirm.
var mariaTables = []string{
	"create database if not exists paxoscommit",
	"create table if not exists paxoscommit.identity (one int primary key, " +
		"name varchar(80) not null, bits varchar(200) not null, writes bigint not null default 0) " +
		"engine = InnoDB",
	"create table if not exists paxoscommit.clusters (cluster varchar(20), mark varchar(2), " +
		"number int not null, servers varchar(2000) not null, " +
		"since timestamp not null default current_timestamp, primary key (cluster, mark)) " +
		"engine = InnoDB",
}

func (m *MariaSQL) register(
	ctx context.Context, cluster string, change func(*registry) error,
) error {
	var no error // an error of change, after which the session is still good
	saying := func(r *registry) error {
		no = change(r)
		return no
	}
	err := m.withSpare(ctx, func(own *sql.Conn) error {
		r, err := mariaLoad(ctx, own, cluster, saying)
		if isNumber(err, noDatabase, noTable) { // a user with existing tables needs no CREATE privilege
			r.write, err = true, execAll(ctx, own, mariaTables)
		}
		if err == nil && r.write {
			r, err = mariaWrite(ctx, own, cluster, saying)
		}
		if isNumber(err, deniedDatabase, deniedTable) {
			m.bits = ""
			no, err = mariaMayNot(ctx, own)
		}
		switch {
		case no != nil:
			return nil
		case err == nil:
			m.bits = r.bits
		}
		return err
	})
	if err == nil {
		err = no
	}
	return err
}

func execAll(ctx context.Context, own *sql.Conn, queries []string) error {
	for _, query := range queries {
		if _, err := own.ExecContext(ctx, query); err != nil {
			return err
		}
	}
	return nil
}

// mariaWrite writes the rows. It takes a lock, because several services may start at the same time
// with a new database.
func mariaWrite(
	ctx context.Context, own *sql.Conn, cluster string, change func(*registry) error,
) (r registry, err error) {
	var got sql.NullInt64
	err = own.QueryRowContext(ctx, "select get_lock('paxoscommit', 10)").Scan(&got)
	if err == nil && got.Int64 != 1 {
		err = errors.New("another service keeps the lock paxoscommit")
	}
	if err != nil {
		return r, err
	}
	defer func() { // if this fails, the lock ends with the session
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_, _ = own.ExecContext(ending, "do release_lock('paxoscommit')")
	}()
	if r, err = mariaLoad(ctx, own, cluster, change); err != nil {
		return r, err
	}
	_, err = own.ExecContext(ctx, "insert ignore into paxoscommit.identity (one, name, bits) "+
		"values (1, ?, ?)", r.name, r.bits)
	if err == nil && r.use.number > 0 {
		_, err = own.ExecContext(ctx, "insert into paxoscommit.clusters "+
			"(cluster, mark, number, servers) values (?, ?, ?, ?) "+
			"on duplicate key update servers = values(servers)",
			cluster, r.use.mark, r.use.number, r.use.servers)
	}
	return r, err
}

// mariaLoad reads the tables, and calls change. Config.check has validated the cluster's name.
func mariaLoad(
	ctx context.Context, own *sql.Conn, cluster string, change func(*registry) error,
) (r registry, err error) {
	rows, err := own.QueryContext(ctx, registryColumns+"'"+cluster+"' order by c.since, c.mark")
	if err != nil {
		return r, err
	}
	defer rows.Close()
	for rows.Next() {
		var u use
		if err = rows.Scan(&r.name, &r.bits, &u.mark, &u.number, &u.servers); err != nil {
			return r, err
		}
		r.add(u)
	}
	if err = rows.Err(); err == nil {
		err = change(&r)
	}
	return r, err
}

// mariaMayNot returns an error that names the missing right. MariaDB does not tell this user
// whether the database paxoscommit exists.
func mariaMayNot(ctx context.Context, own *sql.Conn) (missing, err error) {
	user, err := mariaUser(ctx, own)
	if err != nil {
		return nil, err
	}
	return &unregisteredError{"create database if not exists paxoscommit; " +
		"grant all on paxoscommit.* to " + user}, nil
}

// mariaUser returns the session's account as GRANT wants it.
func mariaUser(ctx context.Context, own *sql.Conn) (user string, err error) {
	if err = own.QueryRowContext(ctx, "select current_user()").Scan(&user); err != nil {
		return "", err
	}
	i := strings.LastIndexByte(user, '@')
	return "'" + user[:i] + "'@'" + user[i+1:] + "'", nil
}
