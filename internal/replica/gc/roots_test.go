package gc

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// fakeTracker holds listed statuses, and newer ones where they differ.
type fakeTracker struct {
	all []api.PinInfo
	now map[cid.Cid]api.PinInfoShort
}

func (l fakeTracker) StatusAll(query api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		for _, info := range l.all {
			if info.Status.Match(query.Filter) && !yield(info, nil) {
				return
			}
		}
	}
}

func (l fakeTracker) Status(c cid.Cid) (api.PinInfoShort, bool, error) {
	if now, changed := l.now[c]; changed {
		return now, true, nil
	}
	i := slices.IndexFunc(l.all, func(info api.PinInfo) bool { return info.Cid.Cid == c })
	if i < 0 {
		return api.PinInfoShort{}, false, nil
	}
	return l.all[i].PinInfoShort, true, nil
}

func hash(text string) multihash.Multihash {
	sum, _ := multihash.Sum([]byte(text), multihash.SHA2_256, -1) // a known function never fails
	return sum
}

// cidOf is the root of a DAG, or a raw block for a name that begins with "raw".
func cidOf(name string) api.Cid {
	if strings.HasPrefix(name, "raw") {
		return api.NewCid(cid.NewCidV1(cid.Raw, hash(name)))
	}
	return api.NewCid(cid.NewCidV1(cid.DagProtobuf, hash(name)))
}

func self() peer.ID  { return peer.ID(hash("self")) }
func other() peer.ID { return peer.ID(hash("other")) }
func third() peer.ID { return peer.ID(hash("third")) }

// world is a peer with a real pinset, whose pins are known by their names.
type world struct {
	shards *api.ShardStatus // of every sharded pin
	*testing.T
	pinset  *state.Pinset
	here    fakeTracker
	holders map[string][]api.PinInfoShort
	unpins  Unpins
	barrier error
	check   error
	damaged []cid.Cid

	asked, later int

	// A running Guard reads these, so its tests write them only through locked.
	mu    sync.Mutex
	names map[api.Cid]string
	whole map[string]bool // of the pins with local roots
	free  uint64          // with 100 GiB used
}

func (w *world) locked(access func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	access()
}

func (w *world) addName(name string)              { w.locked(func() { w.names[cidOf(name)] = name }) }
func (w *world) setWhole(name string, whole bool) { w.locked(func() { w.whole[name] = whole }) }
func (w *world) setFree(bytes uint64)             { w.locked(func() { w.free = bytes }) }

const feedLimit = 1000

// shortFeed limits the change feed of a pinset.
type shortFeed struct{ vfs.FS }

func (shortFeed) ChangeFeedLimit() uint64 { return feedLimit }

func newWorld(t *testing.T) *world {
	pinset, err := state.Open(shortFeed{vfs.NewMem()}, "state")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pinset.Close() })
	w := &world{T: t, pinset: pinset, names: map[api.Cid]string{}, here: fakeTracker{now: map[cid.Cid]api.PinInfoShort{}},
		whole: map[string]bool{}, holders: map[string][]api.PinInfoShort{}, unpins: noUnpins{}}
	w.apply(state.RaiseVersionCommand{Version: state.CommandVersion}.Encode())
	return w
}

type noUnpins struct{}

func (noUnpins) Prepare(context.Context) error { return nil }

func (noUnpins) Unpinned(uint64) ([]cid.Cid, uint64, error) { return nil, 0, nil }

func (noUnpins) Incomplete() (map[cid.Cid]bool, error) { return nil, nil }

func (w *world) list() *Roots {
	return NewRoots(Deps{Self: self(), Pinset: w.pinset, Tracker: w.here, Cluster: w, Node: w, Unpins: w.unpins, OnKept: func() { w.later++ }, Logger: slog.New(slog.DiscardHandler)})
}

func (w *world) RepoSize(context.Context) (uint64, error) { return 100 << 30, nil }
func (w *world) Damaged() []cid.Cid                       { return w.damaged }
func (w *world) Barrier(context.Context) error            { return w.barrier }

func (w *world) Free(context.Context) (uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.free, nil
}

func (w *world) StatusOf(_ context.Context, pins []api.Pin, _ api.StatusQuery) (out []api.GlobalPinInfo) {
	w.asked++
	for _, pin := range pins {
		info := pin.GlobalInfo()
		if pin.Sharding != nil {
			info.Sharding = w.shards
		}
		for i, status := range w.holders[pin.Name] {
			info.PeerMap[pin.Allocations[i].String()] = status
		}
		out = append(out, info)
	}
	return out
}

