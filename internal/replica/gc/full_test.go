package gc

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/state"
)

const silent = "makes a member fail"

// member has the roots of some pins.
type member struct {
	reuse.Peer
	roots []string
}

func (m member) Has(_ context.Context, cids []api.Cid) (has []bool, _ error) {
	if slices.Contains(m.roots, silent) {
		return nil, context.DeadlineExceeded
	}
	for _, c := range cids {
		has = append(has, slices.ContainsFunc(m.roots, func(name string) bool { return cidOf(name) == c }))
	}
	return has, nil
}

func (g *guarded) members() *reuse.Peers {
	return &reuse.Peers{Up: func() []peer.ID { return []peer.ID{other()} }, At: func(peer.ID) reuse.Peer {
		g.mu.Lock()
		defer g.mu.Unlock()
		return member{roots: g.roots}
	}}
}

// fillDisk leaves this peer no space, and gives the other peer some roots.
func (g *guarded) fillDisk(roots ...string) { g.locked(func() { g.free, g.roots = 0, roots }) }

// fillDiskBehindRoot fills the disk while a member is down, and "new", which has a root, may link to the unpinned "old".
func (g *guarded) fillDiskBehindRoot() {
	g.Helper()
	g.accept("old", api.StatusPinned)
	_ = g.collect(full)
	g.accept("new", api.StatusPinQueued)
	g.unpin("old")
	g.setState(api.PeerDown)
	g.fillDisk("new")
}

func TestPinsWithoutBlocksYieldToAFullDisk(t *testing.T) {
	for _, status := range []api.TrackerStatus{api.StatusPinQueued, api.StatusPinning, api.StatusClusterError} {
		withGuard(t, func(g *guarded) {
			g.accept("old", api.StatusPinned)
			g.setState(api.PeerDown)
			for i := range 2 * batchSize {
				g.accept(fmt.Sprint("absent", i), status)
			}
			g.unpin("old")
			_ = g.collect(deferred)
			g.fillDisk()
			began := time.Now()
			if _ = g.collect(full); time.Since(began) > 0 {
				g.Errorf("the GC waited for %s", time.Since(began))
			}
		})
	}
}

// INV-LINKED
func TestPinWithARootYieldsOnlyAfterFailures(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.fillDiskBehindRoot()
		_ = g.collect(partial, "old")
		g.set("new", notFound(fullAttempts-1))
		_ = g.collect(partial, "old")
		now := time.Now()
		g.set("new", api.PinInfoShort{Status: api.StatusPinning, AttemptCount: fullAttempts, Timestamp: now, Blocks: 1, LastBlockAt: &now})
		_ = g.collect(partial, "old")
		g.set("new", notFound(fullAttempts))
		_ = g.collect(full)
	})
}

func TestCustomerKeepsOnlyItsOwnGarbageOnAFullDisk(t *testing.T) {
	withGuard(t, func(g *guarded) {
		for _, namespace := range []string{"alice", "bob"} {
			g.addNamespace(namespace)
			g.acceptIn(namespace, "old of "+namespace, api.StatusPinned)
		}
		_ = g.collect(full)
		g.acceptIn("alice", "slow", api.StatusPinning)
		g.unpinIn("alice", "old of alice")
		g.unpinIn("bob", "old of bob")
		if err := g.collect(deferred); !strings.Contains(err.Error(), "of namespace alice") {
			g.Errorf("the reason does not name the customer: %v", err)
		}
		g.fillDisk("slow")
		began := time.Now()
		if _ = g.collect(partial, "old of alice"); time.Since(began) > 2*customersTimeout {
			g.Errorf("the GC waited for %s", time.Since(began))
		}
	})
}

