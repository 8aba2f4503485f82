// Command age adds an artificial history to the data directory of a stopped server, for tests and
// benchmarks. The same flags give each server of a cluster the same transactions, except that each
// log ends where its own next compaction is due. All transactions have committed in databases 1
// and 2. The command prints the IDs of a few.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"

	"paxoscommit/node/internal/membership"
	"paxoscommit/node/internal/wal"
)

type options struct {
	server              membership.Config
	first               int
	jobs, gaps, clients int
	headroom            int64
}

func main() {
	var o options
	flag.StringVar(&o.server.Cluster, "cluster", "", "the name of the cluster")
	flag.IntVar(&o.server.Servers, "servers", 3, "the size of the cluster")
	flag.IntVar(&o.server.Server, "id", 1, "the number of the server")
	flag.StringVar(&o.server.Dir, "data", "", "its data directory")
	flag.IntVar(&o.first, "first", 0, "the number of clients of all kinds that earlier calls added")
	flag.IntVar(&o.jobs, "jobs", 0, "clients with one transaction each")
	flag.IntVar(&o.gaps, "gaps", 0, "clients with two billion transactions above a gap")
	flag.IntVar(&o.clients, "clients", 1, "clients that take turns until the log is full")
	flag.Int64Var(&o.headroom, "headroom", 0, "bytes to leave until the next compaction")
	flag.Parse()
	if err := run(&o); err != nil {
		fmt.Fprintln(os.Stderr, "age:", err)
		os.Exit(1)
	}
}

func run(o *options) error {
	if o.server.Dir == "" || o.clients < 1 {
		return errors.New("want -data, and at least one of -clients")
	}
	// An odd factor gives distinct ranges in no order, as servers draw them.
	ranges := make([]uint32, o.gaps+o.clients+o.jobs)
	for i := range ranges {
		ranges[i] = uint32(o.first+i+1) * 82_951_117 % (1 << membership.RangeBits)
	}
	if err := register(o.server, ranges); err != nil {
		return err
	}
	h, err := openHistory(o.server)
	if err != nil {
		return err
	}
	h.addGaps(ranges[:o.gaps])
	h.addJobs(ranges[o.gaps+o.clients:])
	h.fill(ranges[o.gaps:][:o.clients], o.headroom)
	return errors.Join(h.err, h.log.Close())
}

func register(c membership.Config, ranges []uint32) error {
	c.OpenLog = func(dir, identity string, each func([]byte) error) (membership.Log, error) {
		return wal.Open(dir, identity, each)
	}
	store, err := membership.Open(c)
	if err != nil {
		return err
	}
	for page := range slices.Chunk(ranges, membership.RangePageSize) {
		err = errors.Join(err, store.AddRanges(page))
	}
	return errors.Join(err, store.Close())
}
