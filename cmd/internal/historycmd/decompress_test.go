package historycmd

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const plainText = `{"process":0,"type":"invoke","f":"write","value":1}` + "\n"

// samples holds plainText in each format, base64-encoded.
var samples = map[string]string{
	"zstd": "KLUv/QRYoQEAeyJwcm9jZXNzIjowLCJ0eXBlIjoiaW52b2tlIiwiZiI6IndyaXRlIiwidmFsdWUiOjF9ChKKvWg=",
	"xz": "/Td6WFoAAATm1rRGAgAhARYAAAB0L+WjAQAzeyJwcm9jZXNzIjowLCJ0eXBlIjoiaW52b2tlIiwiZiI6IndyaXRl" +
		"IiwidmFsdWUiOjF9CgArB3F+aeCq6gABTDSXQf5dH7bzfQEAAAAABFla",
	"bzip2": "QlpoOTFBWSZTWQud62EAABlZgAAQEARgECst36ogAEiKeUMZQD9U09PVCgAGgZMgvlAajlkazqyKiSO/ryKp" +
		"Nfb5waGALa4Ur1g/F3JFOFCQC53rYQ==",
}

func TestCompressedHistoriesAreRead(t *testing.T) {
	for program, text := range samples {
		t.Run(program, func(t *testing.T) {
			packed, err := base64.StdEncoding.DecodeString(text)
			require.NoError(t, err)
			if program == "bzip2" { // needs no external program
				requireDecompresses(t, packed)
				return
			}
			if _, err := exec.LookPath(program); err == nil {
				requireDecompresses(t, packed)
				in, err := decompress(io.NopCloser(bytes.NewReader(packed[:len(packed)-6])))
				require.NoError(t, err)
				_, err = io.ReadAll(in)
				require.ErrorContains(t, err, program)
				require.NoError(t, in.Close())
			}
			t.Setenv("PATH", "")
			_, err = decompress(io.NopCloser(bytes.NewReader(packed)))
			require.ErrorContains(t, err, "requires the "+program+" program")
		})
	}
	requireDecompresses(t, []byte(plainText))
}

// requireDecompresses opens the same file by its name and from standard input.
func requireDecompresses(t *testing.T, packed []byte) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "history")
	require.NoError(t, os.WriteFile(file, packed, 0o600))
	for _, name := range []string{file, "-"} {
		in, err := openHistory(name, bytes.NewReader(packed))
		require.NoError(t, err)
		text, err := io.ReadAll(in)
		require.NoError(t, err)
		require.Equal(t, plainText, string(text))
		back, again := in.(io.Seeker)
		require.Equal(t, name == file, again)
		n, err := in.Read(make([]byte, 1))
		require.Zero(t, n)
		require.ErrorIs(t, err, io.EOF)
		if again {
			_, err = back.Seek(0, io.SeekStart)
			require.NoError(t, err)
			text, err = io.ReadAll(in)
			require.NoError(t, err)
			require.Equal(t, plainText, string(text))
		}
		require.NoError(t, in.Close())
	}
}

func TestZippedHistoryIsRead(t *testing.T) {
	packed := func(names ...string) []byte {
		var b bytes.Buffer
		w := zip.NewWriter(&b)
		for _, name := range names {
			f, err := w.Create(name)
			require.NoError(t, err)
			if strings.Contains(name, "history") {
				_, err = io.WriteString(f, plainText)
				require.NoError(t, err)
			}
		}
		require.NoError(t, w.Close())
		return b.Bytes()
	}
	requireDecompresses(t, packed("history.jsonl"))
	requireDecompresses(t, packed("run/", "run/a.log", "run/history.edn", "run/b.log"))
	_, err := openHistory("-", bytes.NewReader(packed("a.log", "b.log")))
	require.EqualError(t, err,
		"-: archive has 2 files: use unzip -p FILE NAME | paxoscommit history -")
}

func TestPipeIsReadOnce(t *testing.T) {
	from, to, err := os.Pipe()
	require.NoError(t, err)
	defer from.Close()
	_, err = io.WriteString(to, plainText)
	require.NoError(t, err)
	require.NoError(t, to.Close())

	in, err := openHistory(fmt.Sprintf("/dev/fd/%d", from.Fd()), nil)
	require.NoError(t, err)
	require.NotImplements(t, (*io.Seeker)(nil), in)
	require.NoError(t, in.Close())
}
