package sim

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// settleLimit is how long a healed cluster may take to converge. It covers the longest delay before a failed
// pin is retried, and a scrub of embedded nodes.
const settleLimit = 3 * time.Hour

// checker checks the cluster's invariants.
type checker struct {
	world    *world
	clients  *clients
	stop     chan struct{} // stops watchApplied
	watching sync.WaitGroup
}

// Settle removes all faults, starts all peers and calls AwaitSettled.
func (k *checker) Settle() {
	k.world.t.Helper()
	k.world.Heal()
	k.world.Start()
	k.AwaitSettled()
}

// AwaitSettled waits until the running peers agree and hold their pins. On timeout it reports the
// violated invariant.
func (k *checker) AwaitSettled() {
	k.world.t.Helper()
	deadline := time.Now().Add(settleLimit)
	for {
		problem := k.unsettled()
		if problem == nil {
			return
		}
		left := time.Until(deadline)
		if left < 0 {
			k.world.t.Errorf("seed %d: not settled after %s: %v", k.world.options.Seed, settleLimit, problem)
			k.world.t.Logf("%s\n%s", k.world.describePeers(), &k.world.log)
			if os.Getenv("SIM_STACKS") != "" {
				stacks := make([]byte, 4<<20)
				k.world.t.Logf("%s", stacks[:runtime.Stack(stacks, true)])
			}
			return
		}
		time.Sleep(max(500*time.Millisecond, (settleLimit-left)/20))
	}
}

// violation is a currently violated invariant.
type violation struct{ invariant, text string }

func (v violation) Error() string { return v.invariant + ": " + v.text }

func violated(invariant, format string, args ...any) error {
	return violation{invariant, fmt.Sprintf(format, args...)}
}

// unsettled returns the first violation found, or nil if the cluster has converged.
func (k *checker) unsettled() error {
	members := k.world.members()
	if err := k.checkHashes(members); err != nil {
		return err
	}
	pins, err := k.clients.pins(members[0])
	if err != nil {
		return err
	}
	shards, err := settledShards(members[0].proc.Load().daemon.Pinset())
	if err != nil {
		return err
	}
	stored := slices.Concat(pins, shards)
	for _, pin := range stored {
		if err := checkReplicas(pin, members); err != nil && !lacksSpare(pin, shards, members) {
			return err
		}
	}
	for _, p := range members {
		if err := p.checkPinned(stored); err != nil {
			return err
		}
	}
	if err := k.checkStatus(members, pins); err != nil {
		return err
	}
	return checkEvents(members[0])
}

// checkHashes checks INV-HASH: all members have the same state.
func (k *checker) checkHashes(members []*Peer) error {
	var first string
	for i, p := range members {
		err := k.world.Use(p, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error { return via.Barrier(ctx) })
		if err != nil {
			return violated("INV-LEADER", "%s cannot reach a leader: %v", p.Name, err)
		}
		hash, index, err := p.proc.Load().daemon.Pinset().Hash()
		if err != nil {
			return err
		}
		if state := fmt.Sprintf("%s at %d", hash, index); i == 0 {
			first = state
		} else if state != first {
			return violated("INV-HASH", "%s has state %s, %s has %s", members[0].Name, first, p.Name, state)
		}
	}
	return nil
}

// checkReplicas checks INV-REPLICAS: a pin has at least its minimum number of allocations, all on
// live members.
func checkReplicas(pin api.Pin, members []*Peer) error {
	if pin.IsEverywhere() {
		return nil
	}
	live := 0
	for _, id := range pin.Allocations {
		if slices.ContainsFunc(members, func(p *Peer) bool { return p.ID == id }) {
			live++
		}
	}
	if want := min(pin.ReplicationFactorMin, len(members)); live < want {
		return violated("INV-REPLICAS", "pin %s has %d live replicas, want at least %d", pin.Cid, live, want)
	}
	if live < len(pin.Allocations) {
		return violated("INV-REPLICAS", "pin %s is allocated to a peer that is down or not a member", pin.Cid)
	}
	return nil
}

