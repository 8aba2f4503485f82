package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

const lostTransfer = `{"process":0,"type":"ok","f":"open","value":{"alice":100,"bob":100,"carol":9}}
{"process":0,"type":"invoke","f":"transfer","value":{"from":"alice","to":"bob","amount":30}}
{"process":0,"type":"ok","f":"transfer"}
{"process":1,"type":"invoke","f":"transfer","value":{"from":"bob","to":"carol","amount":5}}
{"process":1,"type":"ok","f":"transfer"}
{"process":2,"type":"invoke","f":"read","value":["alice","bob","carol"]}
{"process":2,"type":"ok","f":"read","value":{"alice":100,"bob":95,"carol":14}}`

// The result is at the end of the text, so a bar that cuts anything off hides it.
func TestTimelineShowsTheWrongResultOnAPhone(t *testing.T) {
	file := filepath.Join(t.TempDir(), "history.html")
	cmd := exec.CommandContext(t.Context(), program(t), "history", "--html", file, "-")
	cmd.Stdin = strings.NewReader(lostTransfer)
	require.EqualError(t, cmd.Run(), "exit status 1")
	page, err := os.ReadFile(file)
	require.NoError(t, err)
	page = append(page, "<body data-ready>"...) // open waits for this attribute.
	require.NoError(t, os.WriteFile(file, page, 0o600))

	p := open(t, "file://"+file)
	p.do(chromedp.EmulateViewport(390, 844))
	p.visit("file://" + file)
	require.Contains(t, p.text(".stuck"), `"carol":14}`)
	require.Zero(t, eval[int](p, `{
		const text = document.querySelector(".stuck bdi");
		const box = text.getBoundingClientRect();
		Math.round(Math.max(text.scrollHeight - text.clientHeight, text.scrollWidth - text.clientWidth,
			-box.left, box.right - innerWidth))
	}`), "hidden pixels")
}
