// Package dbaddr parses database addresses without leaking their passwords.
//
// Invariant: no error shows any part of a password. Drivers break it in two ways. Their parse
// errors quote the address. And if a password has an unescaped delimiter, they accept the address,
// take part of the password for the host or the database, and print that when they fail to connect.
package dbaddr

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

var (
	errURL = errors.New("malformed database URL: want SCHEME://USER:PASSWORD@HOST/DATABASE, " +
		"and in the password %40 for @, %2F for /, %3F for ?, %23 for #, %25 for % and %20 for a space")
	errDSN = errors.New("malformed database address: want postgres://USER:PASSWORD@HOST/DATABASE " +
		"for PostgreSQL, or USER:PASSWORD@tcp(HOST:3306)/ for MySQL and MariaDB")
)

var (
	scheme = regexp.MustCompile(`^([a-z][a-z0-9]*)://`)
	// freeText matches the URL parameters whose values may have an @.
	freeText = regexp.MustCompile(`[?&](user|password|sslpassword|application_name|options|host|` +
		`passfile|ssl[a-z]*cert|sslkey)=[^&]*`)
	// unambiguousURL has at most one @, which must be in the authority.
	unambiguousURL = regexp.MustCompile(`^[a-z0-9]+://([^@/?#]*@)?[^@]*$`)
	// dsn is the format of the MySQL driver. The groups are what follows the credentials, and the
	// parameters.
	dsn = regexp.MustCompile(`^(?:.*@)?((?:(?:tcp[46]?|unix)(?:\([^@]*\))?)?/[^/@?]*(\?[^/]*)?)$`)
)

// Scheme returns the scheme of a URL, or "" for any other address.
func Scheme(address string) string {
	if m := scheme.FindStringSubmatch(address); m != nil {
		return m[1]
	}
	return ""
}

// Parse calls a driver's parse function on a URL or a MySQL DSN, unless the address is ambiguous.
// If parsing fails, the reason comes from parsing the address again without its credentials.
func Parse[T any](address string, parse func(string) (T, error)) (config T, err error) {
	public, ok := withoutCredentials(address)
	malformed := errDSN
	if Scheme(address) != "" {
		malformed = errURL
	}
	if !ok {
		return config, malformed
	}
	if config, err = parse(address); err == nil {
		return config, nil
	}
	if public != "" {
		if _, reason := parse(public); reason != nil {
			return config, fmt.Errorf("invalid database address: %w", reason)
		}
	}
	return config, malformed
}

// withoutCredentials reports whether an address is unambiguous. public is the address without user
// and password, or "" if a password may be somewhere else in it.
func withoutCredentials(address string) (public string, ok bool) {
	if s := Scheme(address); s != "" {
		if !unambiguousURL.MatchString(freeText.ReplaceAllString(address, "")) {
			return "", false
		}
		// Without an @, "user:password" reads as "host:port".
		if _, rest, found := strings.Cut(address, "@"); found && !freeText.MatchString(address) {
			public = s + "://" + rest
		}
		return public, true
	}
	m := dsn.FindStringSubmatch(address)
	if m == nil || strings.Contains(m[2], "@tcp") || strings.Contains(m[2], "@unix") {
		return "", false
	}
	return m[1], true
}
