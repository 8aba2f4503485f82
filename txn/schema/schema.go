// Package schema embeds the DDL files of this directory, for the adapters and for "paxoscommit-ops
// schema". The files are published for migration tools; this package is not a supported API.
package schema

import "embed"

// Files holds postgresql.sql and mysql.sql.
//
//go:embed *.sql
var Files embed.FS
