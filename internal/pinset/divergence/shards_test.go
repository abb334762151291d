package divergence

import (
	"iter"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// shardedPin returns the commands for the lease, the shard and the pin of a layout.
func shardedPin(layout string) [][]byte {
	pin := func(text string) state.PinCommand {
		return state.PinCommand{At: time.Unix(1, 0), Pin: api.Pin{Cid: api.NewCid(blocks.NewBlock([]byte(text + layout)).Cid()),
			PinOptions: api.PinOptions{ReplicationFactorMin: api.Everywhere, ReplicationFactorMax: api.Everywhere}}}
	}
	root, shard := pin("root"), pin("shard")
	shard.Pin.ShardOf = layout
	root.Sharding = &state.ShardingChange{To: &api.Sharding{State: api.ShardsStored, Layout: layout, ShardSize: api.MinShardSize, Shards: 1}}
	lease := state.RecordCommand{RecordChange: state.RecordChange{Key: state.RecordKey{Kind: state.ShardLeaseKind, Name: layout}}}
	return [][]byte{lease.Encode(), shard.Encode(), root.Encode()}
}

func TestMissingPinIsSavedWithItsShards(t *testing.T) {
	for _, left := range [][][]byte{nil, shardedPin("LOST")[2:]} { // nothing, or only the root
		_, texts := replace(t, (*Rescue).BeforeRestore, logOf(t, append(shardedPin("KEPT"), shardedPin("LOST")...)...), logOf(t, append(shardedPin("KEPT"), left...)...))
		missing := texts[missingPrefix]
		if strings.Count(missing, "\n") != 2 || !strings.Contains(missing, `"layout":"LOST"`) || !strings.Contains(missing, `"shard_of":"LOST"`) {
			t.Errorf("want one pin and its shard, without the lease:\n%s", missing)
		}
	}
}

func (*fake) PinOfLayout(string) (api.Pin, bool, error) { return api.Pin{}, false, nil }

func (*fake) Shards(string) iter.Seq2[api.Pin, error] { return func(func(api.Pin, error) bool) {} }