// In these tests the Guard first scans the pinset at the first GC, like that of a peer that has restarted.
func TestFullDiskAfterARestart(t *testing.T) {
	for name, test := range map[string]struct {
		trimBefore, trimAfter bool // the first pin of alice
		operator              bool // has a pending pin too
		want                  string
		kept                  []string
	}{
		"a customer":                     {want: partial, kept: []string{"old of alice", "replaced"}},
		"a customer of an older cluster": {trimBefore: true, want: partial, kept: []string{"old of alice", "replaced"}},
		"a customer older than the feed": {trimAfter: true, want: deferred},
		"the operator":                   {operator: true, want: partial, kept: []string{"old of alice", "replaced", "old of bob"}},
		"the operator of an older one":   {operator: true, trimBefore: true, want: deferred},
	} {
		t.Run(name, func(t *testing.T) {
			withGuard(t, func(g *guarded) {
				g.addNamespace("alice")
				if g.addNamespace("bob"); test.trimBefore {
					g.trimFeed()
				}
				g.acceptIn("alice", "old of alice", api.StatusPinned)
				g.acceptIn("alice", "replaced", api.StatusPinning)
				g.setWhole("replaced", false)
				if g.unpinIn("alice", "old of alice"); test.trimAfter {
					g.trimFeed()
				}
				g.acceptIn("bob", "old of bob", api.StatusPinned)
				g.acceptIn("alice", "slow", api.StatusPinning) // it inherits the link to "old of alice"
				if g.unpinIn("alice", "replaced"); test.operator {
					g.accept("new", api.StatusPinning)
				}
				g.unpinIn("bob", "old of bob")
				_ = g.collect(deferred)
				g.fillDisk("slow", "new")
				_ = g.collect(test.want, test.kept...)
			})
		})
	}
}

// A peer that restarts on a full disk goes on from its saved horizon, however old the customer is. (INV-LINKED)
func TestFullDiskWithASavedHorizon(t *testing.T) {
	for content, want := range map[string]string{"": partial, "corrupt": deferred, "99999999": deferred} {
		withGuard(t, func(g *guarded) {
			for _, namespace := range []string{"alice", "bob"} {
				g.addNamespace(namespace)
				g.acceptIn(namespace, "old of "+namespace, api.StatusPinned)
			}
			g.trimFeed()
			time.Sleep(3 * lag)
			g.acceptIn("alice", "slow", api.StatusPinning)
			g.unpinIn("alice", "old of alice")
			g.unpinIn("bob", "old of bob")
			time.Sleep(3 * lag)
			if file := g.guard.deps.Saved; content != "" {
				if err := atomicfile.Replace(file.FS, file.Path, []byte(content)); err != nil {
					g.Fatal(err)
				}
			}
			g.guard = NewGuard(g.guard.deps)
			g.unpins = g.guard
			_ = g.collect(deferred)
			g.fillDisk("slow")
			_ = g.collect(want, "old of alice")
		})
	}
}

// An import adds a pin before its shards, whose blocks may have been unpinned at any time. (INV-LINKED)
func TestFullDiskDerivesNoHorizonDuringAnImport(t *testing.T) {
	for name, saved := range map[string]bool{"from the change feed": false, "from the saved file": true} {
		t.Run(name, func(t *testing.T) {
			withGuard(t, func(g *guarded) {
				if g.accept("old", api.StatusPinned); saved {
					g.trimFeed()
					time.Sleep(3 * lag)
				}
				g.accept("slow", api.StatusPinning)
				g.accept("imported", api.StatusPinning)
				pin, _, _ := g.pinset.Get(cidOf("imported").Cid)
				to := &api.Sharding{State: api.ShardsBuilding, Layout: "imported", ShardSize: api.MinShardSize, Shards: 1, Blocks: 2, Bytes: 3}
				g.apply(state.PinCommand{At: time.Now(), Expect: pin.Revision, Pin: pin, Sharding: &state.ShardingChange{To: to}}.Encode())
				g.unpin("old")
				g.guard = NewGuard(g.guard.deps)
				g.unpins = g.guard
				g.fillDisk("slow", "imported")
				_ = g.collect(deferred)
				g.set("imported", api.PinInfoShort{Status: api.StatusPinned})
				_ = g.collect(partial, "old")
			})
		})
	}
}

