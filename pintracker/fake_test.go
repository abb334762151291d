package pintracker

import (
	"context"
	"encoding/binary"
	"errors"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	self  = peer.ID("self")
	other = peer.ID("other")
)

// nthCid returns the n-th of a fixed list of CIDs.
func nthCid(n int) cid.Cid {
	sum, err := multihash.Sum(binary.BigEndian.AppendUint64(nil, uint64(n)), multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	return cid.NewCidV1(cid.Raw, sum)
}

// fakeSource is an in-memory pinset whose feed keeps a limited number of changes.
type fakeSource struct {
	mu      sync.Mutex
	pins    map[string]api.Pin
	claims  []api.Claim // on every claimed pin
	index   uint64
	feed    []api.Change
	dropped uint64 // the last index that is no longer in the feed
	keep    int
	changed chan struct{}
	age     time.Duration // of new pins
}

func newSource(keep int) *fakeSource {
	return &fakeSource{pins: map[string]api.Pin{}, keep: keep, changed: make(chan struct{})}
}

func (s *fakeSource) Get(c cid.Cid) (api.Pin, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pin, ok := s.pins[c.KeyString()]
	return pin, ok, nil
}

func (s *fakeSource) ClaimsOn(cid.Cid) ([]api.Claim, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.claims, nil
}

func (s *fakeSource) GetMany(cids []cid.Cid, pins []api.Pin) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, c := range cids {
		pins[i] = s.pins[c.KeyString()]
	}
	return nil
}

func (s *fakeSource) Pins(filter api.PinFilter) iter.Seq2[api.Pin, error] {
	s.mu.Lock()
	keys := slices.Sorted(maps.Keys(s.pins))
	pins := make([]api.Pin, 0, len(keys))
	for _, key := range keys {
		if pin := s.pins[key]; filter.Peer == "" || pin.AllocatedTo(filter.Peer) {
			pins = append(pins, pin)
		}
	}
	s.mu.Unlock()
	return func(yield func(api.Pin, error) bool) {
		for _, pin := range pins {
			if !yield(pin, nil) {
				return
			}
		}
	}
}

func (s *fakeSource) Changes(since uint64) ([]api.Change, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if since < s.dropped {
		return nil, false
	}
	i, _ := slices.BinarySearchFunc(s.feed, since+1, func(c api.Change, n uint64) int { return int(c.Index) - int(n) })
	return slices.Clone(s.feed[i:]), true
}

func (s *fakeSource) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

func (s *fakeSource) Applied() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index
}

// pin stores a pin held by the given peers.
func (s *fakeSource) pin(c cid.Cid, mode api.PinMode, name string, peers ...peer.ID) {
	s.set(api.Pin{PinOptions: api.PinOptions{Mode: mode, Name: name}, Cid: api.NewCid(c), Type: api.TypeData,
		Allocations: peers, Timestamp: time.Now().Add(-s.age).Truncate(time.Second)})
}

func (s *fakeSource) set(pins ...api.Pin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, pin := range pins {
		s.log(pin.Cid)
		pin.Revision = s.index
		s.pins[pin.Cid.KeyString()] = pin
	}
	s.notify()
}

func (s *fakeSource) unpin(c cid.Cid) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.pins, c.KeyString())
	s.log(api.NewCid(c))
	s.notify()
}

func (s *fakeSource) log(c api.Cid) {
	s.index++
	s.feed = append(s.feed, api.Change{Index: s.index, Cid: c})
	if len(s.feed) > s.keep {
		s.dropped = s.feed[0].Index
		s.feed = s.feed[1:]
	}
}

