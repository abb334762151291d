package conformance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Node is the interface that the suite tests.
type Node interface {
	contract.Node
	Pinned(ctx context.Context, c cid.Cid) (bool, error)
	Complete(ctx context.Context, pin api.Pin) (bool, cid.Cid, error)
}

// Store is the persistent state of a node, which survives restarts.
type Store interface {
	// New returns a node on the store. The previous node must have stopped.
	New(t *testing.T, o Options) Node
	// Info returns the addresses of a running node of this store.
	Info(n Node) peer.AddrInfo
	// PinByUser pins as a user of the running node would, bypassing the cluster; an empty mode unpins.
	// PinnedByUser returns the mode of such a pin, or "".
	PinByUser(t *testing.T, n Node, c cid.Cid, mode api.PinMode)
	PinnedByUser(t *testing.T, n Node, c cid.Cid) api.PinMode
	// Damage corrupts a block on disk and makes the running node detect it.
	Damage(t *testing.T, n Node, c cid.Cid)
	// Wipe empties the store. No node may be running on it.
	Wipe(t *testing.T)
}

// Options configures a node under test.
type Options struct {
	StallTimeout time.Duration
	StallLimit   int
	LeaseLinger  time.Duration
	StorageMax   uint64 // 0 means no limit
	Wanted       contract.Wanted
}

// Suite runs the conformance tests. newStore creates an empty store of the implementation. run
// wraps each test in the environment that it needs. Tests that need a capability in lacks are
// skipped, with the given reason.
func Suite(t *testing.T, newStore func(t *testing.T) Store, run func(t *testing.T, test func(t *testing.T)),
	lacks map[contract.Capability]string) {
	for _, test := range []struct {
		name  string
		body  func(*env)
		needs contract.Capability // empty if the test applies to every node
	}{
		{"not open", notOpen, ""},
		{"fetch a tree", fetchTree, ""},
		{"fetch what is local already", fetchLocal, ""},
		{"fetch the one block of a direct pin", fetchDirect, ""},
		{"fetch an identity CID", fetchIdentity, ""},
		{"fetch many small pins at once", fetchMany, ""},
		{"fetch goes on from what is local", fetchResumes, ""},
		{"fetch unavailable content", fetchUnavailable, ""},
		{"fetch waits before it gets more than the first block", fetchWaits, ""},
		{"fetch starts again when the block appears", fetchAppears, ""},
		{"fetch ends with its context", fetchCancelled, ""},
		{"fetch respects max-size", fetchMaxSize, ""},
		{"fetch what cannot be decoded", fetchUndecodable, ""},
		{"fetch into a full store", fetchFull, contract.BoundSpace},
		{"fetch a deep tree", fetchDeep, ""},
		{"pins survive a restart", pinsSurvive, ""},
		{"pin and unpin are idempotent", pinIdempotent, ""},
		{"pin changes its mode", pinChangesMode, ""},
		{"fetch to a depth", fetchLevels, contract.KeepLevels},
		{"a depth-limited pin keeps exactly its levels", pinLevels, contract.KeepLevels},
		{"the shortest path to a block counts", pinShortestPath, contract.KeepLevels},
		{"a depth-limited pin with a user pin", pinLevelsOfUser, contract.KeepLevels},
		{"direct pin outlives the failure of a recursive one", pinOutlivesFailure, ""},
		{"user pins are not touched", userPins, ""},
		{"user pins are listed and dropped", userPinsDropped, ""},
		{"cluster pins are listed and converted to user pins", leftToUser, contract.LeavePins},
		{"garbage collection removes unpinned blocks", gcRemoves, ""},
		{"garbage collection keeps a running fetch", gcKeepsFetch, contract.CollectBesideFetch},
		{"garbage collection keeps fetched blocks until they are pinned", gcKeepsFetched, ""},
		{"garbage collection keeps the blocks of a running add", gcSparesAdds, ""},
		{"garbage collection waits for HoldOff", gcWaits, ""},
		{"garbage collection keeps wanted pins", gcKeepsWanted, contract.KeepWanted},
		{"check and read pinned blocks", check, ""},
		{"list the links below roots", lineage, ""},
		{"the repository has an ID", repoID, ""},
		{"a damaged block is missing until it is replaced", corruptBlock, contract.FindDamage},
		{"resolve", resolve, ""},
		{"bad CIDs", badCids, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			if why, lacking := lacks[test.needs]; lacking {
				t.Skipf("lacks capability %q: %s", test.needs, why)
			}
			run(t, func(t *testing.T) {
				e := &env{T: t, newStore: newStore}
				defer e.stopAll()
				test.body(e)
			})
		})
	}
}

