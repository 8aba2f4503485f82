package membership

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// memoryLog keeps only synced entries across a restart.
type memoryLog struct {
	durable, pending []string
	syncErr          error
}

func (l *memoryLog) Append(entry []byte) { l.pending = append(l.pending, string(entry)) }
func (l *memoryLog) Close() error        { return nil }

func (l *memoryLog) Sync() (uint64, error) {
	if l.syncErr == nil {
		l.durable, l.pending = append(l.durable, l.pending...), nil
	}
	return uint64(len(l.durable)), l.syncErr
}

// open starts one of 3 servers on the log, as after a crash. The default is server 1.
func (l *memoryLog) open(c Config) (*Store, error) {
	c.Cluster, c.Server, c.Servers, c.Dir = "shop", cmp.Or(c.Server, 1), 3, "data"
	c.OpenLog = func(_, _ string, each func([]byte) error) (Log, error) {
		l.pending = nil
		for _, entry := range l.durable {
			if err := each([]byte(entry)); err != nil {
				return nil, err
			}
		}
		return l, nil
	}
	return Open(c)
}

func (l *memoryLog) restart(t *testing.T) *Store {
	t.Helper()
	s, err := l.open(Config{})
	require.NoError(t, err)
	return s
}

// newStore returns server 1, which has joined and knows its peers as TWO and THREE.
func newStore(t *testing.T) (*Store, *memoryLog) {
	t.Helper()
	log := &memoryLog{}
	s, err := log.open(Config{Empty: true})
	require.NoError(t, err)
	for server, id := range map[int]string{2: "TWO", 3: "THREE"} {
		_, err := s.AddPeer(server, id)
		require.NoError(t, err)
	}
	require.NoError(t, s.Join())
	return s, log
}

func TestStoreIDChangesOnlyByReplacement(t *testing.T) {
	s, log := newStore(t)
	known, err := s.AddPeer(2, "EMPTY")
	require.NoError(t, err)
	require.Equal(t, "TWO", known)
	for range 2 {
		require.NoError(t, s.ReplacePeer(2, "NEW"))
		require.NoError(t, s.AddReplaced([]string{"TWO", "OLDER"}))
	}
	for _, got := range []*Store{s, log.restart(t)} {
		require.Equal(t, map[int]string{1: s.ID(), 2: "NEW", 3: "THREE"}, got.StoreIDs())
		require.Equal(t, []string{"TWO", "OLDER"}, got.Replaced())
	}
}

// A server that acknowledged a store ID and forgot it in a crash could not tell that peer later
// that it has lost its data directory.
func TestNothingIsReportedBeforeItIsDurable(t *testing.T) {
	log := &memoryLog{}
	s, err := log.open(Config{Empty: true})
	require.NoError(t, err)
	log.syncErr = errors.New("disk full")
	_, err = s.AddPeer(2, "TWO")
	require.ErrorIs(t, err, ErrLog)
	require.NotContains(t, s.StoreIDs(), 2)
	require.ErrorIs(t, s.Register([]uint32{7}, nil), ErrLog)
	require.False(t, s.HasRange(7))
}

func TestDatabaseChangeFailsUnlessDurable(t *testing.T) {
	s, log := newStore(t)
	require.NoError(t, s.BindDatabases(&link.Hello{DatabaseIDs: map[uint8]string{1: "3f"}}))
	log.syncErr = errors.New("disk full")
	require.ErrorIs(t, s.BindDatabases(&link.Hello{DatabaseIDs: map[uint8]string{2: "a5"}}), ErrLog)
	require.ErrorIs(t, s.BindDatabases(&link.Hello{Retired: core.SetOf(1)}), ErrLog)
	require.Equal(t, core.SetOf(1), s.Databases())
}

func TestJoinedStoreNeedsItsTransactionLog(t *testing.T) {
	_, log := newStore(t)
	for _, replace := range []bool{false, true} {
		_, err := log.open(Config{Empty: true, Replace: replace})
		require.ErrorIs(t, err, ErrLost)
	}

	log = &memoryLog{} // the oldest versions wrote no membership log
	log.restart(t)
	_, err := log.open(Config{Empty: true})
	require.ErrorIs(t, err, ErrLost)
}

