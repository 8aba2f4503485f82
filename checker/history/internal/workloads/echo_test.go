package workloads_test

import (
	"testing"

	"paxoscommit/checker/mc"
)

func TestEcho(t *testing.T) {
	check(t, "echo", []verdict{
		{"repeats", `
			0 echo "a"
			1 echo {"x":[1,2],"y":null}
			1 ok {":type":"echo_ok",":echo":{"y":null, "x":[1, 2]}}
			0 ok {"echo":"a","in_reply_to":1}`, mc.Holds, ""},
		{"repeats, with other escapes", `
			0 echo "a<b> é"
			0 ok {"echo":"a\u003cb\u003e \u00e9"}`, mc.Holds, ""},
		{"another text", `
			0 echo "a"
			0 ok {"echo":"A"}`, mc.Violated, `Line 1 sent "a", but line 2 echoed "A".`},
		{"another order", `
			0 echo [1,2]
			0 ok {"echo":[2,1]}`, mc.Violated, "Line 1 sent [1,2]"},
		{
			"no field", `
			0 echo "a"
			0 ok {"text":"a","of":{"echo":"a"}}`, mc.Violated,
			`line 2 to the request on line 1 has no field "echo"`,
		},
		{"a failed request has no response", `
			0 echo "a"
			0 fail "a"`, mc.Unknown, "no operation succeeded"},
		{"a refused call is no wrong answer", `
			0 echo "a"
			0 ok {"echo":"a"}
			0 echo "b"
			0 fail "b"
			0 echo "c"
			0 info "c"`, mc.Holds, ""},
		{"three wrong", `
			0 echo 1
			0 ok {"echo":2}
			0 echo 1
			0 ok {"echo":2}
			0 echo 1
			0 ok {"echo":2}`, mc.Violated, "There are 2 more like it."},
	})
}