// An external node that is full unpins the garbage of other customers, and may then run its GC. (INV-LINKED)
func TestCustomerKeepsOnlyItsOwnGarbageOnAFullExternalNode(t *testing.T) {
	withGuard(t, func(g *guarded) {
		for _, namespace := range []string{"alice", "bob"} {
			g.addNamespace(namespace)
			g.acceptIn(namespace, "old of "+namespace, api.StatusPinned)
		}
		g.acceptIn("alice", "slow", api.StatusPinning)
		g.unpinIn("alice", "old of alice")
		g.unpinIn("bob", "old of bob")
		deps := g.guard.deps
		deps.Node = nil
		unpins, runs := NewGuard(deps), NewGuard(deps)
		for _, isFull := range []bool{false, true} {
			if isFull {
				g.fillDisk("slow")
			}
			needed, err := unpins.Needed(g.Context(), []cid.Cid{cidOf("old of alice").Cid, cidOf("old of bob").Cid})
			if err != nil || !slices.Equal(needed, []bool{true, !isFull}) {
				g.Errorf("full is %t: needed are %v (%v)", isFull, needed, err)
			}
			if proceed, err := runs.Await(g.Context()); proceed != isFull || err == nil {
				g.Errorf("full is %t: the GC proceeds: %t (%v)", isFull, proceed, err)
			}
		}
	})
}

// trimFeed writes until the change feed has dropped every earlier change.
func (g *guarded) trimFeed() {
	for range feedLimit {
		g.pin("filler", other())
		g.unpin("filler")
	}
}

// The shards of an add come before its pin. (INV-LINKED)
func TestCustomerKeepsOnlyItsOwnShardsOnAFullDisk(t *testing.T) {
	for _, seen := range []string{"by the scan", "with the pin", "before the pin"} {
		withGuard(t, func(g *guarded) {
			customers := []string{"alice", "bob"}
			pollIf := func(when bool) {
				if when {
					_, _ = g.guard.Await(g.Context())
				}
			}
			pollIf(seen != "by the scan")
			for _, name := range customers {
				g.addNamespace(name)
				g.addShard(name)
				pollIf(seen == "before the pin")
				g.acceptSharded(name)
			}
			pollIf(true)
			g.acceptIn("alice", "slow", api.StatusPinning)
			g.addShard("unknown")
			for _, name := range customers {
				g.unpinIn(name, "old of "+name)
			}
			for _, name := range append(customers, "unknown") {
				shard, _, _ := g.pinset.Get(cidOf("shard of " + name).Cid)
				g.apply(state.UnpinCommand{Cid: shard.Cid.Cid, Expect: shard.Revision, Shard: true}.Encode())
			}
			_ = g.collect(partial, "old of alice", "old of bob", "shard of alice", "shard of bob", "shard of unknown")
			g.fillDisk("slow")
			_ = g.collect(partial, "old of alice", "shard of alice", "shard of unknown")
			g.set("slow", api.PinInfoShort{Status: api.StatusPinned})
			if _ = g.collect(full); len(g.guard.incomplete.rootOf) > 0 {
				g.Errorf("removed shards are remembered: %v", g.guard.incomplete.rootOf)
			}
		})
	}
}

// addShard gives this peer the only shard of a layout.
func (g *guarded) addShard(layout string) {
	name := "shard of " + layout
	g.addName(name)
	g.setWhole(name, true)
	g.set("", api.PinInfoShort{Status: api.StatusPinned}) // shards have no name
	g.apply(state.PinCommand{At: time.Now(), Pin: api.Pin{Cid: cidOf(name), ShardOf: layout, MaxDepth: -1, Allocations: []peer.ID{self()},
		PinOptions: api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: 1, ReplicationFactorMax: 1}}}.Encode())
}

// acceptSharded gives a namespace a pin whose layout has the name of the namespace.
func (g *guarded) acceptSharded(namespace string) {
	g.acceptIn(namespace, "old of "+namespace, api.StatusPinned)
	pin, _, _ := g.pinset.Get(cidOf("old of " + namespace).Cid)
	to := &api.Sharding{State: api.ShardsStored, Layout: namespace, ShardSize: api.MinShardSize, Shards: 1, Blocks: 2, Bytes: 3}
	g.apply(state.PinCommand{At: time.Now(), Expect: pin.Revision, Pin: pin, Sharding: &state.ShardingChange{To: to}}.Encode())
}