// The first start ends before Join. The second one differs in what it finds or is told.
func TestOpenWritesOnlyWhatIsNew(t *testing.T) {
	empty, replace, joined := Config{Empty: true}, Config{Empty: true, Replace: true}, Config{}
	for _, c := range []struct {
		first, second Config
		want          string // a key of the new record, if there is one
	}{
		{empty, empty, ""},
		{replace, replace, ""},
		{replace, empty, ""},
		{joined, joined, ""},
		{joined, Config{Replace: true}, ""},
		{empty, replace, "replaces"},
		{empty, joined, "began"},
	} {
		log := &memoryLog{}
		first, err := log.open(c.first)
		require.NoError(t, err)
		_, err = log.open(c.second)
		require.NoError(t, err)
		want := []string{}
		if c.want != "" {
			want = append(want, fmt.Sprintf(`{"server":1,"folder":%q,%q:true}`, first.ID(), c.want))
		}
		require.Equal(t, want, log.durable[1:], "%+v", c)
	}
}

func TestPeerPositionOnlyGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, log := newStore(t)
		observe := func(s *Store, id string, position uint64) uint64 {
			known, err := s.ObservePosition(2, id, position)
			require.NoError(t, err)
			return known
		}
		require.Zero(t, observe(s, "TWO", 10))
		require.EqualValues(t, 10, observe(s, "TWO", 20))
		require.Zero(t, observe(s, "ANOTHER", 99))
		require.EqualValues(t, 20, observe(s, "TWO", 5))
		require.EqualValues(t, 20, observe(s, "TWO", 5))
		require.EqualValues(t, 10, observe(log.restart(t), "TWO", 0), "20 is only in memory")

		require.NoError(t, s.PersistPosition(2))
		require.EqualValues(t, 20, observe(log.restart(t), "TWO", 0))
		time.Sleep(10*time.Minute - time.Second)
		observe(s, "TWO", 25)
		require.EqualValues(t, 20, observe(log.restart(t), "TWO", 0))
		time.Sleep(2 * time.Second)
		observe(s, "TWO", 30)
		require.EqualValues(t, 30, observe(log.restart(t), "TWO", 0))

		require.NoError(t, s.ReplacePeer(2, "NEW"))
		require.Zero(t, observe(s, "NEW", 1))
	})
}

func TestRangeIsRegisteredOnce(t *testing.T) {
	s, log := newStore(t)
	require.NoError(t, s.Register([]uint32{7}, s.StoreIDs()))
	require.NoError(t, s.AddRanges([]uint32{7, 9}))
	for _, s := range []*Store{s, log.restart(t)} {
		require.ErrorIs(t, s.Register([]uint32{8, 7}, s.StoreIDs()), ErrConflict)
		require.ErrorIs(t, s.Register([]uint32{9}, s.StoreIDs()), ErrConflict)
		require.Equal(t, []uint32{7, 9}, s.RangePage(0))
	}
}

func TestRegistrationWithReplacedStoreIDIsRejected(t *testing.T) {
	s, _ := newStore(t)
	before := s.StoreIDs()
	require.NoError(t, s.ReplacePeer(2, "NEW"))
	require.ErrorIs(t, s.Register([]uint32{8}, before), ErrConflict)
	require.ErrorIs(t, s.Register([]uint32{8}, map[int]string{1: "OLD"}), ErrConflict)
	require.NoError(t, s.Register([]uint32{8}, s.StoreIDs()))
}

func TestRangePagesCoverAllRanges(t *testing.T) {
	s, _ := newStore(t)
	var want, got []uint32
	for i := range uint32(2*RangePageSize + 1) {
		want = append(want, i+1)
	}
	require.NoError(t, s.AddRanges(want))
	for page := s.RangePage(0); len(page) > 0; page = s.RangePage(len(got)) {
		require.LessOrEqual(t, len(page), RangePageSize)
		got = append(got, page...)
	}
	require.True(t, slices.Equal(want, got))
	require.EqualValues(t, len(want), s.NumRanges())
	require.Empty(t, s.RangePage(len(want)+5))
}

