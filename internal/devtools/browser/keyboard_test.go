package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// reader is a keyboard-only user with a screen reader.
type reader struct{ *tab }

// press presses keys. After each one the focus must be at an element that is visible.
func (r *reader) press(keys ...string) {
	r.Helper()
	for _, k := range keys {
		r.do(chromedp.KeyEvent(k))
		r.wait(`(() => {
			const e = document.activeElement, box = e.getBoundingClientRect();
			return e !== document.body && e.matches(":focus-visible") && box.height > 0 &&
				getComputedStyle(e).outlineStyle !== "none" && box.top < innerHeight && box.bottom > 0;
		})()`)
	}
}

// hears waits until the screen reader announces a text.
func (r *reader) hears(want string) {
	r.Helper()
	r.wait(`document.querySelector("#heard").textContent.includes("` + want + `")`)
}

// at waits until the focus is at an element with the given name.
func (r *reader) at(want string) {
	r.Helper()
	r.wait(`(e => e.ariaLabel ?? e.textContent)(document.activeElement).includes("` + want + `")`)
}

// until presses a key until the focus is at an element with the given name.
func (r *reader) until(key, want string) {
	r.Helper()
	for range 30 {
		r.press(key)
		if eval[bool](r.tab, `(e => e.ariaLabel ?? e.textContent)(document.activeElement).includes("`+
			want+`")`) {
			return
		}
	}
	r.Fatalf("30 keys do not lead to %q", want)
}

// back moves the focus to the previous element.
func (r *reader) back() {
	r.Helper()
	r.do(chromedp.KeyEvent(kb.Tab, chromedp.KeyModifiers(chromedp.ModifierShift)))
}

// TestTheWholeLessonByKeyboard goes from the first screen to the last, and into the debugger and
// back.
func TestTheWholeLessonByKeyboard(t *testing.T) {
	r := &reader{open(t, site(t))}
	r.until(kb.Tab, "Crash the coordinator")
	r.press(kb.Enter)
	r.hears("before it sends its decision. What will the shop and the bank do?")
	r.at("Both commit")
	r.press(kb.Tab, kb.Enter)
	r.at("Pause")
	r.until(kb.ArrowRight, "Now in three protocols")
	r.hears("Both wait forever. You said: both abort.")

	for _, screen := range []struct{ title, begin, hears, next string }{
		{"One failure", "Crash all", "Three-phase commit: Both abort.", "Now partition"},
		{"No crash", "Isolate the bank", "The shop commits. The bank aborts.", "Now both"},
		{"And now both", "Crash the", "Paxos Commit: Both commit once the", "Why is a majority"},
	} {
		r.press(kb.Enter)
		r.at(screen.title)
		r.press(kb.Tab)
		r.at(screen.begin)
		r.press(kb.Enter)
		r.until(kb.ArrowRight, screen.next)
		r.hears(screen.hears)
	}

	// Into the debugger and back. The debugger has the same name for the bank.
	r.back()
	r.at("Every message")
	r.press(kb.Enter)
	r.at("Picture of the run")
	if got := r.text("#names"); !strings.Contains(got, "rm2bank") {
		t.Fatal(got)
	}
	before := r.text("#count")
	r.press(kb.ArrowRight)
	r.wait(`document.querySelector("#count").textContent !== "` + before + `"`)
	for eval[string](r.tab, `document.activeElement.textContent`) != "Lesson" {
		r.back()
	}
	r.press(kb.Enter)
	r.at("And now both")
	r.until(kb.Tab, "Why is a majority")

	r.press(kb.Enter)
	r.at("Why is a majority")
	for range 3 {
		r.until(kb.Tab, "Ask acceptor")
		r.press(kb.Enter)
	}
	r.hears("any two quorums share an acceptor")
	r.at("What to remember")
	r.press(kb.Enter)
	r.at("Two-phase commit blocks.")
	r.press(kb.Tab)
	r.at("Four more questions")
	for _, next := range []string{"Next question", "Next question", "Next question", "What to"} {
		r.press(kb.Enter)
		r.until(kb.ArrowRight, "Both commit")
		r.press("1")
		r.until(kb.ArrowRight, next)
	}
	r.press(kb.Enter)
	r.at("Two-phase commit blocks.")
}
