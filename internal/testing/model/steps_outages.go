package model

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// outageKinds are temporary faults that strike a settled cluster alone, so that more is promised than under the
// faults that run beside a step.
func outageKinds() []kind {
	return []kind{
		{name: "zone outage", feature: faults, weight: 2, perform: (*run).zoneOutage,
			possible: func(r *run, _ Step) bool { return len(r.zoneSizes()) > 1 },
			draw: func(g generator, s *Step) {
				clusterWide(g, s)
				s.For = oneOf(g.rng, 3*time.Second, 15*time.Second, 50*time.Second) // the last costs copies and votes
			}},
		{name: "sick peer", feature: faults, weight: 1, perform: (*run).sickPeer,
			possible: func(r *run, _ Step) bool { return len(r.dead) == 0 },
			draw: func(g generator, s *Step) {
				clusterWide(g, s)
				s.Name, s.Force = oneOf(g.rng, "disk", "disk", "links"), g.chance(50) // Force strikes the leader
			}},
	}
}

func (r *run) zoneOutage(s Step) {
	r.settle()
	if p, live := r.peer(s.Peer); live && len(r.zoneSizes()) > 1 {
		r.cutZone(p, s.For)
		r.result.Reached[stepPrefix+s.Kind]++
	}
}

// sickTime outlasts the detection of a dead peer and the grace, after which repair would have replaced it.
const sickTime = Grace + 15*time.Second

// sickPeer freezes a peer's disks or makes it lose packets. Writes through the others must go on, and it must stay
// a holder (INV-SICK).
func (r *run) sickPeer(s Step) {
	r.settle()
	leader := r.awaitSoundPeers()
	victim := leader
	if p, live := r.peer(s.Peer); live && !s.Force {
		victim = p
	}
	held, others := r.addCanaryOn(victim), r.liveExcept(victim)
	end := time.Now().Add(sickTime)
	r.notef("  peer%d gets sick", victim.Number)
	r.faulty = true
	if r.disturb(); s.Name == "disk" {
		r.machines().FreezeDisks(victim)
		if victim.Number != leader.Number {
			r.offerLeadership(leader, victim)
		}
	} else {
		r.machines().LosePackets(victim)
	}
	if err := r.awaitWrites(oneOf(r.rng, others...)); err != nil {
		r.fail(Unavailable, claimID{}, "the %s of peer%d stops the writes of the others: %v", s.Name, victim.Number, err)
	}
	time.Sleep(time.Until(end))
	for _, via := range others {
		if _, err := r.addCanary(via, api.PinOptions{}); err != nil {
			r.fail(Unavailable, claimID{}, "the %s of peer%d still fails an add through peer%d: %v", s.Name, victim.Number, via.Number, err)
		}
	}
	pin := ask(r, func(ctx context.Context) (api.Pin, error) {
		return r.restAt(r.driver.Endpoint(others[0]), Step{Namespace: canaryNamespace}).Allocation(ctx, held)
	})
	if !slices.Contains(pin.Allocations, victim.ID) {
		r.fail(Unrepaired, claimID{}, "peer%d has lost a copy because of its %s", victim.Number, s.Name)
	}
	r.heal()
	r.removeCanaries()
	r.result.Reached[stepPrefix+s.Kind]++
}

// offerLeadership repeats a transfer to a frozen follower before it is found sick. That may fail, but must leave
// the leader able to write.
func (r *run) offerLeadership(leader, frozen Peer) {
	admin := r.restAt(r.driver.Endpoint(leader), Step{})
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	// This write leaves the follower behind. The step checks the later ones.
	_, _ = r.addCanary(leader, api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1, UserAllocations: []peer.ID{leader.ID}})
	for range 3 {
		r.notef("  transfer to peer%d: %v", frozen.Number, admin.TransferLeadership(ctx, frozen.ID))
		time.Sleep(100 * time.Millisecond)
	}
}

// awaitSoundPeers waits until all members are up, none is sick and three vote. It returns the leader.
func (r *run) awaitSoundPeers() (leader Peer) {
	r.await(func() *Failure {
		voters, leads := 0, -1
		for _, m := range r.members() {
			if m.State != api.PeerUp || m.Sick != nil {
				return r.failure(Unavailable, claimID{}, "%s is %s; sick: %+v", m.ID, m.State, m.Sick)
			}
			if m.Role != string(api.RoleLearner) {
				voters++
			}
			if m.Role == "leader" {
				leads = slices.IndexFunc(r.live, func(p Peer) bool { return p.ID == m.ID })
			}
		}
		if voters < minPeers || leads < 0 {
			return r.failure(Unavailable, claimID{}, "there is no leader, or too few voters: %d", voters)
		}
		leader = r.live[leads]
		return nil
	})
	return leader
}

// addCanaryOn adds a file with one of its two copies on a peer. The other is in another zone if there is one, so
// that neither has a reason to move.
func (r *run) addCanaryOn(p Peer) (root api.Cid) {
	other := append(r.liveExcept(r.zone(p.Number)...), r.liveExcept(p)...)[0]
	r.await(func() *Failure {
		added, err := r.addCanary(other, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, UserAllocations: []peer.ID{p.ID, other.ID}})
		if root = added.Cid; err != nil || !slices.Contains(added.Allocations, p.ID) || !slices.Contains(added.Allocations, other.ID) {
			return r.failure(Unavailable, claimID{}, "an add to peer%d and peer%d goes to %v: %v", p.Number, other.Number, added.Allocations, err)
		}
		return nil
	})
	return root
}