const legacyRange = 0x10001001

func TestReplacementAbstainsForOlderRanges(t *testing.T) {
	log := &memoryLog{}
	s, err := log.open(Config{Empty: true, Replace: true})
	require.NoError(t, err)
	require.NoError(t, s.AddRanges([]uint32{9, 7}))
	require.Equal(t, []uint32{7, 9}, s.AbstainedRanges())
	require.NoError(t, s.Join())
	require.NoError(t, s.Register([]uint32{8}, nil))
	for _, s := range []*Store{s, log.restart(t)} {
		require.True(t, s.IsReplacement())
		require.Equal(t, []uint32{7, 9}, s.AbstainedRanges())
		for idRange, want := range map[uint32]bool{7: true, 9: true, legacyRange: true, 8: false} {
			require.Equal(t, want, s.Abstains(idRange), "range %#x", idRange)
		}
	}
}

func TestSecondReplacementTakesOlderRangesBelowQuorum(t *testing.T) {
	s, log := newStore(t)
	require.NoError(t, s.Register([]uint32{7}, nil))
	require.False(t, s.AnyBelowQuorum(2))
	require.NoError(t, s.ReplacePeer(2, "NEW"))
	require.NoError(t, s.Register([]uint32{8}, nil))
	for _, s := range []*Store{s, log.restart(t)} {
		require.Equal(t, core.SetOf(2), s.Abstainers(7))
		require.False(t, s.AnyBelowQuorum(2), "the same server again")
		require.True(t, s.AnyBelowQuorum(3))
		require.True(t, s.BelowQuorum(7, 3))
		require.True(t, s.BelowQuorum(legacyRange, 3))
		require.False(t, s.BelowQuorum(8, 3))
	}
}

func TestAnnouncedAddressIsDurable(t *testing.T) {
	log := &memoryLog{}
	s, err := log.open(Config{Server: 2})
	require.NoError(t, err)
	for _, c := range []struct {
		server  int
		changed bool
	}{{1, true}, {3, true}, {3, false}, {2, false}, {0, false}, {4, false}} {
		changed, err := s.SetAddress(c.server, "new:7501")
		require.NoError(t, err)
		require.Equal(t, c.changed, changed, "server %d", c.server)
	}
	s, err = log.open(Config{Server: 2})
	require.NoError(t, err)
	require.Equal(t, map[int]string{1: "new:7501", 3: "new:7501"}, s.Addresses())
}

func TestDatabaseNumberStaysBound(t *testing.T) {
	s, log := newStore(t)
	bind := func(bits string) error {
		return s.BindDatabases(&link.Hello{DatabaseIDs: map[uint8]string{1: bits}})
	}
	require.NoError(t, bind("3f"))
	s = log.restart(t)
	require.Error(t, bind("a5"))
	require.NoError(t, bind("a5 3f"), "an operator has declared that a5 replaces 3f")
	require.Error(t, bind("3f"))
	require.Equal(t, core.SetOf(1), s.Databases())
	require.NoError(t, s.BindDatabases(&link.Hello{Retired: core.SetOf(1)}))
	require.Zero(t, log.restart(t).Databases())
}

func TestOnlyRespondingDatabaseEndsItsRetirement(t *testing.T) {
	s, log := newStore(t)
	bind := func(bits string, responds core.Set) error {
		return s.BindDatabases(&link.Hello{DatabaseIDs: map[uint8]string{1: bits}, Responds: responds})
	}
	require.NoError(t, bind("3f", core.SetOf(1)))
	require.NoError(t, s.BindDatabases(&link.Hello{Retired: core.SetOf(1)}))
	require.NoError(t, bind("3f", 0), "a service that has lost it, or an older one")
	require.Error(t, bind("a5", core.SetOf(1)), "a reused number")
	require.Zero(t, s.Databases())
	require.NoError(t, bind("3f", core.SetOf(1)))
	written := len(log.durable)
	require.NoError(t, bind("3f", core.SetOf(1)))
	require.Len(t, log.durable, written)
	require.Equal(t, core.SetOf(1), log.restart(t).Databases())
}