// checkPinned checks INV-PINNED: the peer's node has pinned exactly its allocations, with intact blocks.
func (p *Peer) checkPinned(pins []api.Pin) error {
	var want []cid.Cid
	for _, pin := range pins {
		if pin.AllocatedTo(p.ID) {
			want = append(want, pin.Cid.Cid)
		}
	}
	have, intact, err := p.nodePins()
	if err != nil {
		return err
	}
	for _, c := range want {
		if !slices.Contains(have, c) {
			return violated("INV-PINNED", "%s has not pinned %s", p.Name, c)
		}
		if !intact(c) {
			return violated("INV-BYTES", "%s has pinned %s, but its block is missing or corrupt", p.Name, c)
		}
	}
	for _, c := range have {
		if !slices.Contains(want, c) {
			return violated("INV-PINNED", "%s has pinned %s, which is not allocated to it", p.Name, c)
		}
	}
	return nil
}

// checkStatus checks INV-STATUS: every peer reports each pin as pinned on its holders and remote on the
// others.
func (k *checker) checkStatus(members []*Peer, pins []api.Pin) error {
	for _, p := range members {
		for _, pin := range pins {
			var info api.GlobalPinInfo
			err := k.world.Use(p, requestTimeout, func(ctx context.Context, via *cluster.Cluster) (err error) {
				info, err = via.Status(ctx, pin.Cid, false)
				return err
			})
			if err != nil {
				return err
			}
			for _, other := range members {
				want := api.StatusRemote
				if pin.AllocatedTo(other.ID) {
					want = api.StatusPinned
				}
				if got := info.PeerMap[other.ID.String()]; got.Status != want {
					return violated("INV-STATUS", "%s says that %s is %s on %s (%s), it should be %s",
						p.Name, pin.Cid, got.Status, other.Name, got.Error, want)
				}
			}
		}
	}
	return nil
}

// Check verifies the end-of-scenario invariants. The cluster must have settled.
func (k *checker) Check() {
	k.world.t.Helper()
	for _, key := range k.clients.history.keys() {
		k.checkNoLostWrite(key)
	}
	k.world.net.mu.Lock()
	defer k.world.net.mu.Unlock()
	for _, r := range k.world.net.termConflicts {
		k.world.fail("INV-TERM", "%s and %s both led in term %d", r.first, r.second, r.term)
	}
}

// checkNoLostWrite checks INV-ACK for one key. Its read on every peer is added to the history.
func (k *checker) checkNoLostWrite(key int) {
	k.world.t.Helper()
	possible := k.clients.history.possible(key)
	for i, p := range k.world.members() {
		o := &operation{kind: opGet, key: key, client: 1000 + i}
		k.clients.history.begin(o)
		seen, err := k.clients.perform(p, o, api.PinOptions{})
		if err != nil {
			k.world.fail("INV-LEADER", "the healed cluster does not answer: %v", err)
			return
		}
		k.clients.history.end(o, seen)
		if !possible[seen] {
			k.world.fail("INV-ACK", "pin %d is %q on %s; the acknowledged writes allow only %v", key, seen, p.Name, possible)
		}
	}
}

// watchApplied checks INV-APPLIED: the applied index of a running process never decreases.
func (k *checker) watchApplied() {
	seen := map[*process]uint64{}
	for {
		for _, p := range k.world.Peers() {
			proc := p.proc.Load()
			if proc == nil || !proc.ready() {
				continue
			}
			applied := proc.daemon.Log().Stats().AppliedIndex
			if proc.crashed() {
				continue
			}
			if applied < seen[proc] {
				k.world.fail("INV-APPLIED", "the state of %s went from index %d back to %d", p.Name, seen[proc], applied)
			}
			seen[proc] = applied
		}
		select {
		case <-k.stop:
			return
		case <-time.After(250 * time.Millisecond):
		}
	}
}
