package fuzz

import (
	"flag"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// addCorpusToLimit raises a limit such as -fuzztime 1000x by the size of the target's corpus. Go
// first replays the corpus, and counts that against the limit. Once the corpus had outgrown the
// limit, the command would pass without trying a new input.
func addCorpusToLimit(f *testing.F) {
	limit, cache := flag.Lookup("test.fuzztime"), flag.Lookup("test.fuzzcachedir").Value.String()
	inputs, err := strconv.Atoi(strings.TrimSuffix(limit.Value.String(), "x"))
	if err != nil { // the limit is a duration
		return
	}
	corpus := numSeeds
	for _, dir := range []string{"testdata/fuzz", cache} {
		files, _ := os.ReadDir(filepath.Join(dir, f.Name())) // the directory need not exist
		corpus += len(files)
	}
	set := func(n int) {
		if err := limit.Value.Set(strconv.Itoa(n) + "x"); err != nil {
			f.Error(err)
		}
	}
	set(inputs + corpus)
	f.Cleanup(func() { set(inputs) }) // other targets share the flag
}
