package cluster

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
	"github.com/holdfast-ipfs/holdfast/state"
)

// world is a cluster with an in-memory log that applies proposals at once. The first peer is under test.
type world struct {
	t       *testing.T
	state   *state.Pinset
	cluster *Cluster
	cfg     Config
	deps    Deps
	tracker *fakeTracker
	proves  func(context.Context, peer.ID, api.Challenge) (api.ChallengeAnswer, error) // the other peers' answers to challenges; nil: they fail
	others  map[peer.ID]*fakeTracker
	members []api.RaftMember
	view    []api.PeerView
	applied map[peer.ID]uint64 // of lagging peers; the others are current
	changed chan struct{}

	mu     sync.Mutex
	index  uint64
	leader peer.ID
	// before is called before a command is appended to the log.
	before func()
	// seen is called once, after the next read of the peers' views.
	seen func()
	// deposed is called once, at the next ReadIndex, which then fails.
	deposed func()
	// pace is how long appending a command takes.
	pace time.Duration
	// together is the highest number of commands proposed at once.
	together int
	// reading is how long ReadIndex takes; if set, it also adds a log entry.
	reading time.Duration
	// lose is how many proposals lose their response after they were applied.
	lose      int
	forwarded int
	// transfer implements TransferLeadership.
	transfer func(to peer.ID) error
	reports  int
	// confirmed is how long ago the leader answered; negative: never.
	confirmed time.Duration
}

func testPeer(i int) peer.ID {
	digest, err := multihash.Sum(fmt.Append(nil, "peer", i), multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	return peer.ID(digest)
}

func testCid(i int) api.Cid {
	digest, err := multihash.Sum(fmt.Append(nil, "cid", i), multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, digest))
}

// newWorld returns a cluster of n peers that are up and have free space.
func newWorld(t *testing.T, n int, change func(*Config)) *world {
	t.Helper()
	pinset, err := state.Open(vfs.NewMem(), "state")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pinset.Close() })
	w := &world{t: t, state: pinset, tracker: newFakeTracker(), others: map[peer.ID]*fakeTracker{}, applied: map[peer.ID]uint64{},
		leader: testPeer(0), changed: make(chan struct{}), transfer: func(peer.ID) error { return nil }}
	for i := range n {
		id := testPeer(i)
		w.members = append(w.members, api.RaftMember{ID: id, Voter: true})
		w.view = append(w.view, api.PeerView{State: api.PeerUp, Report: api.PeerReport{Peer: id, Name: fmt.Sprint("peer", i), FreeBytes: 1 << 30}})
		if i > 0 {
			w.others[id] = newFakeTracker()
		}
	}
	cfg := Config{Self: testPeer(0), Name: "peer0", ClusterID: "test"}
	if change != nil {
		change(&cfg)
	}
	w.cfg, w.deps = cfg, Deps{State: pinset, Log: w, Membership: w, Peers: w, Tracker: w.tracker, Node: fakeNode{}, Remote: remote{world: w},
		Addresses: func() []multiaddr.Multiaddr { return nil }}
	w.restart(func(*Deps) {})
	if err := w.cluster.leader.Found(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.propose(state.CreateTokenCommand{ExpiresAt: time.Now().Add(time.Hour), Reusable: true}.Encode())
	for i := 1; i < n; i++ {
		w.propose(state.JoinCommand{At: time.Now(), Member: api.Member{ID: testPeer(i), Name: fmt.Sprint("peer", i)}}.Encode())
	}
	return w
}

// restart recreates the peer under test with changed dependencies.
func (w *world) restart(change func(*Deps)) {
	w.t.Helper()
	change(&w.deps)
	var err error
	if w.cluster, err = New(w.cfg, w.deps); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) propose(command []byte) (uint64, any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.index++
	results, err := w.state.Apply(w.index, [][]byte{command})
	if err != nil {
		w.t.Fatal(err)
	}
	return w.index, results[0]
}

func (w *world) Propose(_ context.Context, command []byte) (uint64, any, error) {
	w.mu.Lock()
	hook := w.before
	w.before = nil
	w.mu.Unlock()
	if hook != nil {
		hook()
	}
	if w.pace > 0 {
		time.Sleep(w.pace)
	}
	if !w.IsLeader() {
		return 0, nil, api.Errorf(api.CodeNoLeader, "leadership lost before anything was logged")
	}
	index, result := w.propose(command)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lose > 0 {
		w.lose--
		return 0, nil, api.Errorf(api.CodeUnknownOutcome, "leadership lost")
	}
	return index, result, nil
}

