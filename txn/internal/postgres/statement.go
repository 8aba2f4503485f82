package postgres

import (
	"strings"
	"unicode"
)

// isWrite reports whether a PostgreSQL statement begins with INSERT, UPDATE, DELETE or MERGE. Such
// a statement has written if it affects or returns a row. Others may write too, for example through
// a function, so false proves nothing.
func isWrite(query string) bool {
	return startsWithKeyword(query, "insert", "update", "delete", "merge")
}

// startsWithKeyword reports whether the first word after comments is one of the keywords. sqlc puts
// a comment before every statement.
func startsWithKeyword(query string, keywords ...string) bool {
	query = skipComments(query)
	end := strings.IndexFunc(query, func(c rune) bool {
		return c != '_' && !unicode.IsLetter(c) && !unicode.IsDigit(c)
	})
	if end < 0 {
		end = len(query)
	}
	for _, keyword := range keywords {
		if strings.EqualFold(query[:end], keyword) {
			return true
		}
	}
	return false
}

// skipComments removes leading white space and comments, by PostgreSQL's rules: a line comment also
// ends at a carriage return, and block comments nest.
func skipComments(query string) string {
	for depth := 0; query != ""; {
		switch {
		case strings.HasPrefix(query, "/*"):
			depth, query = depth+1, query[2:]
		case depth > 0 && strings.HasPrefix(query, "*/"):
			depth, query = depth-1, query[2:]
		case depth > 0 || query[0] <= ' ':
			query = query[1:]
		case strings.HasPrefix(query, "--"):
			end := strings.IndexAny(query, "\r\n")
			if end < 0 {
				return ""
			}
			query = query[end:]
		default:
			return query
		}
	}
	return ""
}
