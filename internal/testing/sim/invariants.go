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

// settleLimit is how long a healed cluster may take to have everything right.
const settleLimit = 30 * time.Minute

// referee says whether the peers of a world keep what they promise.
type referee struct {
	world    *world
	clients  *clients
	stop     chan struct{} // ends watchApplied
	watching sync.WaitGroup
}

// Settle heals everything, starts all peers, and waits until the cluster has
// done what it must. It says which invariant does not come true.
func (j *referee) Settle() {
	j.world.t.Helper()
	j.world.Heal()
	j.world.Start()
	j.AwaitSettled()
}

// AwaitSettled waits until the peers that run agree and hold what they must.
func (j *referee) AwaitSettled() {
	j.world.t.Helper()
	deadline := time.Now().Add(settleLimit)
	recovered := false
	for {
		problem := j.unsettled()
		if problem == nil {
			return
		}
		left := time.Until(deadline)
		if left < 0 {
			j.world.t.Errorf("seed %d: not settled after %s: %v", j.world.options.Seed, settleLimit, problem)
			j.world.t.Logf("%s\n%s", j.world.picture(), &j.world.log)
			if os.Getenv("SIM_STACKS") != "" {
				stacks := make([]byte, 4<<20)
				j.world.t.Logf("%s", stacks[:runtime.Stack(stacks, true)])
			}
			return
		}
		if left < settleLimit/2 && !recovered {
			// What failed often waits for hours by now; an operator would not.
			recovered = true
			j.recoverAll()
			// Nor would one leave a peer drained that the others cannot do without.
			for _, p := range j.world.members() {
				_ = j.world.askDrain(api.DrainRequest{Peer: p.ID, Cancel: true}, nil)
			}
		}
		time.Sleep(500 * time.Millisecond)
	}
}

func (j *referee) recoverAll() {
	for _, p := range j.world.members() {
		_ = j.world.Use(p, requestLimit, func(ctx context.Context, via *cluster.Cluster) error {
			for _, err := range via.RecoverAll(ctx, true) {
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// violation is an invariant that does not hold now.
type violation struct{ invariant, text string }

func (v violation) Error() string { return v.invariant + ": " + v.text }

func violated(invariant, format string, args ...any) error {
	return violation{invariant, fmt.Sprintf(format, args...)}
}

// unsettled returns what is not as it must become, or nil.
func (j *referee) unsettled() error {
	members := j.world.members()
	if err := j.agree(members); err != nil {
		return err
	}
	pins, err := j.clients.pins(members[0])
	if err != nil {
		return err
	}
	for _, pin := range pins {
		if err := replicated(pin, members); err != nil {
			return err
		}
	}
	for _, p := range members {
		if err := p.holds(pins); err != nil {
			return err
		}
	}
	return j.told(members, pins)
}

// agree is INV-HASH: all members have the same state.
func (j *referee) agree(members []*Peer) error {
	var first string
	for i, p := range members {
		err := j.world.Use(p, requestLimit, func(ctx context.Context, via *cluster.Cluster) error { return via.Barrier(ctx) })
		if err != nil {
			return violated("INV-LEADER", "%s gets no answer from a leader: %v", p.Name, err)
		}
		hash, index, err := p.now.Load().daemon.Pinset().Hash()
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

// replicated is INV-REPLICAS: a pin has at least its minimum of replicas on
// members that live, and no replica anywhere else.
func replicated(pin api.Pin, members []*Peer) error {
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
		return violated("INV-REPLICAS", "pin %s has %d live replicas, it wants %d at least", pin.Cid, live, want)
	}
	if live < len(pin.Allocations) {
		return violated("INV-REPLICAS", "pin %s is allocated to a peer that is dead or no member", pin.Cid)
	}
	return nil
}

// holds is INV-PINNED: a peer's node has pinned what is allocated to it, whole,
// and nothing else.
func (p *Peer) holds(pins []api.Pin) error {
	var want []cid.Cid
	for _, pin := range pins {
		if pin.AllocatedTo(p.ID) {
			want = append(want, pin.Cid.Cid)
		}
	}
	have := p.Disk.Pins()
	for _, c := range want {
		if !slices.Contains(have, c) {
			return violated("INV-PINNED", "%s has not pinned %s", p.Name, c)
		}
		if !p.Disk.Has(c) {
			return violated("INV-BYTES", "%s has pinned %s and not its block, or other bytes", p.Name, c)
		}
	}
	for _, c := range have {
		if !slices.Contains(want, c) {
			return violated("INV-PINNED", "%s has pinned %s, which is not asked of it", p.Name, c)
		}
	}
	return nil
}

// told is INV-STATUS: every peer tells of every pin that its holders have
// pinned it, and that the others do not hold it.
func (j *referee) told(members []*Peer, pins []api.Pin) error {
	for _, p := range members {
		for _, pin := range pins {
			var info api.GlobalPinInfo
			err := j.world.Use(p, requestLimit, func(ctx context.Context, via *cluster.Cluster) (err error) {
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
					return violated("INV-STATUS", "%s says that %s is %s on %s (%s), it should be %s", p.Name, pin.Cid, got.Status, other.Name, got.Error, want)
				}
			}
		}
	}
	return nil
}

// Check looks at what must hold in the end of every scenario, in a cluster
// that has settled.
func (j *referee) Check() {
	j.world.t.Helper()
	for _, key := range j.clients.history.keys() {
		j.checkKept(key)
	}
	j.world.net.mu.Lock()
	defer j.world.net.mu.Unlock()
	for _, r := range j.world.net.rivals {
		j.world.fail("INV-TERM", "%s and %s both led in term %d", r.first, r.second, r.term)
	}
}

// checkKept is INV-ACK: no acknowledged write is lost. It also lets every peer
// read the key once more, for the history.
func (j *referee) checkKept(key int) {
	j.world.t.Helper()
	possible := j.clients.history.possible(key)
	for i, p := range j.world.members() {
		o := &operation{kind: opGet, key: key, client: 1000 + i}
		j.clients.history.begin(o)
		seen, err := j.clients.perform(p, o, api.PinOptions{})
		if err != nil {
			j.world.fail("INV-LEADER", "the healed cluster does not answer: %v", err)
			return
		}
		j.clients.history.end(o, seen)
		if !possible[seen] {
			j.world.fail("INV-ACK", "pin %d is %q on %s; after what was acknowledged it can only be %v", key, seen, p.Name, possible)
		}
	}
}

// watchApplied is INV-APPLIED: while a process lives, the index that its state
// contains never goes back.
func (j *referee) watchApplied() {
	seen := map[*incarnation]uint64{}
	for {
		for _, p := range j.world.Peers() {
			inc := p.now.Load()
			if inc == nil || !inc.ready() {
				continue
			}
			applied := inc.daemon.Log().Stats().AppliedIndex
			if inc.crashed() {
				continue
			}
			if applied < seen[inc] {
				j.world.fail("INV-APPLIED", "the state of %s went from index %d back to %d", p.Name, seen[inc], applied)
			}
			seen[inc] = applied
		}
		select {
		case <-j.stop:
			return
		case <-time.After(250 * time.Millisecond):
		}
	}
}
