package index

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// listOrphans returns the coded layouts that have outlasted their pins, each with its first stripe. The leader keeps
// them while a pending pin may have to decode them (INV-LINKED). owned has the layouts of the pins.
func (x *Index) listOrphans(owned map[string]bool) (map[string]api.Stripe, error) {
	orphans := map[string]api.Stripe{}
	for layout, err := range x.deps.Pinset.ShardLayouts() {
		if err != nil {
			return nil, err
		}
		if owned[layout] {
			continue
		}
		stripe, err := x.firstStripe(layout)
		leased := false
		if err == nil && stripe != nil {
			leased, err = x.deps.Leased(layout)
		}
		if err != nil {
			return nil, err
		}
		if stripe != nil && !leased {
			orphans[layout] = *stripe
		}
	}
	return orphans, nil
}

// firstStripe returns nil unless a layout has coded shards.
func (x *Index) firstStripe(layout string) (*api.Stripe, error) {
	for shard, err := range x.deps.Pinset.Shards(layout) {
		return shard.Stripe, err
	}
	return nil, nil
}

// keepOrphans removes the orphans from unwanted, and returns those that this peer has yet to load. The former
// holders of the root keep their index. They may be lost, so the holders of the first stripe build one too, but
// only in the second round, by which most orphans are gone.
func (x *Index) keepOrphans(owned map[string]bool, unwanted map[string]layoutState) (incomplete []api.Sharding, _ error) {
	orphans, err := x.listOrphans(owned)
	if err != nil {
		return nil, err
	}
	isHeldHere := func(id api.Cid) bool {
		shard, exists, _ := x.deps.Pinset.Get(id.Cid) // the other holders make up for an error
		return exists && shard.AllocatedTo(x.deps.Self)
	}
	earlier := x.orphans
	x.orphans = map[string]bool{}
	for layout, first := range orphans {
		state, known := unwanted[layout]
		switch {
		case state.complete || !known && !slices.ContainsFunc(first.Shards, isHeldHere):
		case earlier[layout]:
			incomplete = append(incomplete, api.Sharding{Layout: layout})
		default:
			x.notify()
		}
		x.orphans[layout] = true
		delete(unwanted, layout)
	}
	return incomplete, nil
}
