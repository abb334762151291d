package model

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// countTime is how long health may take to include a write in what it says about zones.
const countTime = 5 * time.Second

// zoneLosses returns what health says about the loss of each zone with live peers. It waits for the count of pins.
func (r *run) zoneLosses() map[string]api.ZoneLoss {
	said := map[string]api.ZoneLoss{}
	r.await(func() *Failure {
		verdict := ask(r, func(ctx context.Context) (api.Verdict, error) { return r.admin("").CheckHealth(ctx) })
		for zone := range r.zoneSizes() {
			i := slices.IndexFunc(verdict.Zones, func(z api.ZoneLoss) bool { return z.Zone == "zone="+zone })
			if i < 0 || verdict.Zones[i].UnreadablePins == nil {
				return r.failure(Unavailable, claimID{}, "health does not say what the loss of %s would do: %s", zone, must(json.Marshal(verdict)))
			}
			said[zone] = verdict.Zones[i]
		}
		return nil
	})
	return said
}

// awaitBestLayout waits until health says that a settled cluster depends on no more zones than its machines and
// its claims make it (INV-SPREAD). It needs live peers in two zones.
func (r *run) awaitBestLayout() (said map[string]api.ZoneLoss) {
	r.await(func() *Failure {
		said = r.zoneLosses()
		essential, spreads := 0, r.contentCanSpread()
		for zone, loss := range said {
			if !loss.WritesContinue {
				essential++
			}
			if spreads && (*loss.UnreadablePins > 0 || loss.Expendable != loss.WritesContinue) {
				return r.failure(Exposed, claimID{}, "pins depend on %s, and need not with the peers %v: %s", zone, r.zoneSizes(), must(json.Marshal(loss)))
			}
		}
		// One voter in each of three zones survives any. Of two zones, only one can have a majority.
		if essential > max(3-len(said), 0) {
			return r.failure(Exposed, claimID{}, "writes depend on %d zones with the peers %v: %s", essential, r.zoneSizes(), must(json.Marshal(said)))
		}
		if spreads && len(r.claims) > 0 {
			r.result.Reached[checkPrefix+"best layout"]++
		}
		return nil
	})
	return said
}

// contentCanSpread reports whether every pin that the cluster may have can be placed so that it survives any zone.
func (r *run) contentCanSpread() bool {
	return r.allStored() && !r.exists(func(id claimID, c claim) bool {
		forms := r.formsOf(func(other claimID, _ claim) bool { return other.item == id.item })
		if forms.codes() == 0 {
			return c.survives == 0
		}
		changes := len(forms.names()) > 1 || c.needs > defaultCopies // to a code that no claim names; see mayHaveForm
		return c.survives == 0 || changes || !r.codeFitsZones(api.Erasure(forms.names()[0]))
	})
}

// codeFitsZones reports whether a stripe can have a peer for each shard, and no more shards than its parity in a zone.
func (r *run) codeFitsZones(code api.Erasure) bool {
	places := 0
	for _, peers := range r.zoneSizes() {
		places += min(peers, code.Parity())
	}
	return places >= code.Width()
}

// checkZones is the part of an audit that concerns zones.
func (r *run) checkZones() {
	if len(r.zoneSizes()) < 2 {
		return
	}
	if r.awaitBestLayout(); r.rng.IntN(5) == 0 {
		r.cutZone(oneOf(r.rng, r.live...), 0)
		r.awaitBestLayout()
	}
}

// cutZone cuts off the zone of a peer in a settled cluster for at least the given time. Meanwhile it checks what
// health has said about that.
func (r *run) cutZone(p Peer, length time.Duration) {
	time.Sleep(countTime)
	r.catchUp() // the others may have no leader from now on
	said := r.zoneLosses()[r.Zone(p.Number)]
	end := time.Now().Add(length)
	r.faulty = true
	r.machines().IsolateZone(p)
	r.checkWithoutZone(said, r.liveExcept(r.zone(p.Number)...))
	time.Sleep(time.Until(end))
	r.heal()
	r.removeCanaries()
	r.disturb()
}

// checkWithoutZone takes health at its word once a zone is gone (INV-ZONE).
func (r *run) checkWithoutZone(said api.ZoneLoss, left []Peer) {
	r.notef("  without %s", must(json.Marshal(said)))
	if said.WritesContinue || said.Expendable {
		if err := r.awaitWrites(oneOf(r.rng, left...)); err != nil {
			r.fail(Overstated, claimID{}, "health said that writes continue without %s: %v", said.Zone, err)
		}
	}
	if *said.UnreadablePins == 0 || said.Expendable {
		for _, id := range r.ids(isStored) {
			if err := r.readThrough(oneOf(r.rng, left...), id); err != nil {
				r.fail(Overstated, id, "health said that no pin depends on %s, and %s cannot be read: %v", said.Zone, id, err)
			}
		}
	}
	if said.Expendable {
		r.result.Reached[checkPrefix+"expendable zone"]++
	}
}
