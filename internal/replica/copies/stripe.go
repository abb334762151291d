package copies

import (
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Stripe summarizes the shards of one stripe.
type Stripe struct {
	Erasure api.Erasure
	Shards  []Summary // by position; a shard that the pinset lacks has only its CID
}

// Count returns the number of shards that match.
func (s Stripe) Count(match func(Summary) bool) (n int) {
	for _, shard := range s.Shards {
		if match(shard) {
			n++
		}
	}
	return n
}

// Survives returns how many more peers can fail. It is negative if the missing shards cannot be rebuilt now.
func (s Stripe) Survives() int { return s.Count(Summary.HasCopy) - s.Erasure.Data() }

// OfStripes reads the shards of stripes with get, and summarizes them with one call of statusOf.
func OfStripes(stripes []api.Stripe, get func(cid.Cid) (api.Pin, bool, error), statusOf func([]api.Pin) []api.GlobalPinInfo) ([]Stripe, error) {
	var shards []api.Pin
	out := make([]Stripe, len(stripes))
	for i, stripe := range stripes {
		out[i].Erasure = stripe.Erasure
		for _, id := range stripe.Shards {
			shard, exists, err := get(id.Cid)
			if err != nil {
				return nil, err
			}
			if exists && shard.Stripe != nil {
				shards = append(shards, shard)
			} else {
				shard = api.Pin{Cid: id}
			}
			out[i].Shards = append(out[i].Shards, Summary{Pin: shard})
		}
	}
	infos := map[api.Cid]api.GlobalPinInfo{}
	for _, info := range statusOf(shards) {
		infos[info.Cid] = info
	}
	for _, stripe := range out {
		for i, shard := range stripe.Shards {
			stripe.Shards[i] = Of(shard.Pin, infos[shard.Pin.Cid])
		}
	}
	return out, nil
}
