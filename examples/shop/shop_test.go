package shop_test

import (
	"testing"

	"example.com/shop"

	"paxoscommit/fuzz"
)

// A permanent crash of the coordinator blocks any two-phase commit, so Deaths are excluded.
const faults = fuzz.AllFaults &^ fuzz.Deaths

func TestShop(t *testing.T) {
	fuzz.Check(t, shop.Protocol{}, fuzz.Options{Faults: faults, Seed: 1})
}

func FuzzShop(f *testing.F) {
	fuzz.Target(f, fuzz.Options{Protocol: shop.Protocol{}, Faults: faults, Seed: 1})
}