type env struct {
	*testing.T
	newStore func(*testing.T) Store
	running  []*instance
}

type instance struct {
	Node
	store Store
	stop  func()
}

func (e *env) start(o Options) *instance { return e.startOn(e.newStore(e.T), o) }

// startPair starts two connected nodes, the second with the options o.
func (e *env) startPair(o Options) (a, b *instance) {
	a, b = e.start(Options{}), e.start(o)
	e.connect(a, b)
	return a, b
}

func (e *env) startOn(s Store, o Options) *instance {
	e.Helper()
	o.StallTimeout = cmp.Or(o.StallTimeout, 5*time.Second)
	o.LeaseLinger = cmp.Or(o.LeaseLinger, time.Millisecond)
	n := s.New(e.T, o)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	select {
	case <-n.Ready():
	case err := <-ended:
		cancel()
		e.Fatalf("the node did not open: %v", err)
	}
	i := &instance{Node: n, store: s}
	stopped := false
	i.stop = func() {
		cancel()
		if stopped {
			return
		}
		stopped = true
		if err := <-ended; err != nil {
			e.Errorf("the node ended with %v", err)
		}
	}
	e.running = append(e.running, i)
	return i
}

func (e *env) stopAll() {
	for _, i := range e.running {
		i.stop()
	}
}

func (e *env) connect(nodes ...*instance) {
	var infos []peer.AddrInfo
	for _, n := range nodes {
		infos = append(infos, n.store.Info(n.Node))
	}
	for i, n := range nodes {
		others := append(append([]peer.AddrInfo{}, infos[:i]...), infos[i+1:]...)
		n.Peer(others)
	}
}

func (i *instance) holder() []peer.AddrInfo { return []peer.AddrInfo{i.store.Info(i.Node)} }

func (e *env) ok(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

func (e *env) code(err error, want api.Code) {
	e.Helper()
	if got := api.CodeOf(err); got != want {
		e.Fatalf("code %q of error %v; want %q", got, err, want)
	}
}

func (e *env) reason(err error, want api.PinReason) {
	e.Helper()
	if got := api.ReasonOf(err); got != want {
		e.Fatalf("reason %q of error %v; want %q", got, err, want)
	}
}

func (e *env) complete(n Node, pin api.Pin, want bool) {
	e.Helper()
	complete, missing, err := n.Complete(e.Context(), pin)
	e.ok(err)
	if complete != want {
		e.Fatalf("complete is %v (missing %v); want %v", complete, missing, want)
	}
	if complete == missing.Defined() {
		e.Fatalf("complete is %v and missing %v", complete, missing)
	}
}

func (e *env) pinned(n Node, c cid.Cid, want bool) {
	e.Helper()
	pinned, err := n.Pinned(e.Context(), c)
	e.ok(err)
	if pinned != want {
		e.Fatalf("pinned is %v; want %v", pinned, want)
	}
}

// collect runs GC, fails the test on any error, and returns the number of blocks removed.
func (e *env) collect(n Node) (removed int) {
	e.Helper()
	var failed error
	e.ok(n.GC(e.Context(), func(k api.RepoGCKey) {
		removed++
		if k.Error != "" {
			failed = errors.Join(failed, fmt.Errorf("%s: %s", k.Key, k.Error))
		}
	}))
	e.ok(failed)
	return removed
}

// collects runs GC and checks how many blocks it removed.
func (e *env) collects(n Node, want int) {
	e.Helper()
	if removed := e.collect(n); removed != want {
		e.Errorf("GC removed %d blocks; want %d", removed, want)
	}
}
