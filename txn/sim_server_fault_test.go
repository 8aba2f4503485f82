package txn

import (
	"context"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"paxoscommit/core"
	"paxoscommit/core/driver"
	"paxoscommit/internal/link"
	"paxoscommit/internal/simtime"
	"paxoscommit/node/server"
)

// simServerKinds are the faults that this simulation adds to those of simtime, in the same syntax.
var simServerKinds = []string{
	"slowdisk", // each sync of these machines takes 90 ms longer
	"hangdisk", // no sync of these machines returns
	"firewall", // the other hosts cannot connect to the first one, which still connects to them
	"launch",   // an operator starts this spare machine with --replace
}

func isServerFault(f simtime.Fault) bool {
	return slices.Contains(simServerKinds, f.Kind) || simLags[f.Kind] > 0
}

// remaining returns how much longer the matching faults of a kind last.
func (r *simRun) remaining(kind string, matches func(who []string) bool) (d time.Duration) {
	for _, f := range r.faults {
		if f.Kind == kind && f.At <= r.w.Since() && matches(f.Who) {
			d = max(d, f.At+f.For-r.w.Since())
		}
	}
	if d > 0 {
		r.count(kind)
	}
	return d
}

// simDisk is server.Disk.
type simDisk struct {
	*simtime.Host
	delay func() // before each sync
	lag   func() // at its end, so that what is appended meanwhile needs another one
}

func (r *simRun) disk(ctx context.Context, h *simtime.Host) simDisk {
	isHit := func(who []string) bool { return slices.Contains(who, h.Name) }
	return simDisk{h, func() {
		d := r.remaining("hangdisk", isHit) + min(r.remaining("slowdisk", isHit), 90*time.Millisecond)
		if d > 0 {
			sleep(ctx, d)
		}
	}, func() {
		if d := r.lag("disklag", h.Name); d > 0 {
			sleep(ctx, d)
		}
	}}
}

func (d simDisk) Has(dir string) bool { return d.HasLog(dir) }

func (d simDisk) Open(dir, _ string, each func([]byte) error) (server.Log, error) {
	l, err := d.OpenLog(dir, each)
	if err != nil {
		return nil, err
	}
	return delayedLog{l, d.delay, d.lag}, nil
}

type delayedLog struct {
	*simtime.Log
	delay, lag func()
}

func (l delayedLog) Sync() (uint64, error) {
	l.delay()
	defer l.lag()
	return l.Log.Sync()
}

// dial connects a process to the machine that has an address.
func (r *simRun) dial(ctx context.Context, h *simtime.Host, address string) (net.Conn, error) {
	to := simMachineAt(address)
	checkFirewall := func([]byte) error {
		if r.remaining("firewall", func(who []string) bool {
			return who[0] == to && slices.Contains(who[1:], h.Name)
		}) > 0 {
			return syscall.ECONNRESET
		}
		return nil
	}
	if err := checkFirewall(nil); err != nil {
		return nil, err
	}
	if d := r.lag("namelag", h.Name) + r.lag("linklag", h.Name, to); d > 0 {
		sleep(ctx, d)
	}
	ctx, cancel := context.WithTimeout(ctx, link.ConnectTimeout) // as the default dialer does
	defer cancel()
	conn, err := h.DialContext(ctx, "tcp", to+":7")
	if err != nil {
		return nil, err
	}
	return tappedConn{r.withLag(conn), checkFirewall}, nil
}

// tappedConn passes each frame to tap before it sends it.
type tappedConn struct {
	net.Conn
	tap func(frame []byte) error
}

func (c tappedConn) Write(frame []byte) (int, error) {
	if err := c.tap(frame); err != nil {
		return 0, err
	}
	return c.Conn.Write(frame)
}

type tappedListener struct {
	net.Listener
	tap func(frame []byte) error
}

func (l tappedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return tappedConn{conn, l.tap}, err
}

// simSeat is the place of one server in the quorums of one ID range.
type simSeat struct {
	server  uint8
	idRange uint32
}

// checkVoter checks, for a frame that a server sends, that only one data directory of each server
// ever votes in an ID range. Otherwise two quorums need not intersect.
func (r *simRun) checkVoter(directory string, frame []byte) error {
	rest := frame[4:]                     // after the length
	for len(rest) > 0 && rest[0] != '{' { // not a handshake
		m, next, err := driver.ParseMessage(rest)
		must(err)
		rest = next
		r.countEviction(&m)
		if m.Type != core.MsgPhase1b && m.Type != core.MsgPhase2b {
			continue
		}
		seat := simSeat{m.From.ID, link.RangeOf(m.Tx)}
		if first, _ := r.voters.LoadOrStore(seat, directory); first != directory {
			r.fail("one voter for each server", "%s and %s vote in ID range %x", first, directory,
				seat.idRange)
		}
	}
	return nil
}

func parseSimFault(line string) (simtime.Fault, error) {
	kind, rest, _ := strings.Cut(line, " ")
	if !isServerFault(simtime.Fault{Kind: kind}) {
		return simtime.ParseFault(line)
	}
	f, err := simtime.ParseFault("crash " + rest) // which also takes up to five hosts
	f.Kind = kind
	return f, err
}
