package postgres

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// recoveryPoolSize is the size of the pool that a manager opens beside the application's.
const recoveryPoolSize = 2

// recoveryConnectTime is that pool's connect_timeout, unless the application has set one. pgxpool
// keeps connecting after Acquire has timed out, by default for two minutes. Two attempts that get
// no response, as during a failover, would stop recovery and Begin long after the database is back.
const recoveryConnectTime = 10 * time.Second

// newRecoveryPool returns a small pool that connects as the application's does.
//
// pgxpool panics if a configuration comes from another constructor, as it may in a later version.
// That must become an error, because the application cannot recover a panic in our goroutine.
func newRecoveryPool(original *pgxpool.Pool) (_ *pgxpool.Pool, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("pgxpool has panicked: %v", cause)
		}
	}()
	config := original.Config() // a copy
	if config.New2Options != nil {
		return newRecoveryPool2(config.ConnString(), *config.New2Options)
	}
	config.MaxConns = recoveryPoolSize
	config.MinConns, config.MinIdleConns = 0, 0
	config.ConnConfig.ConnectTimeout = cmp.Or(config.ConnConfig.ConnectTimeout, recoveryConnectTime)
	return pgxpool.NewWithConfig(context.Background(), config)
}

// newRecoveryPool2 is newRecoveryPool for the arguments of pgxpool.New2.
func newRecoveryPool2(connString string, options pgxpool.Options) (*pgxpool.Pool, error) {
	options.MaxConns = recoveryPoolSize
	options.MinConns, options.MinIdleConns = new(int32), new(int32)
	// The default goes into the string, where it applies to each host. options.ConnectTimeout limits
	// all hosts together, so recovery would never get past a silent one.
	if options.ConnectTimeout == nil && !hasConnectTimeout(connString) {
		setting := fmt.Sprint("connect_timeout=", recoveryConnectTime.Seconds())
		connString = withDefault(connString, setting)
		if allowed := &options.Connection.ConnStringAllowedKeys; *allowed != nil {
			*allowed = append(*allowed, "connect_timeout")
		}
	}
	return pgxpool.New2(context.Background(), connString, options)
}

// hasConnectTimeout reports whether the string, the environment or a service file sets one.
func hasConnectTimeout(connString string) bool {
	config, err := pgconn.ParseConfig(connString)
	return err == nil && config.ConnectTimeout > 0
}

// urlBeforeQuery matches a URL up to its parameters. As in libpq, a password may contain "?".
var urlBeforeQuery = regexp.MustCompile(`^postgres(ql)?://([^@/]*@)?[^?]*`)

// withDefault puts key=value before the settings of a connection string, which thus override it.
func withDefault(connString, setting string) string {
	base := urlBeforeQuery.FindString(connString)
	if base == "" {
		return setting + " " + connString
	}
	query := strings.TrimPrefix(connString[len(base):], "?")
	if query == "" {
		return base + "?" + setting
	}
	return base + "?" + setting + "&" + query
}