func (w *world) Has(_ context.Context, cids []cid.Cid) (has []bool, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range cids {
		_, rooted := w.whole[w.names[api.NewCid(c)]]
		has = append(has, rooted)
	}
	return has, nil
}

func (w *world) Check(_ context.Context, pin api.Pin, _ uint64, _ func(context.Context, int, uint64) error) (cid.Cid, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.whole[w.names[pin.Cid]] {
		return cid.Undef, w.check
	}
	return cidOf("a leaf").Cid, w.check
}

func (w *world) apply(command []byte) {
	w.Helper()
	if results, err := w.pinset.Apply(w.pinset.Applied()+1, [][]byte{command}); err != nil || results[0].(*state.Result).Err != nil {
		w.Fatal(results, err)
	}
}

// pin creates a pin that needs all its holders, or is allocated everywhere if there are none.
func (w *world) pin(name string, on ...peer.ID) { w.pinWith(api.PinOptions{Name: name}, on...) }

func (w *world) pinWith(options api.PinOptions, on ...peer.ID) {
	w.Helper()
	options.Mode, options.ReplicationFactorMin, options.ReplicationFactorMax = api.ModeRecursive, len(on), len(on)
	if options.Name == "direct" {
		options.Mode = api.ModeDirect
	}
	if len(on) == 0 {
		options.ReplicationFactorMin, options.ReplicationFactorMax = api.Everywhere, api.Everywhere
	}
	id := cidOf(options.Name)
	w.addName(options.Name)
	before, _, _ := w.pinset.Get(id.Cid)
	w.apply(state.PinCommand{At: time.Now(), Expect: before.Revision, Pin: api.Pin{Cid: id, Type: api.TypeData, MaxDepth: -1, Allocations: on, PinOptions: options}}.Encode())
}

func (w *world) status(name string, status api.PinInfoShort) {
	w.here.all = append(w.here.all, api.PinInfo{Cid: cidOf(name), PinInfoShort: status})
}

// expect compares the kept pins with names, in any order.
func (w *world) expect(list *Roots, want ...string) {
	w.Helper()
	var names []string
	err := list.Each(w.Context(), func(pin api.Pin) bool {
		if names = append(names, w.names[pin.Cid]); pin.Mode == api.ModeDirect {
			names[len(names)-1] = "root of " + w.names[pin.Cid]
		}
		return true
	})
	slices.Sort(names)
	if slices.Sort(want); err != nil || !slices.Equal(slices.Compact(names), want) {
		w.Errorf("%q are wanted, want %q; %v", names, want, err)
	}
}

// A partial pin that was given up as too large is garbage, unless it was just requested again.
// Other failed pins, pins waiting for space and complete copies are kept.
func TestWhatIsGivenUpIsNotKept(t *testing.T) {
	w, soon := newWorld(t), time.Now()
	large, full := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge}, api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace}
	lost, waits := large, full
	lost.Reason, waits.NextAttempt = api.ReasonIncomplete, &soon
	for name, status := range map[string]api.PinInfoShort{"pinned": {Status: api.StatusPinned}, "queued": {Status: api.StatusPinQueued},
		"failed": {Status: api.StatusPinError, ErrorCode: api.CodeUnavailable}, "large": large, "asked again": large, "full": full, "waits": waits, "lost": lost, "no room for the pin": full} {
		w.pin(name, self())
		w.status(name, status)
	}
	w.here.now[cidOf("asked again").Cid] = api.PinInfoShort{Status: api.StatusPinQueued}
	w.free = 100 << 30
	w.whole["full"], w.whole["no room for the pin"] = false, true
	w.expect(w.list(), "pinned", "queued", "failed", "asked again", "waits", "lost", "root of full", "no room for the pin")
}

// Later calls list only changed or revived pins, or all if the change feed is too short.
func TestLaterCalls(t *testing.T) {
	w := newWorld(t)
	w.pin("before", self())
	if err := w.pinset.Checkpoint("checkpoint"); err != nil {
		t.Fatal(err)
	}
	w.pin("given up", self())
	w.status("given up", api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge})
	list := w.list()
	w.expect(list, "before")
	w.expect(list)
	w.here.now[cidOf("given up").Cid] = api.PinInfoShort{Status: api.StatusPinQueued}
	w.expect(list, "given up")
	w.pin("here", self())
	w.pin("elsewhere", other())
	w.pin("everywhere")
	w.pin("gone", self())
	w.apply(state.UnpinCommand{Cid: cidOf("gone").Cid, Expect: w.pinset.Applied()}.Encode())
	if err := list.Each(t.Context(), func(api.Pin) bool { return false }); err != nil {
		t.Fatal(err)
	}
	w.expect(list, "here", "elsewhere", "everywhere") // the call before did not run to its end
	w.expect(list)
	w.pin("given up later", self())
	w.here.now[cidOf("given up later").Cid] = api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge}
	w.expect(list, "given up later") // its only copy may have been added here (INV-SOURCE)
	if err := w.pinset.Restore("checkpoint"); err != nil {
		t.Fatal(err)
	}
	w.expect(list, "before")
}

