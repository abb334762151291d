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
		essential, excused := 0, r.excusedPins(r.statusOfPin)
		for zone, loss := range said {
			if !loss.WritesContinue {
				essential++
			}
			if pins := *loss.UnreadablePins; pins > excused[zone] || loss.Expendable != (loss.WritesContinue && pins == 0) {
				return r.failure(Exposed, claimID{}, "%d pins depend on %s, and at most %d need to with the peers %v: %s",
					pins, zone, excused[zone], r.zoneSizes(), must(json.Marshal(loss)))
			}
		}
		// One voter in each of three zones survives any. Of two zones, only one can have a majority.
		if essential > max(3-len(said), 0) {
			return r.failure(Exposed, claimID{}, "writes depend on %d zones with the peers %v: %s", essential, r.zoneSizes(), must(json.Marshal(said)))
		}
		if r.exists(func(id claimID, _ claim) bool { return !r.confinedPins()[id.pin()] }) {
			r.result.Reached[checkPrefix+"best layout"]++
		}
		return nil
	})
	return said
}

// pinID identifies a pin of the cluster: that of an item, or of a peer's MFS tree.
type pinID struct{ item, tree string }

func (id claimID) pin() pinID {
	if id.is(byFiles) {
		return pinID{tree: id.key}
	}
	return pinID{item: id.item}
}

// confinedPins returns the pins that may have no placement which survives every zone.
func (r *run) confinedPins() map[pinID]bool {
	confined := map[pinID]bool{}
	for id, c := range r.claims {
		forms := r.formsOf(func(other claimID, _ claim) bool { return other.pin() == id.pin() })
		changes := len(forms.names()) > 1 || c.needs > defaultCopies // to a code that no claim names; see mayHaveForm
		if c.mayLackBlocks() || c.survives == 0 || forms.codes() != 0 && (changes || !r.codeFitsZones(api.Erasure(forms.names()[0]))) {
			confined[id.pin()] = true
		}
	}
	return confined
}

// excusedPins returns how many pins may depend on each zone. Health does not name them, so a confined pin counts
// only where its status allows. Elsewhere it would hide another pin.
func (r *run) excusedPins(statusOf func(pinID) api.GlobalPinInfo) map[string]uint64 {
	excused := map[string]uint64{}
	for pin := range r.confinedPins() {
		info := statusOf(pin)
		for zone := range r.zoneSizes() {
			if r.mayDependOn(zone, info) {
				excused[zone]++
			}
		}
	}
	return excused
}

// statusOfPin returns an empty status for a tree, whose CID the model does not know.
func (r *run) statusOfPin(pin pinID) api.GlobalPinInfo {
	if pin.item == "" {
		return api.GlobalPinInfo{}
	}
	return ask(r, func(ctx context.Context) (api.GlobalPinInfo, error) {
		return r.admin(api.AllNamespaces).Status(ctx, r.pool[pin.item].cid(), false)
	})
}

// mayDependOn reports whether a zone may have the only complete copies of a pin. A status does not say where shards are.
func (r *run) mayDependOn(zone string, info api.GlobalPinInfo) bool {
	if info.Sharding != nil || len(info.Allocations) == 0 {
		return true
	}
	zones := map[string]bool{}
	for _, p := range r.live {
		if holder := info.PeerMap[p.ID.String()]; holder.Status == api.StatusPinned && holder.UnprovenSince == nil {
			zones[r.Zone(p.Number)] = true
		}
	}
	return len(zones) == 1 && zones[zone]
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