func (g *guarded) addNamespace(name string) {
	g.apply(state.PutNamespaceCommand{Name: name, Mode: state.PutCreate}.Encode())
}

func (g *guarded) acceptIn(namespace, name string, status api.TrackerStatus) {
	g.set(name, api.PinInfoShort{Status: status, Timestamp: time.Now()})
	if g.addName(name); status == api.StatusPinned {
		g.setWhole(name, true)
	}
	options := api.PinOptions{Name: name, Mode: api.ModeRecursive, ReplicationFactorMin: 1, ReplicationFactorMax: 1}
	g.apply(state.ClaimCommand{Cid: cidOf(name).Cid, Pin: &api.Pin{Cid: cidOf(name), PinOptions: options, Allocations: []peer.ID{other()}},
		Put: []api.Claim{{Namespace: namespace, ID: api.ClaimID{Cid: cidOf(name)}, Options: options}}}.Encode())
}

func (g *guarded) unpinIn(namespace, name string) {
	pin, _, _ := g.pinset.Get(cidOf(name).Cid)
	g.apply(state.ClaimCommand{Cid: pin.Cid.Cid, Expect: pin.Revision, Delete: []state.ClaimRef{{Namespace: namespace}}}.Encode())
}

// A member that is up and fails to answer may have the root. One that is down yields its pins.
func TestFullDiskAndSilentMember(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.accept("old", api.StatusPinned)
		_ = g.collect(full)
		g.accept("new", api.StatusClusterError)
		g.unpin("old")
		g.fillDisk(silent)
		_ = g.collect(partial, "old")
		g.fillDisk("new")
		g.setState(api.PeerDown)
		_ = g.collect(full)
	})
}

// Without an embedded node, only this peer's own report shows a full disk, and not one of a node that is down.
func TestFullExternalNode(t *testing.T) {
	for _, test := range []struct {
		report api.PeerReport
		short  bool
	}{
		{api.PeerReport{Peer: self()}, true},
		{api.PeerReport{Peer: self(), FreeBytes: minFree}, false},
		{api.PeerReport{Peer: self(), NodeError: "down"}, false},
		{api.PeerReport{Peer: other()}, false},
	} {
		view := func() []api.PeerView { return []api.PeerView{{State: api.PeerUp, Report: test.report}} }
		if got := NewGuard(GuardDeps{self: self(), View: view}).short(t.Context()); got != test.short {
			t.Errorf("%+v: short is %t", test.report, got)
		}
	}
}

// A retry counts the local blocks again, which is no progress. (INV-LINKED)
func TestRetryWithLocalBlocksYields(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.fillDiskBehindRoot()
		retry := func(blocks uint64, ago time.Duration) {
			at := time.Now().Add(-ago)
			g.set("new", api.PinInfoShort{Status: api.StatusPinning, AttemptCount: fullAttempts, Timestamp: at, Blocks: blocks, LastBlockAt: &at})
		}
		retry(1, fairAttempt)
		_ = g.collect(full)
		retry(1, 0)
		_ = g.collect(full)
		g.accept("older", api.StatusPinned)
		g.unpin("older")
		retry(2, 0)
		_ = g.collect(partial, "older")
	})
}

// A pending pin can be restored from the trash. (INV-LINKED)
func TestTrashedPinKeepsItsNamespacesGarbageOnAFullDisk(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.addNamespace("alice")
		g.acceptIn("alice", "old", api.StatusPinned)
		_ = g.collect(full)
		g.acceptIn("alice", "slow", api.StatusPinning)
		g.unpinIn("alice", "old")
		pin, _, _ := g.pinset.Get(cidOf("slow").Cid)
		claims, _ := g.pinset.ClaimsOn(pin.Cid.Cid)
		g.apply(state.ClaimCommand{Cid: pin.Cid.Cid, Expect: pin.Revision, Pin: &pin, Delete: []state.ClaimRef{{Namespace: "alice"}},
			Put: []api.Claim{trash.Hide(claims[0], time.Now(), time.Now().Add(time.Hour), "")}}.Encode())
		g.fillDisk("slow")
		_ = g.collect(partial, "old")
	})
}