// A client reconnects with one more database each time. It may not know the ID of one that is down.
func TestHandshakeWritesOnlyNewDatabases(t *testing.T) {
	s, log := newStore(t)
	before, bits := len(log.durable), map[uint8]string{}
	for n := uint8(1); n <= core.MaxRMs; n++ {
		bits[n] = fmt.Sprint("id", n)
		require.NoError(t, s.BindDatabases(&link.Hello{DatabaseIDs: bits}))
		require.True(t, s.Databases().Has(n))
		require.Len(t, log.durable, before+int(n))
		bits[1] = ""
	}
}

// Other versions read these records after an upgrade or a downgrade.
func TestRecordFormatIsStable(t *testing.T) {
	log := &memoryLog{}
	s, err := log.open(Config{Empty: true, Replace: true})
	require.NoError(t, err)
	_, peerErr := s.AddPeer(2, "TWO")
	_, positionErr := s.ObservePosition(2, "TWO", 12)
	_, addressErr := s.SetAddress(2, "new:7501")
	require.NoError(t, errors.Join(peerErr, positionErr, addressErr,
		s.AddReplaced([]string{"OLD"}), s.AddRanges([]uint32{7}), s.Join(),
		s.BindDatabases(&link.Hello{
			Databases: map[uint8]string{1: "pg"}, DatabaseIDs: map[uint8]string{1: "3f"},
		}),
		s.BindDatabases(&link.Hello{Retired: core.SetOf(1)})))
	require.Equal(t, []string{
		`{"server":1,"folder":"` + s.ID() + `","replaces":true}`,
		`{"server":2,"folder":"TWO"}`,
		`{"server":2,"position":12}`,
		`{"server":2,"address":"new:7501"}`,
		`{"gone":["OLD"]}`,
		`{"sources":[7]}`,
		`{"began":true}`,
		`{"database":1,"name":"pg","bits":"3f"}`,
		`{"database":1,"name":"pg","bits":"3f","retired":true}`,
	}, log.durable)

	log.durable = append(log.durable, `{"fromTheFuture":1}`)
	require.Equal(t, s.ID(), log.restart(t).ID())
}

func TestReplacedStoreIDIsNeverRecordedAgain(t *testing.T) {
	s, log := newStore(t)
	require.NoError(t, s.ReplacePeer(2, "NEW"))
	for _, s := range []*Store{s, log.restart(t)} {
		require.ErrorIs(t, s.ReplacePeer(2, "TWO"), link.ErrReplaced)
		require.Equal(t, "NEW", s.StoreID(2))
	}

	empty := new(memoryLog).restart(t)
	require.NoError(t, empty.AddReplaced([]string{"TWO"}))
	known, err := empty.AddPeer(2, "TWO")
	require.NoError(t, err)
	require.Empty(t, known)
}

func TestStoreIDThatOlderVersionAdmittedAgainStaysValid(t *testing.T) {
	_, log := newStore(t)
	log.durable = append(log.durable, `{"server":2,"folder":"NEW"}`, `{"server":2,"folder":"TWO"}`)
	s := log.restart(t)
	require.NoError(t, s.CheckStoreID(2, "TWO"))
	require.Equal(t, []string{"NEW"}, s.Replaced())
}

// M1: otherwise it would get the list of ID ranges in the name of that server.
func TestPeerWithoutStoreIDIsRejected(t *testing.T) {
	s, _ := newStore(t)
	require.NoError(t, s.CheckStoreID(2, "TWO"))
	require.ErrorIs(t, s.CheckStoreID(2, ""), ErrUnknownStore)
}
