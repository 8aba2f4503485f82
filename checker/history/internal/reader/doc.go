// Package reader turns a history file in any supported format into events. It knows no model.
//
// Every format yields rows of cells, and every cell belongs to a column. A column has one role for
// the whole file, such as key or duration. The role comes from [Options.Fields] or from the name of
// the column. A row is an event, which is streamed, or a record of a whole operation, which is held
// until the end of the file.
//
//	bytes to rows            scan.go, window.go, object.go, edn.go, jepsen.go, csv.go, spans.go
//	columns to roles         role.go, schema.go, infer.go
//	rows to operations       event.go, record.go, outcome.go, clock.go
//	operations to events     timeline.go, sessions.go
//	other possible readings  ambiguity.go, usage.go, retime.go, keyparts.go, suspect.go, defects.go
//
// Where the reader sees two plausible roles, it refuses the file and names the --field that
// decides, or it returns an [Ambiguity], and the caller checks both readings. docs/testing/histories.md
// lists the doubts that it sees, and some that it does not. A stream cannot look ahead, so there a
// role that depends on other columns or on values is decided at the first row that shows it.
package reader
