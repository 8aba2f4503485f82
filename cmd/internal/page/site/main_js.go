package main

import (
	"syscall/js"

	"paxoscommit/cmd/internal/page"
	"paxoscommit/fuzz"
)

// main exports the function answer to its web worker, and never returns.
func main() {
	p := page.New(fuzz.Protocols(), "")
	js.Global().Set("answer", js.FuncOf(func(_ js.Value, args []js.Value) any {
		text, err := p.Answer(args[0].String(), []byte(args[1].String()), args[2].String())
		if err != nil {
			return []any{nil, err.Error()}
		}
		return []any{string(text), nil}
	}))
	js.Global().Call("ready")
	select {}
}
