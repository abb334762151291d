package model

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A run keeps between minPeers and maxPeers running, or as many as it began with.
const minPeers, maxPeers = 3, 7

// Grace is the repair.below_max_grace that a driver must set.
const Grace = 15 * time.Second

// peerKinds are the operator's steps on peers. None of them may cost a copy.
func peerKinds() []kind {
	isLive := func(r *run, s Step) bool { _, live := r.peer(s.Peer); return live }
	return []kind{
		{name: "gc", weight: 5, routes: []string{"POST /ipfs/gc"}, draw: clusterWide, perform: (*run).gc},
		{name: "join", feature: moves, weight: 2, draw: clusterWide, perform: (*run).join,
			possible: func(r *run, _ Step) bool { return len(r.live) < maxPeers }},
		{name: "drain", feature: moves, weight: 3, routes: []string{"POST /peers/{peer}/drain"}, draw: clusterWide, perform: (*run).drain,
			possible: func(r *run, s Step) bool { return isLive(r, s) && len(r.draining) == 0 && len(r.live) > minPeers }},
		{name: "cancel drain", feature: moves, weight: 1, routes: []string{"DELETE /peers/{peer}/drain"}, draw: clusterWide, possible: isDraining,
			perform: func(r *run, s Step) { r.cancelDrain(); r.result.Reached[stepPrefix+s.Kind]++ }},
		{name: "leave", feature: moves, weight: 4, routes: []string{"DELETE /peers/{peer}"}, draw: clusterWide, possible: isDraining,
			perform: func(r *run, _ Step) { r.leave() }},
		{name: "retire disk", feature: moves, weight: 2, routes: []string{"POST /disks/retire", "POST /disks/use"}, draw: clusterWide, perform: (*run).retireDisk,
			possible: func(r *run, s Step) bool { return isLive(r, s) && r.Disks > 1 && r.lostDisks[s.Peer] == 0 }},
		{name: "rebalance", feature: moves, weight: 1, routes: []string{"POST /rebalance", "POST /policy"}, draw: clusterWide, perform: (*run).rebalance},
		{name: "maintenance", feature: moves, weight: 1, routes: []string{"POST /maintenance", "DELETE /maintenance"}, draw: clusterWide,
			possible: isLive, perform: (*run).maintain},
		{name: "lead", feature: moves, weight: 1, routes: []string{"POST /peers/{peer}/lead"}, draw: clusterWide, possible: isLive, perform: (*run).lead},
		{name: "reboot", feature: faults, weight: 2, draw: clusterWide, perform: (*run).reboot,
			possible: func(r *run, s Step) bool { return isLive(r, s) && len(r.live) > 1 }},
	}
}

func isDraining(r *run, _ Step) bool { return len(r.draining) > 0 }

// try sends a request that changes no promise, and that the cluster may refuse or fail.
func (r *run) try(do func(context.Context) error) bool {
	err := attempt(do)
	if err != nil {
		r.notef("  %v", err)
		return false
	}
	r.result.Reached[stepPrefix+r.step.Kind]++
	return true
}

func (r *run) gc(Step) {
	clear(r.unpinned)
	r.try(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second) // it waits for a peer that is cut off
		defer cancel()
		return ignore(r.admin("").RepoGC(ctx, false))
	})
}

// disturb records that pins may be placed or moved without the choice of all peers.
func (r *run) disturb() {
	r.shaken = true
	r.update(everything, func(c *claim) { c.zoned = false })
}

func (r *run) join(Step) {
	r.heal()
	r.live = append(r.live, r.machines().Join())
	r.catchUp() // until every peer knows the new one
	r.disturb()
	r.result.Reached[stepPrefix+r.step.Kind]++
}

func (r *run) drain(s Step) {
	p, _ := r.peer(s.Peer)
	calm := !r.shaken && len(r.dead) == 0
	r.disturb()
	r.draining = []Peer{p}
	if r.write(func(ctx context.Context) error {
		return ignore(r.admin("").Drain(ctx, api.DrainRequest{Peer: p.ID, Begin: true}))
	}, func() {}) {
		return
	}
	if calm && !r.codeStopsDrain() {
		r.fail(Refused, claimID{}, "peer%d cannot be drained, although every pin's minimum is left", p.Number)
	}
	r.answers.quorum = len(r.dead) > 0 && !r.keepsQuorum(nil)
	r.cancelDrain()
}

func (r *run) cancelDrain() {
	_, _ = r.send(func(ctx context.Context) error { // it is refused if the drain never began
		return ignore(r.admin("").Drain(ctx, api.DrainRequest{Peer: r.draining[0].ID, Cancel: true}))
	})
	r.draining = nil
}

// codeStopsDrain reports whether a code needs all the live peers and waits for the operator, who can convert a pin of
// the default namespace, and remove a destroyed peer. A customer's code is otherwise narrowed.
func (r *run) codeStopsDrain() bool {
	return r.exists(func(id claimID, c claim) bool {
		return c.forms.width() >= len(r.live) && (id.namespace == api.DefaultNamespace || len(r.dead) > 0)
	})
}

// drainBreaksMinimum reports whether, after a loss, a drain leaves fewer peers than the minimum that a namespace has
// for an item, or is asking for. No upload of it can be acknowledged then.
func (r *run) drainBreaksMinimum(id claimID) bool {
	return len(r.draining) > 0 && r.exists(func(own claimID, c claim) bool {
		return pinsOf(id.namespace, id.item)(own, c) && max(c.needs, r.step.Min) >= len(r.live)
	})
}

