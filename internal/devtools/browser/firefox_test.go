package browser

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var firefoxProgram = flag.String("firefox", "", "the program for TestFirefox, such as firefox-esr")

// preferences let Firefox choose a free port, and keep it off the network.
const preferences = `user_pref("marionette.port", 0);
user_pref("network.proxy.type", 0);
user_pref("network.dns.disabled", true);
`

// firefox controls Firefox by Marionette, its built-in protocol for WebDriver commands. Debian has
// no geckodriver, and chromedp speaks only to Chromium.
type firefox struct {
	*testing.T
	conn    net.Conn
	replies *bufio.Reader
}

type params = map[string]any

func startFirefox(t *testing.T) *firefox {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	profile := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(profile, "user.js"), []byte(preferences), 0o600))
	cmd := exec.CommandContext(ctx, *firefoxProgram, "--headless", "--marionette", "--no-remote",
		"--profile", profile)
	cmd.Env = append(os.Environ(), "HOME="+profile)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // it stops its children
	cmd.WaitDelay = time.Minute
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it was stopped when the context of the test ended

	var port []byte
	for len(port) == 0 {
		require.NoError(t, ctx.Err(), "Firefox has not opened its port")
		time.Sleep(100 * time.Millisecond)
		port, _ = os.ReadFile(filepath.Join(profile, "MarionetteActivePort"))
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", "127.0.0.1:"+string(port))
	require.NoError(t, err)
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	f := &firefox{t, conn, bufio.NewReader(conn)}
	f.receive() // the greeting
	f.call("NewSession", params{"timeouts": params{"implicit": patience.Milliseconds()}})
	return f
}

// receive reads a message: its length, a colon, and JSON.
func (f *firefox) receive() []byte {
	f.Helper()
	var length int
	_, err := fmt.Fscanf(f.replies, "%d:", &length)
	require.NoError(f, err)
	message := make([]byte, length)
	_, err = io.ReadFull(f.replies, message)
	require.NoError(f, err)
	return message
}

// call executes a WebDriver command, and returns its value.
func (f *firefox) call(command string, p params) any {
	f.Helper()
	request, err := json.Marshal([]any{0, 1, "WebDriver:" + command, p})
	require.NoError(f, err)
	_, err = fmt.Fprintf(f.conn, "%d:%s", len(request), request)
	require.NoError(f, err)
	var failure any
	var result struct{ Value any }
	require.NoError(f, json.Unmarshal(f.receive(), &[]any{nil, nil, &failure, &result}))
	require.Nil(f, failure, "%s %v", command, p)
	return result.Value
}

// on executes a command on the element of a selector, once that exists.
func (f *firefox) on(selector, command string, p params) any {
	f.Helper()
	found := f.call("FindElement", params{"using": "css selector", "value": selector})
	element, _ := found.(params)
	for _, id := range element { // its only entry
		p["id"] = id
	}
	return f.call(command, p)
}

func (f *firefox) click(selector string) { f.Helper(); f.on(selector, "ElementClick", params{}) }

func (f *firefox) property(selector, name string) any {
	f.Helper()
	return f.on(selector, "GetElementProperty", params{"name": name})
}

// TestFirefox opens the standalone page from a file, does a drill, and copies its test.
func TestFirefox(t *testing.T) {
	if *firefoxProgram == "" {
		t.Skip("the nightly stage firefox runs it")
	}
	const home, control = "\uE011", "\uE009"
	address, f := site(t), startFirefox(t)
	f.call("Navigate", params{"url": address + "#drill=2"})
	require.Equal(t, "holds", f.property("body[data-ready] #verdict b", "textContent"))

	f.click(`#drills option[value="2"]`)
	require.Contains(t, f.property("#does .broken", "textContent"), "atomicity violation")
	require.Equal(t, true, f.on(".tile .far", "IsElementDisplayed", params{}))
	f.on("#drills", "ElementSendKeys", params{"text": home})
	require.Equal(t, "start", f.property("#count", "textContent"))

	f.click("#test")
	f.click("#dialog[open] #copy")
	f.click("#dialog button:last-child")
	f.click("#text")
	require.NotContains(t, f.property("#words", "value"), "fuzz.Regress")
	f.on("#words", "ElementSendKeys", params{"text": control + "v"})
	require.Contains(t, f.property("#words", "value"), "fuzz.Regress(t, ")
}
