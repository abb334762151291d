package backup

import (
	"errors"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/state"
)

// shardType returns the type of a shard's line.
func shardType(shard *api.Pin) api.PinType {
	if shard.Stripe != nil {
		return pinlist.TypeCodedShard
	}
	return pinlist.TypeShard
}

// checkSharding validates the pin of an entry if it is sharded or a shard. A listing has shards too, with
// the type that they have in the pinset.
func checkSharding(e *entry, pin *api.Pin) error {
	switch {
	case pin.Sharding == nil && pin.Stripe == nil && !pin.IsShard() && pin.Type != pinlist.TypeShard:
		return nil
	case pin.IsShard() != (pin.Type == shardType(pin) || pin.Type == api.TypeShard):
		return errors.New(`a shard needs the type "shard" and the field "shard_of", or the type "coded-shard" and also "stripe"`)
	case pin.IsShard() && (e.tenant.Namespace != "" || e.tenant.Claims != nil || pin.InShards()):
		return errors.New(`a shard cannot have "namespace", "claims", "shard" or "erasure"`)
	case pin.Sharding != nil && pin.Sharding.ShardSize < api.MinShardSize:
		return fmt.Errorf(`the "shard_size" in "sharding" must be at least %d`, api.MinShardSize)
	}
	return state.ValidateSharding(*pin)
}

// deliverShard passes a shard to Rules.Shard. It leaves out a change that would put all shards on every peer,
// and any change of a shard of a stripe, which has one holder of its own.
func (r *reader) deliverShard(e *entry, shard api.Pin) error {
	if err := r.checkMemory(e); err != nil || r.rules.Shard == nil {
		return err
	}
	shard.Type = api.TypeShard
	if changed := shard; r.rules.Change != nil && shard.Stripe == nil {
		if r.rules.Change(&changed); !changed.IsEverywhere() && changed.Validate() == nil {
			shard = changed
		}
	}
	return r.rules.Shard(Entry{Pin: shard, Line: e.line, Text: e.text})
}
