package siblings

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Pinset is this peer's copy of the pinset.
type Pinset interface {
	Get(cid.Cid) (api.Pin, bool, error)
}

// Of returns the other shards of the stripe, or nil if pin is in none. A shard that the pinset lacks, or that
// cannot be read, has no holders.
func Of(pinset Pinset, pin api.Pin) (others []api.Pin) {
	if pin.Stripe == nil {
		return nil
	}
	for _, id := range pin.Stripe.Shards {
		if id == pin.Cid {
			continue
		}
		other, _, err := pinset.Get(id.Cid)
		if err != nil || other.Stripe == nil {
			other = api.Pin{Cid: id}
		}
		others = append(others, other)
	}
	return others
}

// Holders returns the allocations of each shard that Of returns.
func Holders(pinset Pinset, pin api.Pin) (holders [][]peer.ID) {
	for _, other := range Of(pinset, pin) {
		holders = append(holders, other.Allocations)
	}
	return holders
}

// Fit reports whether there is a peer for each shard of pin's stripe, if it has one. The usable peers can take a
// shard, and the live ones can keep the shard that they have.
func Fit(pinset Pinset, pin api.Pin, usable, live []peer.ID) bool {
	if pin.Stripe == nil {
		return true
	}
	places, width := len(usable), len(pin.Stripe.Shards)
	if places >= width {
		return true
	}
	for _, holders := range append(Holders(pinset, pin), pin.Allocations) {
		if slices.ContainsFunc(holders, func(id peer.ID) bool { return slices.Contains(live, id) && !slices.Contains(usable, id) }) {
			places++
		}
	}
	return places >= width
}

// NoSpare gives the cause and the remedy if the stripe of pin, a shard of root, does not Fit.
func NoSpare(pin api.Pin, root api.Cid) string {
	return fmt.Sprintf("there is no spare peer for its shards of %s, whose erasure code %s needs %d peers. "+
		"Add a peer, start those that are down, or give the pin a narrower code or replicas with 'cluster-ctl pin convert'",
		root, pin.Stripe.Erasure, len(pin.Stripe.Shards))
}

// claimPatience is how long peers are kept for a tenant's unbuilt stripes, whose content may not exist.
const claimPatience = time.Hour

// NoSpareForUnbuilt is NoSpare for the first of roots whose remaining stripes need more than the usable peers, or "".
// Those stripes have no holders yet, so they depend on every peer.
func NoSpareForUnbuilt(roots iter.Seq2[api.Pin, error], usable int, now time.Time) (string, error) {
	for root, err := range roots {
		if err != nil {
			return "", err
		}
		if root.Claimed && root.Form() == string(api.ShardsBuilding) && now.Sub(root.LastRequested()) > claimPatience {
			continue
		}
		if target := root.Sharding.Target(); target != nil && target.Shards == 0 && target.Erasure.Width() > usable {
			return fmt.Sprintf("there is no spare peer for the shards of %s that are still being built, and its erasure code %s needs %d peers. "+
				"Add a peer, start those that are down, or give the pin a narrower code or replicas once it is complete", root.Cid, target.Erasure, target.Erasure.Width()), nil
		}
	}
	return "", nil
}