// However long a GC runs, it examines each change once.
func TestChangesAreListedOnce(t *testing.T) {
	const calls, each = 50, 10
	w, listed := newWorld(t), 0
	list := w.list()
	for call := range calls {
		for i := range each {
			w.pin(fmt.Sprint(call, i), self())
		}
		if err := list.Each(t.Context(), func(api.Pin) bool { listed++; return true }); err != nil {
			t.Fatal(err)
		}
	}
	if listed != calls*each {
		t.Errorf("%d pins were listed %d times", calls*each, listed)
	}
}

// Local blocks of other peers' pins stay until enough holders have them (INV-SOURCE).
func TestSources(t *testing.T) {
	w := newWorld(t)
	pinned, queued, silent := api.PinInfoShort{Status: api.StatusPinned}, api.PinInfoShort{Status: api.StatusPinQueued}, api.PinInfoShort{Status: api.StatusClusterError}
	full, large := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace}, api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Bytes: 2000}
	w.holders = map[string][]api.PinInfoShort{"copied": {pinned, pinned}, "half": {pinned, queued}, "silent": {silent, silent}, "full": {full, full},
		"too large for them": {large, large}, "too large for all": {large, queued}, "in part": {queued, queued}, "in part, refused": {full, large}, "in part, by one": {full, queued}, "not here": {queued, queued}}
	for name := range w.holders {
		w.pin(name, other(), third())
		w.whole[name] = !strings.HasPrefix(name, "in part")
	}
	w.pinWith(api.PinOptions{Name: "too large for all", MaxSize: 1000}, other(), third())
	delete(w.whole, "not here")
	w.free = 1 << 30
	if w.expect(w.list(), "half", "silent", "full", "too large for them", "root of in part", "root of in part, refused", "root of in part, by one"); w.later != 4 {
		t.Errorf("%d will be garbage later", w.later)
	}
	w.free, w.damaged = 5<<30, []cid.Cid{cidOf("a leaf").Cid}
	w.expect(w.list(), "half", "silent", "full", "too large for them", "root of in part", "root of in part, refused", "root of in part, by one")
	w.damaged = nil
	list := w.list()
	w.expect(list, "half", "silent", "full", "too large for them", "in part", "root of in part, refused", "in part, by one")

	// Later calls block writers, so they query no holder.
	w.pin("moved away", self())
	w.pin("moved away", other())
	w.pin("new", other())
	w.whole["moved away"], w.asked = true, 0
	if w.expect(list, "moved away", "new"); w.asked != 0 {
		t.Errorf("%d questions", w.asked)
	}
}

func TestManySources(t *testing.T) {
	w := newWorld(t)
	var want []string
	for i := range 5 * batchSize {
		name := fmt.Sprint(i)
		if w.pin(name, other()); i%2 == 0 {
			w.whole[name], want = true, append(want, name)
		}
	}
	if w.expect(w.list(), want...); w.asked > 5 {
		t.Errorf("%d questions", w.asked)
	}
	calls := 0
	if err := w.list().Each(t.Context(), func(api.Pin) bool { calls++; return false }); err != nil || calls != 1 {
		t.Errorf("%d calls of who has had enough, %v", calls, err)
	}
}

// An update's base may be unpinned before the new blocks that link to it arrive.
func TestUpdate(t *testing.T) {
	w := newWorld(t)
	w.names[cidOf("old")] = "old"
	w.pinWith(api.PinOptions{Name: "new", PinUpdate: cidOf("old")}, self())
	if w.expect(w.list(), "new", "old"); w.later != 1 {
		t.Errorf("%d will be garbage later", w.later)
	}
	w.status("new", api.PinInfoShort{Status: api.StatusPinned})
	w.expect(w.list(), "new")

	// The holder may not have had the complete base either.
	w.pinWith(api.PinOptions{Name: "new", PinUpdate: cidOf("old")}, other())
	w.whole["old"] = true
	w.expect(w.list()) // the disk is full
	w.free = 100 << 30
	w.expect(w.list(), "old")
	w.holders["new"] = []api.PinInfoShort{{Status: api.StatusPinned}}
	w.expect(w.list())
}

