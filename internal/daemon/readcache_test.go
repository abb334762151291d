package daemon

import (
	"context"
	"iter"
	"testing"
	"testing/synctest"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
)

func TestReadBelowCachedRootAsksOnlyItsHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, file := blocks.NewBlock([]byte("root")).Cid(), blocks.NewBlock([]byte("file")).Cid()
		held := map[cid.Cid]string{root: "root", file: "file"}
		newSession := readSessions(blocktransfer.Peers{
			Up:      func() ([]peer.ID, bool) { return []peer.ID{"a", "holder", "b"}, true },
			Holders: func(c api.Cid) []peer.ID { return map[cid.Cid][]peer.ID{root: {"holder"}}[c.Cid] },
			Fetch: func(_ context.Context, from peer.ID, ids []api.Cid) iter.Seq2[api.Block, error] {
				if from != "holder" {
					t.Errorf("%s was asked", string(from))
				}
				return func(yield func(api.Block, error) bool) {
					yield(api.Block{Cid: ids[0], Data: []byte(held[ids[0].Cid])}, nil)
				}
			},
		})
		cache := peerread.NewCache(1 << 20)
		for _, wanted := range [][]cid.Cid{{root}, {root, file}} {
			for _, err := range peerread.CacheOf(cache.Begin(t.Context())).Wrap(newSession())(t.Context(), wanted) {
				if err != nil {
					t.Error(err)
				}
			}
		}
		if s := cache.Stats(); s.BlockHits != 1 {
			t.Errorf("%+v", s)
		}
	})
}
