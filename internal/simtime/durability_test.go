package simtime

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// dump lists the files under a directory as NAME=CONTENT.
func dump(prefix string, dir *inode) (files []string) {
	for _, name := range slices.Sorted(maps.Keys(dir.entries)) {
		if n := dir.entries[name]; n.isDir() {
			files = append(append(files, prefix+name+"/"), dump(prefix+name+"/", n)...)
		} else {
			files = append(files, prefix+name+"="+string(n.data))
		}
	}
	return files
}

// runSteps runs steps such as "append a xy; sync a; rename a b".
func runSteps(t *testing.T, h *Host, steps string) {
	for step := range strings.SplitSeq(steps, "; ") {
		words := strings.Fields(step)
		switch words[0] {
		case "mkdir":
			require.NoError(t, h.Mkdir(words[1]))
		case "rename":
			require.NoError(t, h.Rename(words[1], words[2]))
		case "remove":
			require.NoError(t, h.Remove(words[1]))
		case "sync":
			f, err := h.OpenFile(words[1], os.O_RDONLY)
			require.NoError(t, err)
			require.NoError(t, f.Sync())
		case "log":
			f, _ := h.OpenLogFile("log")
			_, err := io.WriteString(f, words[1])
			require.NoError(t, err)
		default:
			flag := map[string]int{"append": os.O_APPEND, "replace": os.O_TRUNC, "dsync": os.O_SYNC}
			f, err := h.OpenFile(words[1], os.O_WRONLY|os.O_CREATE|flag[words[0]])
			require.NoError(t, err)
			_, err = io.WriteString(f, words[2])
			require.NoError(t, err)
		}
	}
}

func contents(s *fileSystem) string {
	return strings.Join(append(dump("", s.root), dump("", s.logs)...), " ")
}

func statesAfterCrash(s *fileSystem) []string {
	states := map[string]bool{}
	for seed := range uint64(300) {
		states[contents(s.afterCrash(rand.New(rand.NewPCG(seed, 0))))] = true
	}
	return slices.Sorted(maps.Keys(states))
}

func TestExitKeepsUnsyncedWrites(t *testing.T) {
	for seed := range uint64(10) {
		simulate(t, seed, nil, func(t *testing.T, w *World) {
			h := idle(w, "a")
			runSteps(t, h, "append a xy; log z")
			h.Exit(time.Second)
			time.Sleep(2 * time.Second)
			next := w.host("a")
			require.Equal(t, 2, next.Life)
			require.Equal(t, "a=xy log=z", contents(next.fs))
			require.Empty(t, next.DataLoss())
		})
	}
}

// TestStatesAfterCrash lists every state that a crash can leave. No other may occur.
func TestStatesAfterCrash(t *testing.T) {
	const old = "append a 1; sync a; sync .; "
	for steps, want := range map[string][]string{
		"append a xy":                                      {"", "a=", "a=x", "a=xy"},
		"append a xy; sync a":                              {"", "a=xy"},
		"append a xy; sync .":                              {"a=", "a=x", "a=xy"},
		"dsync a xy; sync .":                               {"a=xy"},
		"log ab; log cd":                                   {"log=", "log=ab", "log=abcd"},
		old + "append a 2; append a 3":                     {"a=1", "a=12", "a=123"},
		old + "replace a 2":                                {"a=", "a=1", "a=2"},
		old + "remove a":                                   {"", "a=1"},
		old + "append t 2; sync t; rename t a":             {"a=1", "a=1 t=2", "a=2"},
		old + "append t 2; rename t a; sync .":             {"a=", "a=2"},
		old + "append t 2; sync t; rename t a; sync .":     {"a=2"},
		old + "rename a b; rename b c":                     {"a=1", "b=1", "c=1"},
		old + "dsync b 2; remove a":                        {"", "a=1", "a=1 b=2", "b=2"},
		old + "mkdir d; rename a d/a":                      {"a=1", "a=1 d/", "d/ d/a=1"},
		"mkdir d; dsync d/a 1; sync d":                     {"", "d/ d/a=1"},
		"mkdir d; sync .; dsync a 1; rename a d/a; sync d": {"d/ d/a=1"},
	} {
		simulate(t, 1, nil, func(t *testing.T, w *World) {
			h := idle(w, "a")
			runSteps(t, h, steps)
			require.Equal(t, want, statesAfterCrash(h.fs), steps)

			// An exit loses nothing, makes nothing durable, and shares nothing with the old disk.
			written, exited := contents(h.fs), h.fs.afterExit()
			runSteps(t, h, "replace a late; sync a; sync .; log late")
			require.Equal(t, written, contents(exited), steps)
			require.Equal(t, want, statesAfterCrash(exited), steps)
		})
	}
}

