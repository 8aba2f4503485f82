package shop_test

import (
	"io"
	"os"
	"strings"
	"testing"

	"example.com/shop"

	"paxoscommit/cmd"
	"paxoscommit/fuzz"
)

// With a subcommand, the test binary is the paxoscommit command.
func TestMain(m *testing.M) {
	if !strings.HasPrefix(os.Args[1], "-") {
		cmd.Main(shop.Variant{})
		return
	}
	m.Run()
}

// FuzzWithInputs has fixed inputs in place of the random ones of go test -fuzz.
func FuzzWithInputs(f *testing.F) {
	for run := range uint64(300) {
		f.Add(run, []byte{})
	}
	FuzzShop(f)
}

func TestPasted(t *testing.T) {
	schedule, err := io.ReadAll(os.Stdin)
	if err != nil {
		t.Fatal(err)
	}
	fuzz.Regress(t, string(schedule), shop.Variant{})
}
