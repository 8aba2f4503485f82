package simtime

import "time"

// pause stops a process, like SIGSTOP. Its kernel still accepts connections and data. Without the
// overlay it has no effect.
//
// A crash ends the pause. The old goroutines would otherwise wake up beside the next incarnation,
// and overwrite what that has stored in memory.
func (w *World) pause(f *Fault) {
	h := w.host(f.Who[0])
	if hooks == nil || h == nil || h.dead.Load() {
		return
	}
	w.tookEffect(f)
	hooks.SimPause(h.owner, 1)
	defer disown()()
	go func() {
		select {
		case <-time.After(f.For):
		case <-h.crashed:
		}
		hooks.SimPause(h.owner, -1)
		for hooks.SimWake(h.owner) {
			select {
			case <-time.After(time.Microsecond): // each runs as far as it can without the others
			case <-h.crashed:
			}
		}
	}()
}