// ProposeAll makes each command an entry of its own.
func (w *world) ProposeAll(ctx context.Context, commands [][]byte) ([]any, error) {
	w.mu.Lock()
	w.together = max(w.together, len(commands))
	w.mu.Unlock()
	var results []any
	for _, command := range commands {
		_, result, err := w.Propose(ctx, command)
		if err != nil {
			return nil, err
		}
		results = append(results, result)
	}
	return results, nil
}

func (w *world) Leader() (peer.ID, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.leader, w.leader != ""
}

func (w *world) setLeader(id peer.ID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leader = id
}

func (w *world) IsLeader() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.leader == testPeer(0)
}

func (w *world) WaitApplied(context.Context, uint64) error              { return nil }
func (w *world) AddLearner(context.Context, peer.ID) error              { return nil }
func (w *world) TransferLeadership(_ context.Context, to peer.ID) error { return w.transfer(to) }
func (w *world) AddVoter(_ context.Context, id peer.ID) error           { return w.vote(id) }
func (w *world) get(c api.Cid) api.Pin                                  { p, _, _ := w.state.Get(c.Cid); return p }

func (w *world) setState(i int, s api.PeerState) {
	w.change(i, func(view *api.PeerView) { view.State = s })
}

// down marks a peer as down from now on.
func (w *world) down(i int) {
	w.change(i, func(view *api.PeerView) { view.State, view.Since = api.PeerDown, time.Now() })
}

// change edits the view of a peer.
func (w *world) change(i int, change func(*api.PeerView)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.view[i])
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *world) Changed() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.changed
}

func (w *world) ReadIndex(context.Context) (uint64, error) {
	w.mu.Lock()
	if hook := w.deposed; hook != nil {
		w.deposed = nil
		w.mu.Unlock()
		hook()
		return 0, api.Errorf(api.CodeNoLeader, "deposed")
	}
	if w.reading > 0 {
		w.index++ // an entry without commands
		w.mu.Unlock()
		time.Sleep(w.reading)
		w.mu.Lock()
	}
	defer w.mu.Unlock()
	return w.index, nil
}

func (w *world) View() []api.PeerView {
	w.mu.Lock()
	view, seen := slices.Clone(w.view), w.seen
	w.seen = nil
	if seen != nil {
		defer seen()
	}
	defer w.mu.Unlock()
	for i := range view {
		view[i].Report.Applied = w.index
		if applied, behind := w.applied[view[i].Report.Peer]; behind {
			view[i].Report.Applied = applied
		}
	}
	return view
}

func (w *world) Members() []api.RaftMember {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.members)
}

func (w *world) Report(context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reports++
	return nil
}

func (w *world) Confirmed() (time.Duration, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.confirmed, w.confirmed >= 0
}

func (w *world) Demote(_ context.Context, id peer.ID) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.members {
		if w.members[i].ID == id {
			w.members[i].Voter = false
		}
	}
	return nil
}
func (w *world) Remove(_ context.Context, id peer.ID) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.members = slices.DeleteFunc(w.members, func(m api.RaftMember) bool { return m.ID == id })
	return nil
}

func (w *world) vote(id peer.ID) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.members {
		if w.members[i].ID == id {
			w.members[i].Voter = true
		}
	}
	return nil
}

// remote fakes the other peers. Methods that no test uses are not implemented.
type remote struct {
	Remote
	world *world
}

func (r remote) Pin(_ context.Context, _ peer.ID, _ api.PinRequest) (api.PinResult, error) {
	r.world.mu.Lock()
	defer r.world.mu.Unlock()
	r.world.forwarded++
	r.world.leader = testPeer(0) // leadership has moved to this peer
	return api.PinResult{}, api.Errorf(api.CodeNoLeader, "not the leader")
}

func (r remote) ID(_ context.Context, to peer.ID) (api.ID, error) { return api.ID{ID: to}, nil }