// Unpinning the base to make space for its update frees that space.
func TestUpdateOnFullDisk(t *testing.T) {
	soon := time.Now()
	for next, want := range map[*time.Time][]string{&soon: {"new"}, nil: nil} {
		w := newWorld(t)
		w.names[cidOf("old")], w.whole["old"], w.free = "old", true, 100<<30
		w.pinWith(api.PinOptions{Name: "new", PinUpdate: cidOf("old")}, self())
		w.status("new", api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, NextAttempt: next})
		w.expect(w.list(), want...)
	}
}

// Any error prevents removal, except for an undecodable block.
func TestErrors(t *testing.T) {
	w := newWorld(t)
	w.pin("odd", other())
	w.whole["odd"], w.check = true, api.Errorf(api.CodeInvalid, "no such codec")
	w.expect(w.list(), "root of odd")
	w.check = errors.New("the disk fails")
	if err := w.list().Each(t.Context(), func(api.Pin) bool { return true }); !errors.Is(err, w.check) {
		t.Errorf("a disk that fails: %v", err)
	}
	w.check, w.barrier = nil, errors.New("no leader")
	if err := w.list().Each(t.Context(), func(api.Pin) bool { return true }); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("without a leader: %v", err)
	}
}

// An external node's GC waits for a lagging tracker, but not for unobtainable pins.
func TestCheckCaughtUp(t *testing.T) {
	w, now := newWorld(t), time.Now()
	reached := func(want bool) {
		t.Helper()
		if err := CheckCaughtUp(t.Context(), w, w.here, now); (err == nil) != want {
			t.Errorf("%v, want reached %v", err, want)
		}
	}
	w.status("new", api.PinInfoShort{Status: api.StatusPinQueued, Timestamp: now.Add(-time.Minute)})
	w.status("dead", api.PinInfoShort{Status: api.StatusPinQueued, Timestamp: now.Add(-time.Hour), AttemptCount: 3})
	reached(true)
	w.barrier = errors.New("no leader")
	reached(false)
	w.barrier = nil
	w.status("behind", api.PinInfoShort{Status: api.StatusPinQueued, Timestamp: now.Add(-time.Hour)})
	reached(false)
}

// A change is listed only once, so that must include roots that may be stored later in the run. (INV-SOURCE, INV-LINKED)
func TestLaterCallsListAbsentRoots(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.accept("unpinned", api.StatusPinned)
		g.locked(func() { delete(g.whole, "unpinned") })
		_ = g.collect(full)
		list := g.list()
		g.expect(list)
		g.addName("base")
		g.pinWith(api.PinOptions{Name: "elsewhere", PinUpdate: cidOf("base")}, other())
		g.unpin("unpinned")
		if g.expect(list, "elsewhere", "base", "unpinned"); g.later != 0 {
			g.Errorf("%d will be garbage later", g.later)
		}
		g.expect(list)
	})
}

// slowTracker takes a seek for each status.
type slowTracker struct{ Tracker }

func (s slowTracker) Status(c cid.Cid) (api.PinInfoShort, bool, error) {
	time.Sleep(10 * time.Millisecond)
	return s.Tracker.Status(c)
}

// Later calls stay short however many pins were given up, and find each revived one in turn.
func TestManyGivenUpPins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 100
		w := newWorld(t)
		for i := range pins {
			w.pin(fmt.Sprint(i), self())
			w.status(fmt.Sprint(i), api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace})
		}
		list := w.list()
		list.deps.Tracker = slowTracker{w.here}
		w.expect(list)
		for i := range pins / 2 {
			w.here.now[cidOf(fmt.Sprint(i)).Cid] = api.PinInfoShort{Status: api.StatusPinQueued}
		}
		listed := 0
		for call := range pins {
			begun := time.Now()
			err := list.Each(t.Context(), func(api.Pin) bool {
				listed += call % 2
				return call%2 == 1 // a refused pin must be listed again
			})
			if took := time.Since(begun); err != nil || took > 100*time.Millisecond {
				t.Fatalf("a call took %s: %v", took, err)
			}
		}
		if listed != pins/2 {
			t.Errorf("%d of %d revived pins were listed", listed, pins/2)
		}
	})
}
