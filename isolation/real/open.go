package main

import (
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"runtime/debug"
	"strings"

	"paxoscommit/internal/dbaddr"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite" // The driver sqlite.
)

const wantAddress = "want postgres://, mysql:// or an SQLite file"

// open opens a database with the driver that its address implies.
func open(address string) (*sql.DB, error) {
	scheme := dbaddr.Scheme(address)
	isURL := scheme != ""
	switch {
	case scheme == "postgres" || scheme == "postgresql":
		config, err := dbaddr.Parse(address, pgx.ParseConfig)
		if err != nil {
			return nil, err
		}
		return stdlib.OpenDB(*config), nil
	case scheme == "mysql" || scheme == "mariadb":
		dsn, err := dbaddr.Parse(address, mysqlDSN)
		if err != nil {
			return nil, err
		}
		return openMySQL(dsn)
	case !isURL && strings.Contains(address, "@tcp("), !isURL && strings.Contains(address, "@unix("):
		return openMySQL(address)
	case isURL:
		return nil, fmt.Errorf("no driver for %s://: %s", scheme, wantAddress)
	}
	if _, err := os.Stat(address); err != nil {
		if strings.ContainsAny(address, "@:=") { // do not echo what may have a password
			err = errors.New("DATABASE is not a file")
		}
		return nil, fmt.Errorf("%w: %s", err, wantAddress)
	}
	return openSQLite(address)
}

// mysqlDSN converts mysql://user:password@host/name?option=value to the driver's DSN.
func mysqlDSN(address string) (string, error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", err
	}
	config := mysql.NewConfig()
	config.Net, config.Addr, config.DBName = "tcp", u.Host, strings.TrimPrefix(u.Path, "/")
	if u.Port() == "" {
		config.Addr = net.JoinHostPort(u.Hostname(), "3306")
	}
	config.User = u.User.Username()
	config.Passwd, _ = u.User.Password()
	return config.FormatDSN() + "?" + u.RawQuery, nil
}

// openMySQL keeps the driver from logging each broken connection: Measure already receives those
// errors.
func openMySQL(dsn string) (*sql.DB, error) {
	config, err := dbaddr.Parse(dsn, mysql.ParseDSN)
	if err != nil {
		return nil, err
	}
	if config.Passwd == "" {
		config.Passwd = os.Getenv("MYSQL_PWD") // a command line is visible to other users
	}
	config.Logger = &mysql.NopLogger{}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// openSQLite sets a busy timeout, as most programs do. It does not set the journal mode, because
// that would persist in the file.
func openSQLite(file string) (*sql.DB, error) {
	path := (&url.URL{Path: file}).EscapedPath()
	return sql.Open("sqlite", "file:"+path+"?_pragma=busy_timeout(10000)")
}

// moduleVersion returns the version of a module that this program is built with.
func moduleVersion(path string) string {
	info, _ := debug.ReadBuildInfo()
	for _, m := range info.Deps {
		if m.Path == path {
			return strings.TrimPrefix(m.Version, "v")
		}
	}
	return "-"
}