func (s *fakeSource) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// fakeNode is an in-memory node. Its pins survive crashes of the tracker.
type fakeNode struct {
	trackerseam.Offer

	mu         sync.Mutex
	pins       map[string]api.PinMode
	left       map[string]bool // converted to user pins
	fetched    map[string]int  // count per CID
	calls      int             // calls of Pin
	fetch      func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error
	small      func(api.Pin) bool // selects single-block pins; may be nil
	pinErr     func(api.Pin) error
	unpinErr   func(cid.Cid) error
	pinTakes   time.Duration
	repoID     string
	away       error                 // why the node is unavailable
	missing    func(api.Pin) cid.Cid // returns the first missing block; may be nil
	checked    map[string]int        // count per CID
	checkErr   error
	damaged    []cid.Cid
	damage     chan struct{}
	blockBytes uint64 // size of each block; set before start
}

func newNode() *fakeNode {
	return &fakeNode{pins: map[string]api.PinMode{}, left: map[string]bool{}, fetched: map[string]int{}, repoID: "first",
		checked: map[string]int{}, damage: make(chan struct{}, 1)}
}

func (n *fakeNode) RepoID(context.Context) (string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.repoID, n.away
}

func (n *fakeNode) Kept(_ context.Context, cids []cid.Cid) ([]bool, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	kept := make([]bool, len(cids))
	for i, c := range cids {
		_, kept[i] = n.pins[c.KeyString()]
	}
	return kept, nil
}

func (n *fakeNode) Check(ctx context.Context, pin api.Pin, _ uint64, pace func(context.Context, int, uint64) error) (cid.Cid, error) {
	if missing, err := n.firstMissing(pin); err != nil || missing.Defined() || pace == nil {
		return missing, err
	}
	return cid.Undef, pace(ctx, 1, n.blockBytes)
}

func (n *fakeNode) firstMissing(pin api.Pin) (missing cid.Cid, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.checked[pin.Cid.KeyString()]++
	if n.missing == nil || n.checkErr != nil {
		return cid.Undef, n.checkErr
	}
	return n.missing(pin), nil
}

// Below visits only the missing block of a pin.
func (n *fakeNode) Below(_ context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	for pin, err := range roots {
		if err != nil {
			return err
		}
		var missing cid.Cid
		n.mu.Lock()
		if n.missing != nil {
			missing = n.missing(pin)
		}
		n.mu.Unlock()
		if missing.Defined() && !visit(pin.Cid.Cid, missing) {
			break
		}
	}
	return nil
}

func (n *fakeNode) Damaged() []cid.Cid {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.damaged)
}

func (n *fakeNode) DamageFound() <-chan struct{} { return n.damage }

func (n *fakeNode) checks(c cid.Cid) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.checked[c.KeyString()]
}

func (n *fakeNode) Fetch(ctx context.Context, pin api.Pin, _ []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error {
	n.mu.Lock()
	n.fetched[pin.Cid.KeyString()]++
	fetch, small := n.fetch, n.small != nil && n.small(pin)
	n.mu.Unlock()
	if fetch == nil {
		return nil
	}
	if !small {
		if err := more(ctx); err != nil {
			return err
		}
	}
	return fetch(ctx, pin, progress)
}

func (n *fakeNode) Pin(ctx context.Context, pins []api.Pin) error {
	if err := takeTime(ctx, n.takes()); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.calls++
	for _, pin := range pins {
		if n.pinErr != nil {
			if err := n.pinErr(pin); err != nil {
				return err
			}
		}
		n.pins[pin.Cid.KeyString()] = pin.Mode
	}
	return nil
}

func (n *fakeNode) Unpin(ctx context.Context, cids []cid.Cid) error {
	if err := takeTime(ctx, n.takes()); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range cids {
		if n.unpinErr != nil {
			if err := n.unpinErr(c); err != nil {
				return err
			}
		}
		delete(n.pins, c.KeyString())
	}
	return nil
}

func (n *fakeNode) ClusterPins(context.Context) iter.Seq2[cid.Cid, error] {
	n.mu.Lock()
	defer n.mu.Unlock()
	keys := slices.Sorted(maps.Keys(n.pins))
	return func(yield func(cid.Cid, error) bool) {
		for _, key := range keys {
			if !yield(keyToCID(key)) {
				return
			}
		}
	}
}

func (n *fakeNode) LeaveToUser(_ context.Context, cids []cid.Cid) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range cids {
		if n.unpinErr != nil {
			if err := n.unpinErr(c); err != nil {
				return err
			}
		}
		if _, ours := n.pins[c.KeyString()]; ours {
			delete(n.pins, c.KeyString())
			n.left[c.KeyString()] = true
		}
	}
	return nil
}