// A durable file that is only renamed survives any crash, under exactly one name.
func TestDurableFileKeepsOneName(t *testing.T) {
	names := []string{"a", "b", "d", "e", "d/a", "d/e", "e/a", "e/d", "d/e/a"}
	for seed := range uint64(200) {
		simulate(t, seed, nil, func(t *testing.T, w *World) {
			h, r := idle(w, "a"), w.Rand("steps")
			runSteps(t, h, "mkdir d; mkdir d/e; dsync d/a precious; sync d; sync .")
			isPrecious := func(name string) bool {
				return slices.Contains(dump("", h.fs.root), name+"=precious")
			}
			for range 40 {
				from, to := names[r.IntN(len(names))], names[r.IntN(len(names))]
				switch op := r.IntN(8); {
				case isPrecious(to):
				case op == 0:
					_ = h.Mkdir(to)
				case op == 1:
					_ = h.Remove(to)
				case op == 2:
					_, _ = h.OpenFile(to, os.O_CREATE)
				case op == 3:
					if f, err := h.OpenFile(to, os.O_RDONLY); err == nil {
						require.NoError(t, f.Sync())
					}
				default:
					_ = h.Rename(from, to)
				}
				files := strings.Join(dump("", h.fs.afterCrash(r).root), " ")
				require.Equal(t, 1, strings.Count(files, "precious"), "seed %d: %s", seed, files)
			}
		})
	}
}

// The calls of a crashed incarnation fail, or succeed on a copy if it is frozen.
func TestCrashedIncarnationIsFencedFromDisk(t *testing.T) {
	for mode, want := range map[CrashMode]error{Abandon: os.ErrClosed, Freeze: nil} {
		crash := Fault{Kind: "crash", Who: []string{"a"}, Event: "disk a", N: 1, For: time.Second}
		leaked := Bubble(t, func(t *testing.T) {
			w := New(1, 0, []Fault{crash})
			w.CrashMode = mode
			h := idle(w, "a")
			require.ErrorIs(t, h.Mkdir("d"), want, fmt.Sprint(mode))
			time.Sleep(2 * time.Second)
			require.Equal(t, 2, w.host("a").Life)
			require.Empty(t, dump("", w.host("a").fs.root))
			require.NoError(t, w.Stop())
		})
		require.Equal(t, mode == Freeze, leaked != nil, "a frozen life never returns")
	}
}

func TestDirKeepsPathModesAndLinks(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs modes and symbolic links")
	}
	root := t.TempDir()
	simulate(t, 1, []string{"crash a at 1s for 1s"}, func(t *testing.T, w *World) {
		dir, err := idle(w, "a").Dir(root)
		require.NoError(t, err)
		require.NoError(t, os.Mkdir(dir+"/d", 0o750))
		require.NoError(t, os.WriteFile(dir+"/d/key", []byte("x"), 0o400))
		require.NoError(t, os.Link(dir+"/d/key", dir+"/hard"))
		require.NoError(t, os.Symlink("d/key", dir+"/soft"))
		describe := func() (all []string) {
			for _, name := range []string{"d", "d/key", "hard", "soft"} {
				info, err := os.Stat(dir + "/" + name)
				require.NoError(t, err)
				key, err := os.Stat(dir + "/d/key")
				require.NoError(t, err)
				all = append(all, fmt.Sprint(info.Mode(), info.ModTime(), os.SameFile(info, key)))
			}
			return all
		}
		before := describe()
		time.Sleep(3 * time.Second)
		again, err := w.host("a").Dir(root)
		require.NoError(t, err)
		require.Equal(t, dir, again)
		require.Equal(t, before, describe())
	})
}

func TestSyncTakesTimeOnlyIfAskedTo(t *testing.T) {
	for _, isSlow := range []bool{false, true} {
		simulate(t, 1, nil, func(t *testing.T, w *World) {
			w.SlowSync = isSlow
			runSteps(t, idle(w, "a"), "sync .")
			require.Equal(t, isSlow, w.Since() > 0)
		})
	}
}
