package workloads_test

import (
	"testing"

	"paxoscommit/checker/mc"
)

func TestUniqueIDs(t *testing.T) {
	check(t, "unique-ids", []verdict{
		{"all differ", `
			0 generate
			0 ok 1
			0 generate
			0 ok "1"
			0 generate
			0 ok 1.0
			0 generate
			0 ok null
			0 generate
			0 ok [1,"a"]
			0 generate
			0 ok {"a":1}
			0 generate
			0 ok 340282366920938463463374607431768211456
			0 generate
			0 ok 340282366920938463463374607431768211457`, mc.Holds, ""},
		{"one twice", `
			0 generate
			1 generate
			1 ok "n1-1"
			0 ok "n1-1"`, mc.Violated, `Line 3 and line 4 have the same ID: "n1-1".`},
		{"written in two ways", `
			0 generate
			0 ok {"a":1,"b":"x"}
			0 generate
			0 ok {"b":"\u0078", "a":1}`, mc.Violated, "Line 2 and line 4"},
		{"null twice", `
			0 generate
			0 ok null
			0 generate
			0 ok null`, mc.Violated, "the same ID: null"},
		{"what failed has no id", `
			0 generate
			0 fail 7
			0 generate
			0 ok 7
			0 generate
			0 info 7`, mc.Holds, ""},
		{"nothing generated", `
			0 generate
			0 info`, mc.Unknown, "no ID was generated"},
	})
}
