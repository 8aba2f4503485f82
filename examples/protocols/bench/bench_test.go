package main

import (
	"os"
	"strings"
	"testing"
)

func TestEveryBugAppliesAndHasAWitness(t *testing.T) {
	bugs, err := listBugs("..", "../../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range bugs {
		if _, err := g.overlay(t.TempDir()); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat("witnesses/" + g.id + ".schedule"); err != nil {
			t.Errorf("%v: run the benchmark with -record", err)
		}
	}
}

func TestMedianRanksMissesLast(t *testing.T) {
	found := []result{{true, 30, 3}, {true, 10, 1}, {true, 20, 2}, {true, 5, 0.5}, {true, 40, 4}}
	missed := []result{{false, 99, 9}, {false, 99, 8}, {false, 99, 10}}
	for misses, want := range map[int]string{
		0: "20, 2.000 s", 2: "30, 3.000 s (2 missed)", 3: "> 99, 8.000 s",
	} {
		if got := median(found[:5-misses], missed[:misses], 5); got != want {
			t.Errorf("%d misses: got %q, want %q", misses, got, want)
		}
	}
}

// These bugs need competing recoveries, with a crash or a stale message at the right moment. E12
// also needs five participants.
func TestDefaultBudgetFindsDeepBugsOfE3PC(t *testing.T) {
	b := bench{module: "..", checkout: "../../..", pattern: "E0[3479]|E12", runs: 20_000, seeds: 5}
	var table strings.Builder
	if err := b.run(t.Context(), &table); err != nil {
		t.Fatal(err)
	}
	if text := table.String(); strings.Count(text, " s |")+strings.Count(text, "(1 missed)") != 5 ||
		strings.Contains(text, ">") {
		t.Errorf("want each bug found with four of five seeds:\n%s", text)
	}
}
