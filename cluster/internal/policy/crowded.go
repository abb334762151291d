package policy

import (
	"fmt"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/sharding"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
)

// crowdedPins are the coded pins of one scan that would not survive the loss of a failure domain.
type crowdedPins struct {
	roots map[api.Cid]bool
	first api.Cid
	where sharding.Crowding // of the first
}

// noteCrowded examines the stripes whose first shard is in a page of the pinset.
func (e *Enforcer) noteCrowded(page []api.Pin, found *crowdedPins) {
	domains := sync.OnceValue(func() sharding.Domains {
		candidates, _ := e.Pins.Look(nil)
		return sharding.NewDomains(e.State, candidates, e.Defaults.SpreadBy)
	})
	for _, shard := range page {
		if !layout.Of(shard).FirstOfStripe() {
			continue
		}
		where, crowded := domains().OfStripe(shard)
		if !crowded {
			continue
		}
		if root := owner.Of(e.State, shard); root.Cid != shard.Cid {
			if found.roots == nil {
				*found = crowdedPins{roots: map[api.Cid]bool{}, first: root.Cid, where: where}
			}
			found.roots[root.Cid] = true
		}
	}
}

func (p crowdedPins) conditions() []api.Condition {
	if len(p.roots) == 0 {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertPlacement, Subject: "stripes", Count: uint64(len(p.roots)), Cids: api.NewCidList(p.first),
		Detail: fmt.Sprintf("erasure-coded pins that do not survive the loss of one failure domain: %d. First: %s, with %d shards of a stripe in %s %q",
			len(p.roots), p.first, p.where.Shards, p.where.Tag, p.where.Value),
		Remedy: "Add or start peers in other failure domains; the shards then move automatically. " +
			"Or give these pins more parity or whole copies with 'cluster-ctl pin convert'."})
}
