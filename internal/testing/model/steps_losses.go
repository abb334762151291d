package model

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// lossKinds are the permanent losses. With Force, one may exceed what was promised, which ends those promises.
func lossKinds() []kind {
	draw := func(g generator, s *Step) {
		if holders := g.holders(s.Item); len(holders) > 0 && g.chance(70) {
			s.Peer = oneOf(g.rng, holders...).Number
		}
		clusterWide(g, s)
		s.Force = g.has(disasters) && g.chance(50)
	}
	onItem := func(_ generator, s *Step) { s.Namespace, s.By = "", operator }
	isHeld := func(r *run, s Step) bool {
		return r.exists(func(id claimID, c claim) bool { return id.item == s.Item && c.stored() })
	}
	bearable := func(r *run, s Step) bool {
		_, live := r.peer(s.Peer)
		return live && r.exists(isStored) && (s.Force || r.survives(1, false))
	}
	return []kind{
		{name: "destroy peer", feature: losses, weight: 5, draw: draw, perform: (*run).destroyPeer,
			possible: func(r *run, s Step) bool { return bearable(r, s) && len(r.live) > minPeers }},
		{name: "destroy zone", feature: losses, weight: 3, draw: clusterWide, perform: (*run).destroyZone,
			possible: func(r *run, s Step) bool {
				return r.Zones > 0 && len(r.zone(s.Peer)) > 0 && len(r.live)-len(r.zone(s.Peer)) >= minPeers
			}},
		{name: "lose disk", feature: losses, weight: 2, draw: draw, perform: (*run).loseDisk,
			possible: func(r *run, s Step) bool { return bearable(r, s) && r.lostDisks[s.Peer] < r.Disks-1 }},
		{name: "rot", feature: losses, weight: 3, draw: draw, possible: bearable, perform: (*run).rot},
		{name: "destroy holders", feature: disasters, weight: 5, draw: onItem, perform: (*run).destroyHolders,
			possible: func(r *run, s Step) bool { return isHeld(r, s) && len(r.live)-len(r.holders(s.Item)) >= minPeers }},
		{name: "rot holders", feature: disasters, weight: 8, draw: onItem, possible: isHeld, perform: (*run).rotHolders},
		{name: "replace peer", feature: losses, weight: 4, draw: clusterWide, perform: (*run).replacePeer,
			possible: func(r *run, _ Step) bool { return len(r.dead) > 0 }},
	}
}

// holders returns the live peers to which an item is allocated, if the cluster answers at once.
func (r *run) holders(item string) []Peer {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	pin, _ := r.admin(api.AllNamespaces).Allocation(ctx, r.pool[item].cid())
	return slices.DeleteFunc(slices.Clone(r.live), func(p Peer) bool { return !slices.Contains(pin.Allocations, p.ID) })
}

// promotionTime is how long the leader may take to give a vote to a peer that has joined or returned.
const promotionTime = 15 * time.Second

func (r *run) members() []api.ID {
	return ask(r, func(ctx context.Context) ([]api.ID, error) { return collect(r.admin("").Peers(ctx)) })
}

// hasLearner reports whether one of the peers has no vote.
func (r *run) hasLearner(peers []Peer) bool {
	return slices.ContainsFunc(r.members(), func(member api.ID) bool {
		return member.Role == string(api.RoleLearner) && slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == member.ID })
	})
}

// keepsQuorum reports whether most voters are left without the victims.
func (r *run) keepsQuorum(victims []Peer) bool {
	voters, left := 0, 0
	for _, member := range r.members() {
		isMember := func(p Peer) bool { return p.ID == member.ID }
		if member.Role != string(api.RoleLearner) {
			if voters++; !slices.ContainsFunc(r.live, isMember) {
				return false // the leader may be replacing it
			}
			// A draining peer gives up its vote, and a sick one may lose it at any moment.
			if member.Sick == nil && !slices.ContainsFunc(slices.Concat(victims, r.draining), isMember) {
				left++
			}
		}
	}
	return left > voters/2
}

// destroyMinority takes peers for good, unless that would cost the quorum.
func (r *run) destroyMinority(victims []Peer) {
	// Roles change by themselves while peers are down, join or leave.
	if r.shaken || len(r.dead) > 0 {
		r.awaitLeader()
	}
	if len(victims) > 1 && r.hasLearner(victims) { // if it got a vote just now, two of four voters could be lost
		time.Sleep(promotionTime)
	}
	if r.keepsQuorum(victims) {
		r.destroy(victims, false)
	}
}

// destroy takes peers for good. With zone, they are all the peers of one.
func (r *run) destroy(victims []Peer, zone bool) {
	isVictim := func(p Peer) bool { return slices.Contains(victims, p) }
	if slices.ContainsFunc(r.draining, isVictim) {
		r.draining = nil
	}
	for _, p := range victims {
		r.loseNewTree(p)
		r.machines().Destroy(p)
	}
	r.live, r.dead = slices.DeleteFunc(r.live, isVictim), append(r.dead, victims...)
	r.lostPeer = true
	r.lose(len(victims), zone)
	r.disturb()
	r.faulty = true // the cluster may have no leader for a while
	r.result.Reached[stepPrefix+r.step.Kind]++
}

func (r *run) destroyPeer(s Step) {
	p, _ := r.peer(s.Peer)
	r.destroyMinority([]Peer{p})
}

// destroyZone takes a zone if health calls it expendable, or the model knows that the content survives. The quorum
// is no reason to spare one of three zones.
func (r *run) destroyZone(s Step) {
	r.settle()
	victims := r.zone(s.Peer)
	if len(victims) == 0 || len(r.live)-len(victims) < minPeers {
		return
	}
	survives := r.survives(len(victims), !r.warnsOfZones())
	time.Sleep(promotionTime) // a vote that moved just after the answer could cost the quorum for good
	said := r.awaitBestLayout()[r.Zone(s.Peer)]
	if said.Expendable {
		r.update(isStored, func(c *claim) { c.zoned = true })
	}
	if said.Expendable || said.WritesContinue && survives {
		r.destroy(victims, true)
		r.checkWithoutZone(said, r.live)
		r.removeCanaries()
	}
}

// destroyHolders takes all the peers to which an item is allocated.
func (r *run) destroyHolders(s Step) {
	if victims := r.holders(s.Item); len(victims) > 0 && len(r.live)-len(victims) >= minPeers {
		r.destroyMinority(victims)
	}
}

func (r *run) loseDisk(s Step) {
	p, _ := r.peer(s.Peer)
	r.machines().LoseDisk(p, r.lostDisks[s.Peer])
	r.lostDisks[s.Peer]++
	r.unnoticed = true
	r.lose(1, false)
	r.disturb()
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) rot(s Step) {
	p, _ := r.peer(s.Peer)
	if rotten := r.machines().Rot(p, s.Seed); len(rotten) > 0 {
		r.rotten[p], r.unnoticed = append(r.rotten[p], rotten...), true
		r.lose(1, false)
		r.result.Reached[stepPrefix+s.Kind]++
	}
}

// rotHolders is rot on all the peers to which an item is allocated.
func (r *run) rotHolders(s Step) {
	for _, p := range r.holders(s.Item) {
		s.Peer = p.Number
		r.rot(s)
	}
}

// replacePeer does what the manual says about peers that are gone for good.
func (r *run) replacePeer(s Step) {
	r.heal()
	lost := len(r.dead)
	r.dead = slices.DeleteFunc(r.dead, func(p Peer) bool { return r.remove(p, false) || r.remove(p, true) })
	for range min(lost, max(maxPeers, r.Peers)-len(r.live)) {
		r.join(s)
	}
}