func (r remote) Status(_ context.Context, to peer.ID, c api.Cid) (api.PinInfo, error) {
	t := r.world.others[to]
	if t.silent.Load() {
		return api.PinInfo{}, errSilent
	}
	if t.err != nil {
		return api.PinInfo{}, t.err
	}
	short, _, _ := t.Status(c.Cid)
	return api.PinInfo{Cid: c, Peer: to, Mode: t.mode, PinInfoShort: short}, nil
}

func (r remote) Prove(ctx context.Context, to peer.ID, in api.Challenge) (api.ChallengeAnswer, error) {
	if r.world.proves == nil {
		return api.ChallengeAnswer{}, api.Errorf(api.CodeUnsupported, "it is of an earlier version")
	}
	return r.world.proves(ctx, to, in)
}

func (r remote) Scrub(_ context.Context, to peer.ID, req api.ScrubRequest) (api.Scrub, error) {
	return r.world.others[to].Scrub(req)
}

// StatusAll sets the peer's identity in the statuses, as real peers do.
func (r remote) StatusAll(_ context.Context, to peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		tracker, first := r.world.others[to], true
		for info, err := range tracker.StatusAll(q) {
			if err == nil && (first || !q.SignedOnce) {
				info.PeerName, first = "the one of "+to.String(), false
				tracker.signed.Add(1)
			}
			if !yield(info, err) {
				return
			}
		}
	}
}

// fakeTracker is a list of statuses in CID order. It can fail after a given number.
type fakeTracker struct {
	infos []api.PinInfo
	err   error
	// silent is like err, but safe to set while other goroutines query the tracker.
	silent atomic.Bool
	after  int // statuses that StatusAll gives before err
	// statusOf, if set, overrides the status of every CID.
	statusOf func(api.Cid) (api.PinInfoShort, bool)
	// held, if set, returns more CIDs for full listings; statusOf supplies their statuses.
	held func() []api.Cid
	// unchecked makes packloss.Probe fail.
	unchecked bool
	// listed counts the statuses read in full listings.
	listed atomic.Int64
	// signed counts the statuses that carried the peer's identity.
	signed atomic.Int64
	scrubs []api.ScrubRequest
	mode   api.PinMode // the mode reported for all pins; "" reports none

	infosMu sync.Mutex // guards infos where set runs beside the cluster's loops
}

var errSilent = api.Errorf(api.CodeUnavailable, "it does not answer")

func newFakeTracker() *fakeTracker { return &fakeTracker{} }

func (f *fakeTracker) set(c api.Cid, s api.TrackerStatus) {
	f.infosMu.Lock()
	defer f.infosMu.Unlock()
	f.infos = append(f.infos, api.PinInfo{Cid: c, PinInfoShort: api.PinInfoShort{Status: s}})
	slices.SortFunc(f.infos, func(a, b api.PinInfo) int { return slices.Compare(a.Cid.Bytes(), b.Cid.Bytes()) })
}

func (f *fakeTracker) current() []api.PinInfo {
	f.infosMu.Lock()
	defer f.infosMu.Unlock()
	return f.infos
}

func (f *fakeTracker) Status(c cid.Cid) (api.PinInfoShort, bool, error) {
	if f.statusOf != nil {
		short, known := f.statusOf(api.NewCid(c))
		return short, known, nil
	}
	for _, info := range f.current() {
		if info.Cid.Cid == c {
			return info.PinInfoShort, true, nil
		}
	}
	return api.PinInfoShort{}, false, nil
}

// one returns the StatusAll entry for a requested CID.
func (f *fakeTracker) one(c api.Cid) (api.PinInfo, bool, error) {
	if f.silent.Load() {
		return api.PinInfo{}, false, errSilent
	}
	if f.statusOf != nil && f.err == nil {
		if short, known := f.statusOf(c); known {
			return api.PinInfo{Cid: c, PinInfoShort: short}, true, nil
		}
	}
	infos := f.current()
	i, known := slices.BinarySearchFunc(infos, c, func(info api.PinInfo, c api.Cid) int { return slices.Compare(info.Cid.Bytes(), c.Bytes()) })
	switch {
	case f.err != nil && i >= f.after:
		return api.PinInfo{}, false, f.err
	case !known:
		return api.PinInfo{}, false, nil
	}
	return infos[i], true, nil
}

