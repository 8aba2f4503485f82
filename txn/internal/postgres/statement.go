package postgres

import (
	"regexp"
	"slices"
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
	word, _ := cutWord(query)
	return slices.ContainsFunc(keywords, func(k string) bool { return strings.EqualFold(word, k) })
}

// cutWord returns the keyword or identifier after any comments, which may be empty, and the rest.
func cutWord(query string) (word, rest string) {
	query = skipComments(query)
	for i, c := range query {
		if c != '_' && !unicode.IsLetter(c) && !unicode.IsDigit(c) && (c != '$' || i == 0) {
			return query[:i], query[i:]
		}
	}
	return query, ""
}

var (
	dollarQuote  = regexp.MustCompile(`^\$([\pL_][\pL\d_]*)?\$`)
	escapeString = regexp.MustCompile(`(?s)^'(\\.|''|[^'\\])*'?`)
)

// skipStatement returns what follows the first semicolon outside of quotes, comments and the
// BEGIN ATOMIC body of a routine. It assumes standard_conforming_strings.
func skipStatement(query string) string {
	if !strings.Contains(query, ";") {
		return ""
	}
	isRoutine, inBody, parentheses := createsRoutine(query), false, 0
	for {
		switch word, rest := cutWord(query); {
		case rest == "":
			return ""
		case rest[0] == ';' && inBody: // unlike the END of a CASE, the body's follows a semicolon
			query, inBody = rest[1:], !startsWithKeyword(rest[1:], "end")
		case rest[0] == ';':
			return rest[1:]
		case isRoutine && parentheses == 0 && strings.EqualFold(word, "begin") &&
			startsWithKeyword(rest, "atomic"):
			_, query = cutWord(rest)
			inBody = !startsWithKeyword(query, "end")
		case rest[0] == '\'' && strings.EqualFold(word, "e"):
			query = rest[len(escapeString.FindString(rest)):]
		case word != "":
			query = rest
		case rest[0] == '\'', rest[0] == '"':
			_, query, _ = strings.Cut(rest[1:], rest[:1])
		case rest[0] == '$' && dollarQuote.MatchString(rest):
			tag := dollarQuote.FindString(rest)
			_, query, _ = strings.Cut(rest[len(tag):], tag)
		case rest[0] == '(':
			query, parentheses = rest[1:], parentheses+1
		case rest[0] == ')':
			query, parentheses = rest[1:], parentheses-1
		default:
			query = rest[1:]
		}
	}
}

// createsRoutine reports whether query begins with CREATE [OR REPLACE] FUNCTION or PROCEDURE.
func createsRoutine(query string) bool {
	for startsWithKeyword(query, "create", "or", "replace") {
		_, query = cutWord(query)
	}
	return startsWithKeyword(query, "function", "procedure")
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
