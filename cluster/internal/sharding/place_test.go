package sharding

import (
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func TestBuiltLayoutTakesNoMoreShards(t *testing.T) {
	for name, form := range map[string]api.Sharding{
		"new pin":    {State: api.ShardsBuilding, Layout: "new"},
		"conversion": {State: api.ShardsSplitting, Layout: "new"},
		"next layout": {State: api.ShardsStored, Layout: "old", Shards: 1, Blocks: 1, Bytes: 1,
			Next: &api.NextLayout{Layout: "new", ShardSize: api.MinShardSize}},
	} {
		inTerm(t, func(m *term) {
			pin := func(layout, shard string) error {
				_, err := m.reviewer.pinShard(t.Context(), ops.PinShardRequest{Cid: namedCid(shard), Layout: layout, Holders: []peer.ID{m.holder}})
				return err
			}
			form.ShardSize = api.MinShardSize
			m.apply(m.write("a", &form))
			m.must(pin("new", "first"))
			if err := pin("old", "stale"); !errors.Is(err, api.ErrConflict) {
				t.Errorf("%s: a shard of an earlier layout: %v", name, err)
			}
			m.must(m.reviewer.reportBuild(t.Context(), ops.BuildReport{Layout: "new", Blocks: 1, Bytes: 1}))
			m.must(pin("new", "first")) // a retry
			if err := pin("new", "late"); !errors.Is(err, api.ErrConflict) || m.ShardCount() != 1 {
				t.Errorf("%s: %d shards after a late one: %v", name, m.ShardCount(), err)
			}
		})
	}
}
