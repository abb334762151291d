package repair

import (
	"fmt"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
)

// withoutDecodable returns the stuck pins except the coded shards whose stripes can be read, and the alert about those.
func (r *Repairer) withoutDecodable(stuck map[api.Cid]stuckPin) (map[api.Cid]stuckPin, []api.Condition) {
	if len(stuck) == 0 || r.State.ShardCount() == 0 {
		return stuck, nil
	}
	lost := r.lostHolders()
	usable := func(shard api.Pin) bool {
		_, is := stuck[shard.Cid]
		return !is && slices.ContainsFunc(shard.Allocations, func(id peer.ID) bool { return !slices.Contains(lost, id) })
	}
	others, decodable := maps.Clone(stuck), map[api.Cid]stuckPin{}
	for c, pin := range stuck {
		if !pin.root.Defined() {
			continue
		}
		shard, _, err := r.State.Get(c.Cid)
		if err == nil && layout.Of(shard).OfStripe(r.State, usable).Readable() {
			decodable[c] = pin
			delete(others, c)
		}
	}
	pins, _ := countStuck(decodable, r.Relocator.Wall())
	if pins.count == 0 {
		return others, nil
	}
	examples := api.NewCidList(pins.examples...)
	return others, alerts.Raise(api.Condition{Name: api.AlertReplicas, Subject: "stripes", Count: uint64(pins.count), Cids: examples,
		Detail: fmt.Sprintf("erasure-coded pins that can be read, but have a shard that its holder fails to rebuild: %d (%s%s)",
			pins.count, examples, relocate.AndMore(pins.count-len(pins.examples))),
		Remedy: "'cluster-ctl status CID' names the peer and its error. Free space on that peer, repair its disk, or add a peer."})
}