// leave removes the draining peer once the cluster says that this is safe. It cancels a drain that cannot end.
func (r *run) leave() {
	r.heal()
	p, began, done := r.draining[0], time.Now(), false
	r.await(func() *Failure {
		drain := ask(r, func(ctx context.Context) (api.Drain, error) {
			return r.admin("").Drain(ctx, api.DrainRequest{Peer: p.ID})
		})
		mayStall := r.codeStopsDrain() || !r.allStored() || len(r.live) <= minPeers
		if done = drain.Done; done || mayStall && time.Since(began) > 20*time.Second {
			return nil
		}
		return r.failure(Unavailable, claimID{}, "the drain of peer%d does not end: %+v", p.Number, drain)
	})
	if !done || len(r.live) <= minPeers || !r.remove(p, false) {
		r.cancelDrain()
		return
	}
	r.draining, r.live = nil, slices.DeleteFunc(r.live, func(other Peer) bool { return other == p })
	clear(r.unpinned)
	r.update(everything, func(c *claim) {
		if c.spare = min(c.spare, len(r.live)-1); c.source == linked { // its blocks may be those of a pin that is gone, and were not moved
			if c.spare--; c.spare < 0 {
				c.source = nowhere
			}
		}
	})
	r.result.Reached[stepPrefix+"leave"]++
}

// remove ends a peer's membership, and reports whether the cluster has allowed that.
func (r *run) remove(p Peer, force bool) (removed bool) {
	r.machines().Remove(p, func() bool {
		others := slices.DeleteFunc(slices.Clone(r.live), func(other Peer) bool { return other == p })
		_, err := r.send(func(ctx context.Context) error {
			return absent(r.restAt(r.driver.Endpoint(oneOf(r.rng, others...)), Step{}).RemovePeer(ctx, api.RemoveRequest{Peer: p.ID, Force: force}))
		})
		removed = err == nil
		return removed
	})
	return removed
}

// retireDisk moves the blocks off a disk, and then takes it into use again.
func (r *run) retireDisk(s Step) {
	p, _ := r.peer(s.Peer)
	disks := ask(r, func(ctx context.Context) ([]api.PeerDisks, error) {
		return r.admin("").Disks(ctx, api.DiskRequest{Peer: p.ID})
	})
	if len(disks) == 0 || len(disks[0].Disks) == 0 {
		return
	}
	path := slices.MaxFunc(disks[0].Disks, func(a, b api.Disk) int { return int(a.PackBytes) - int(b.PackBytes) }).Path
	r.try(func(ctx context.Context) error {
		return ignore(r.admin("").Disks(ctx, api.DiskRequest{Peer: p.ID, Path: path, Retire: true}))
	})
	time.Sleep(time.Duration(r.rng.Int64N(int64(3 * time.Second))))
	r.heal()
	_, _ = r.send(func(ctx context.Context) error {
		return ignore(r.admin("").Disks(ctx, api.DiskRequest{Peer: p.ID, Path: path, Use: true}))
	})
}

func (r *run) rebalance(Step) {
	r.try(func(ctx context.Context) error {
		return ignore(r.admin("").Rebalance(ctx, api.RebalanceRequest{Begin: true}))
	})
	r.try(func(ctx context.Context) error {
		return ignore(r.admin("").Policy(ctx, api.PolicyRequest{Begin: true}))
	})
}

func (r *run) maintain(s Step) {
	p, _ := r.peer(s.Peer)
	r.disturb()
	r.try(func(ctx context.Context) error {
		return ignore(r.admin("").Maintain(ctx, api.MaintenanceRequest{Peer: p.ID, Begin: true, For: time.Minute}))
	})
	time.Sleep(time.Duration(r.rng.Int64N(int64(3 * time.Second))))
	_, _ = r.send(func(ctx context.Context) error {
		return ignore(r.admin("").Maintain(ctx, api.MaintenanceRequest{Peer: p.ID, End: true}))
	})
}

func (r *run) lead(s Step) {
	p, _ := r.peer(s.Peer)
	r.disturb()
	r.try(func(ctx context.Context) error { return r.admin("").TransferLeadership(ctx, p.ID) })
}

// reboot stops a peer cleanly, and checks near the end of the grace that repair leaves its pins alone (INV-CALM). In
// half of the cases the peer stays away during the next steps.
func (r *run) reboot(s Step) {
	r.heal()
	time.Sleep(r.healed.Add(5 * time.Second).Sub(r.now())) // until the peers see each other as up
	p, _ := r.peer(s.Peer)
	via := r.live[slices.IndexFunc(r.live, func(other Peer) bool { return other != p })]
	end := time.Now().Add(Grace)
	r.disturb()
	r.faulty = true
	r.machines().Stop(p)
	if !r.lostPeer && !slices.Contains(r.draining, p) {
		time.Sleep(3 * time.Second) // the next leader is elected, and not even a crash is repaired yet
		leader, before := r.lostRepairs(via, end)
		time.Sleep(time.Until(end) - 2*time.Second)
		if still, after := r.lostRepairs(via, end); still == leader && after > before {
			r.fail(Unavailable, claimID{}, "repair has moved %d pins within the grace after the clean shutdown of peer%d", after-before, p.Number)
		}
	}
	if r.rng.IntN(2) == 0 {
		r.heal()
	}
}

// lostRepairs returns the leader and the number of pins that it has moved off lost peers, or zeros if it does not answer in time.
func (r *run) lostRepairs(via Peer, deadline time.Time) (leader peer.ID, moved uint64) {
	r.try(func(ctx context.Context) error {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		status, err := r.restAt(r.driver.Endpoint(via), Step{}).Repair(ctx)
		for _, source := range status.Sources {
			if source.Reason == api.RepairLost {
				leader, moved = status.Leader, source.PinsMoved
			}
		}
		return err
	})
	return leader, moved
}
