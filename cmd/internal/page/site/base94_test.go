//go:build !js

package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The browser tests decode only one module, but its length decides the padding, and changes with
// each build.
func TestWorkerDecodesEveryPadding(t *testing.T) {
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("needs node: apt-get install nodejs")
	}
	random := make([]byte, 4096)
	_, err := rand.NewChaCha8([32]byte{}).Read(random)
	require.NoError(t, err)
	inputs := [][]byte{random}
	for length := range 27 { // zeros take 14 bits at a time, and ones 13
		inputs = append(inputs, random[:length], make([]byte, length), bytes.Repeat([]byte{255}, length))
	}

	script := bytes.NewBufferString(worker)
	var want strings.Builder
	for _, data := range inputs {
		var text strings.Builder
		encoder := newBase94(&text)
		_, err := encoder.Write(data)
		require.NoError(t, err)
		require.NoError(t, encoder.Close())
		require.NotContains(t, text.String(), "<")
		fmt.Fprintf(script, "console.log(Buffer.from(decode(%q)).toString('hex'));\n", text.String())
		fmt.Fprintf(&want, "%x\n", data)
	}

	node := exec.CommandContext(t.Context(), "node")
	node.Stdin, node.Stderr = script, t.Output()
	got, err := node.Output()
	require.NoError(t, err)
	require.Equal(t, want.String(), string(got))
}