// takes returns how long Pin and Unpin take.
func (n *fakeNode) takes() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.pinTakes
}

func (n *fakeNode) has(c cid.Cid) api.PinMode {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.pins[c.KeyString()]
}

func (n *fakeNode) fetches(c cid.Cid) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.fetched[c.KeyString()]
}

// takeTime lets fake time pass.
func takeTime(ctx context.Context, d time.Duration) error {
	if d == 0 || backoff.Sleep(ctx, d) {
		return nil
	}
	return ctx.Err()
}

// rig is a tracker under test.
type rig struct {
	t      testing.TB
	source *fakeSource
	node   *fakeNode
	fs     vfs.FS
	dir    string
	cfg    Config
	events Events
	// released is Deps.Released.
	released Released
	needed   func(context.Context, []cid.Cid) []bool
	current  func(context.Context) error
	external bool // simulates an external node
	updater  Updater
	held     func() int64
	wall     func() time.Time
	peer     *trackerseam.Peer

	tracker *Tracker
	cancel  context.CancelFunc
	done    chan error
}

func newRig(t testing.TB) *rig {
	return &rig{t: t, source: newSource(1000), node: newNode(), fs: vfs.NewCrashableMem(), dir: "status",
		cfg: Config{Self: self, Rand: rand.New(rand.NewPCG(1, 1))}}
}

// open creates the tracker without running it.
func (r *rig) open() *Tracker {
	r.t.Helper()
	strays := Strays(r.node)
	if r.external {
		strays = nil
	}
	tracker, err := New(r.cfg, Deps{Source: r.source, Node: r.node, Strays: strays, Updater: r.updater, Current: r.current, FS: r.fs, Dir: r.dir, Events: r.events, Released: r.released, Needed: r.needed, Held: r.held, Wall: r.wall,
		Peer: r.peer, NamespaceLanes: func() bool { return true }})
	if err != nil {
		r.t.Fatal(err)
	}
	return tracker
}

func (r *rig) start() {
	r.t.Helper()
	tracker := r.open()
	ctx, cancel := context.WithCancel(context.Background())
	r.tracker, r.cancel, r.done = tracker, cancel, make(chan error, 1)
	go func() { r.done <- tracker.Run(ctx) }()
}

func (r *rig) stop() {
	r.t.Helper()
	r.cancel()
	if err := errors.Join(<-r.done, r.tracker.Close()); err != nil {
		r.t.Fatal(err)
	}
}

// settle waits until the tracker is idle.
func settle() {
	time.Sleep(3 * pinInterval)
	synctest.Wait()
}

func (r *rig) status(c cid.Cid) api.PinInfoShort {
	r.t.Helper()
	info, _, err := r.tracker.Status(c)
	if err != nil {
		r.t.Fatal(err)
	}
	return info
}

func (r *rig) want(c cid.Cid, status api.TrackerStatus) api.PinInfoShort {
	r.t.Helper()
	info := r.status(c)
	if info.Status != status {
		r.t.Fatalf("status of %s is %v (%+v), want %v", c, info.Status, info, status)
	}
	return info
}

func (r *rig) all(query api.StatusQuery) []api.PinInfo {
	r.t.Helper()
	var out []api.PinInfo
	for info, err := range r.tracker.StatusAll(query) {
		if err != nil {
			r.t.Fatal(err)
		}
		out = append(out, info)
	}
	return out
}
