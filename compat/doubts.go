package compat

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// doubtsSamples need no database: the only database in their --databases file is unreachable. The
// fields of a listed transaction are the JSON keys of txn.Doubt in api.txt.
var doubtsSamples = []string{
	"--help",
	"--json",
	"--json --databases down",
	"--databases down --commit finish 800000000010001_3",
	"--databases down --rollback --lost-servers finish",
	"--databases down --yes retire 2",
	"--databases down unknown-word",
}

// DoubtsInterface builds the doubts command of the repository at root into dir, and returns a line
// for each of its flags, exit codes and JSON fields.
func DoubtsInterface(root, dir string) (lines []string, err error) {
	p := Program{File: filepath.Join(dir, "doubts"), Dir: dir}
	if err := Build(filepath.Join(root, "txn/cmd/doubts"), p.File); err != nil {
		return nil, err
	}
	down := "1 postgres:///shop?host=" + url.QueryEscape(dir) // no server has its socket there
	if err := os.WriteFile(filepath.Join(dir, "down"), []byte(down), 0o666); err != nil {
		return nil, err
	}
	_, help, _, err := p.Run("--help")
	if err != nil {
		return nil, err
	}
	for _, f := range option.FindAllStringSubmatch(help, -1) {
		lines = append(lines, "flag "+f[1])
	}
	for _, sample := range doubtsSamples {
		more, err := p.describe(sample, strings.Fields(sample)...)
		if err != nil {
			return nil, err
		}
		lines = append(lines, more...)
	}
	return lines, nil
}
