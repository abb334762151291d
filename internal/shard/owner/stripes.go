package owner

import (
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Stripes lists the stripes to which shards belong, each once.
func Stripes(shards iter.Seq2[api.Pin, error]) (stripes []api.Stripe, _ error) {
	seen := map[api.Cid]bool{}
	for shard, err := range shards {
		if err != nil {
			return nil, err
		}
		if s := shard.Stripe; s != nil && !seen[s.Shards[0]] {
			stripes, seen[s.Shards[0]] = append(stripes, *s), true
		}
	}
	return stripes, nil
}

// NeedsBuilder reports whether shards of a layout are still to be written, or its parity to be test-decoded.
func NeedsBuilder(layout *api.Sharding) bool {
	return layout != nil && (layout.Shards == 0 || layout.State == api.ShardsSplitting && layout.Erasure != "" && !layout.Verified)
}
