package cli

import (
	"errors"
	"regexp"
)

// credentials matches a database address that has a password: a URL, a MySQL DSN with or without
// its network, or libpq's key=value form.
var credentials = regexp.MustCompile(
	`://[^/]*:.*@|:.*@(tcp|unix|[^/\\]*:\d)|(^|[\s?&=])password *=`)

// RejectPasswords returns an error if an argument is a database address with a password. It is for
// commands that take no such argument, and whose other usage errors would quote it.
func RejectPasswords(args []string) error {
	for _, arg := range args {
		if credentials.MatchString(arg) {
			return errors.New("an argument is a database address with a password: " +
				"write it into the file that doubts reads with --databases")
		}
	}
	return nil
}
