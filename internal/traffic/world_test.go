package traffic

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/state"
)

// world is a real pinset with some peers, without a network.
type world struct {
	*recordtest.Log
	t     testing.TB
	now   time.Time
	doubt error // about now
	disk  vfs.FS
	peers map[peer.ID]*Outbox
	// propose, if set, decides what becomes of each proposal.
	propose func(commands [][]byte) ([]any, error)
	logged  int // bytes
}

func newWorld(t testing.TB, peers int, namespaces ...string) *world {
	w := &world{Log: recordtest.NewLog(t), t: t, now: time.Date(2030, 1, 30, 12, 0, 0, 0, time.UTC), disk: vfs.NewMem(), peers: map[peer.ID]*Outbox{}}
	for i := range peers {
		w.start(peer.ID(fmt.Sprint(i)))
	}
	for _, name := range namespaces {
		w.create(name)
	}
	return w
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) wall() time.Time { return w.now }

func (w *world) create(name string) {
	w.check(w.Apply(state.PutNamespaceCommand{Name: name, Mode: state.PutCreate, At: w.now}.Encode()))
}

// start starts a peer, or restarts it as after a crash. The name "X-site" belongs to the namespace X.
func (w *world) start(id peer.ID) {
	owners := map[string]string{"a-site": "a", "b-site": "b"}
	w.peers[id] = NewOutbox(OutboxDeps{Self: id, Counter: NewCounter(w.Pinset, func(name string) string { return owners[name] }),
		FS: w.disk, Path: string(id), Wall: w.wall, Logger: slog.New(slog.DiscardHandler),
		HandOver: func(ctx context.Context) error { return w.leader().Collect(ctx, id) }})
}

func (w *world) members() []peer.ID { return slices.Sorted(maps.Keys(w.peers)) }

// leader returns a new leader, which knows only the pinset.
func (w *world) leader() *Collector {
	return NewCollector(CollectorDeps{Pinset: w.Pinset, Log: w, Barrier: w.Barrier, Members: w.members, Up: w.members, Wall: w.wall,
		CheckClock: func() error { return w.doubt },
		Take: func(ctx context.Context, from peer.ID, committed uint64) (ops.TrafficBatch, error) {
			return w.peers[from].Take(ctx, committed)
		}})
}

func (w *world) ProposeAll(_ context.Context, commands [][]byte) ([]any, error) {
	if w.propose != nil {
		return w.propose(commands)
	}
	return w.applyAll(commands)
}

func (w *world) applyAll(commands [][]byte) ([]any, error) {
	w.logged += len(slices.Concat(commands...))
	return w.Pinset.Apply(w.Pinset.Applied()+1, commands)
}

func (w *world) round() error {
	leader := w.leader()
	batches, err := leader.gather(w.t.Context(), w.members())
	w.check(err)
	_, err = leader.commit(w.t.Context(), batches)
	return err
}

func (w *world) serve(id peer.ID, namespace string, bytes uint64) {
	w.peers[id].deps.Counter.of(namespace, download).Add(bytes)
}

func (w *world) save(id peer.ID) {
	_, err := w.peers[id].checkpoint(w.t.Context())
	w.check(err)
}

// billed returns the traffic of a namespace on all days of a report.
func (w *world) billed(namespace string) (total amount) {
	days := make([]api.DailyUsage, reportDays)
	for i := range days {
		days[i].Day = w.now.AddDate(0, 0, i+1-reportDays).Format(time.DateOnly)
	}
	w.check(Fill(w.Pinset, namespace, days))
	for _, day := range days {
		total = total.plus(amount{day.Served.Downloads, day.Served.Links, day.Served.Sites})
	}
	return total
}

func (w *world) expect(namespace string, downloads uint64) {
	w.t.Helper()
	if got := w.billed(namespace); got != (amount{downloads}) {
		w.t.Fatalf("%s is billed %v, want %d", namespace, got, downloads)
	}
}

func (w *world) records(kind string) (all []state.Record) {
	for record, err := range w.Pinset.Records(kind, api.AllNamespaces) {
		w.check(err)
		all = append(all, record)
	}
	return all
}
