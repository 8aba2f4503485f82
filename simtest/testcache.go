package simtest

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// inputs makes the test cache of go test depend on the files and variables that children read. The
// cache knows only what the parent reads, so the parent reads them too.
type inputs struct {
	isCached bool
	seen     sync.Map
}

func newInputs() *inputs {
	log := flag.Lookup("test.testlogfile")
	return &inputs{isCached: log != nil && log.Value.String() != ""}
}

// flags returns the flags that make a child log its inputs in dir.
func (in *inputs) flags(dir string) []string {
	if !in.isCached {
		return nil
	}
	return []string{"-test.testlogfile=" + filepath.Join(dir, "inputs")}
}

// touch repeats the accesses that a child has logged in dir.
func (in *inputs) touch(dir string) {
	text, err := os.ReadFile(filepath.Join(dir, "inputs"))
	if err != nil { // a child that died has failed, and a failure is not cached
		return
	}
	cwd := ""
	for line := range strings.SplitSeq(string(text), "\n") {
		op, name, _ := strings.Cut(line, " ")
		if op != "getenv" && !filepath.IsAbs(name) {
			name = filepath.Join(cwd, name)
		}
		if op == "chdir" {
			cwd = name
		}
		if strings.HasPrefix(name, dir) {
			continue
		}
		if _, again := in.seen.LoadOrStore(op+" "+name, true); again {
			continue
		}
		switch op {
		case "getenv":
			_ = os.Getenv(name)
		case "stat", "open":
			// Only an opened directory is hashed with its entries. Opening a pipe would block.
			if info, err := os.Stat(name); op == "open" && err == nil &&
				(info.IsDir() || info.Mode().IsRegular()) {
				if f, err := os.Open(name); err == nil {
					f.Close()
				}
			}
		}
	}
}