func (f *fakeTracker) StatusAll(q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		for info, err := range f.statusAll(q) {
			if info.Mode = f.mode; !yield(info, err) {
				return
			}
		}
	}
}

func (f *fakeTracker) statusAll(q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		if f.unchecked && packloss.IsProbe(q) {
			yield(api.PinInfo{}, errSilent)
			return
		}
		infos := f.current()
		if f.held != nil && len(q.Cids) == 0 {
			infos = f.withHeld()
		}
		for _, c := range q.Cids {
			info, known, err := f.one(c)
			if (known || err != nil) && !yield(info, err) || err != nil {
				return
			}
		}
		for i, info := range infos {
			if len(q.Cids) > 0 {
				break
			}
			if f.err != nil && i >= f.after {
				yield(api.PinInfo{}, f.err)
				return
			}
			if slices.Compare(info.Cid.Bytes(), q.After.Bytes()) <= 0 || !info.Status.Match(q.Filter) {
				continue
			}
			f.listed.Add(1)
			if !yield(info, nil) {
				return
			}
		}
		if f.err != nil {
			yield(api.PinInfo{}, f.err)
		}
	}
}

func (f *fakeTracker) withHeld() []api.PinInfo {
	infos := slices.Clone(f.infos)
	for _, c := range f.held() {
		if short, known := f.statusOf(c); known {
			infos = append(infos, api.PinInfo{Cid: c, PinInfoShort: short})
		}
	}
	slices.SortFunc(infos, func(a, b api.PinInfo) int { return slices.Compare(a.Cid.Bytes(), b.Cid.Bytes()) })
	return infos
}

func (f *fakeTracker) Recover(cid.Cid) (bool, error) { return true, nil }
func (f *fakeTracker) RecoverAll() iter.Seq2[api.PinInfo, error] {
	return f.StatusAll(api.StatusQuery{})
}
func (f *fakeTracker) Queued() uint64 { return 0 }
func (f *fakeTracker) Known() uint64  { return 0 }
func (f *fakeTracker) Looked() uint64 { return 0 }
func (f *fakeTracker) Held() api.Held { return api.Held{} }

// Scrub records its request.
func (f *fakeTracker) Scrub(req api.ScrubRequest) (api.Scrub, error) {
	f.scrubs = append(f.scrubs, req)
	return api.Scrub{State: api.ScrubRunning}, f.err
}

type fakeNode struct{}

func (fakeNode) ID() peer.ID                      { return testPeer(100) }
func (fakeNode) Addresses() []multiaddr.Multiaddr { return nil }
func (fakeNode) Resolve(context.Context, api.Path) (cid.Cid, error) {
	return cid.Undef, api.Errorf(api.CodeNotFound, "no such path")
}
func (fakeNode) RepoStat(context.Context) (api.RepoStat, error) { return api.RepoStat{}, nil }
func (fakeNode) LocalBlock(_ context.Context, c cid.Cid) ([]byte, error) {
	return nil, api.Errorf(api.CodeNotFound, "block %s is not here", c)
}
func (n fakeNode) Block(ctx context.Context, c cid.Cid) ([]byte, error) { return n.LocalBlock(ctx, c) }
func (fakeNode) Free(context.Context) (uint64, error)                   { return 1 << 30, nil }
func (fakeNode) GC(context.Context, func(api.RepoGCKey)) error          { return nil }
func (fakeNode) RepoSize(context.Context) (uint64, error)               { return 0, nil }
func (fakeNode) RepoID(context.Context) (string, error)                 { return "repository", nil }
func (fakeNode) Has(_ context.Context, cids []cid.Cid) ([]bool, error) {
	return make([]bool, len(cids)), nil
}
func (fakeNode) UserPins(context.Context) iter.Seq2[api.NodePin, error] {
	return func(func(api.NodePin, error) bool) {}
}
func (fakeNode) Kept(_ context.Context, cids []cid.Cid) ([]bool, error) {
	return make([]bool, len(cids)), nil
}
func (fakeNode) DropUserPins(context.Context, []cid.Cid) (int, error) { return 0, nil }
func (fakeNode) Below(context.Context, iter.Seq2[api.Pin, error], func(root, below cid.Cid) bool) error {
	return nil
}
