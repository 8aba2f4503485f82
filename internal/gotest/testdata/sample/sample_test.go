package sample

import (
	"os"
	"testing"
)

func TestPasses(t *testing.T) {
	t.Log("log of a passing test")
	t.Run("first case", func(*testing.T) {})
}

func TestFails(t *testing.T) { t.Error("log of a failing test") }

func TestExits(t *testing.T) {
	t.Log("last words")
	os.Exit(7)
}

func TestIsSlow(t *testing.T) { t.Skip("takes long") }

func TestNeedsServer(t *testing.T) {
	t.Skip("initdb is missing; run apt-get install postgresql, or brew install postgresql@18")
}

func FuzzNothing(f *testing.F) { f.Fuzz(func(*testing.T, byte) {}) }
