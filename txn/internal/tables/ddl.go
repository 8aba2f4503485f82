package tables

import (
	"regexp"
	"slices"
	"strings"

	"paxoscommit/txn/schema"
)

var createStatement = regexp.MustCompile(`(?m)^create \w+ if not exists (\S+?)(\s[^;]*)?;`)

// DDL returns the statements of a file in txn/schema that create these objects, in the order of the
// file. So a client creates exactly the schema that is published for migration tools. It panics if
// an object is missing.
func DDL(file string, objects ...string) (statements []string) {
	script, _ := schema.Files.ReadFile(file) // a missing file has no objects
	for _, match := range createStatement.FindAllStringSubmatch(string(script), -1) {
		if slices.Contains(objects, match[1]) {
			statements = append(statements, strings.TrimSuffix(match[0], ";"))
		}
	}
	if len(statements) != len(objects) {
		panic("tables: " + file + " does not create each of " + strings.Join(objects, ", "))
	}
	return statements
}
