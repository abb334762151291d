package node

import (
	"context"
	"iter"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/content/trail"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// The gateway and the commands get the blocks of a path with one request, and with more from an earlier release.
func TestPathFromMembers(t *testing.T) {
	holder, content := start(t, testConfig(t)), random(t, 1000)
	root := "/ipfs/" + site(t, holder, content)
	var requests atomic.Int64
	var earlier atomic.Bool
	peers := blocktransfer.Peers{Up: func() ([]peer.ID, bool) { return []peer.ID{"holder"}, true },
		Fetch: trail.WithQueries(func(ctx context.Context, _ peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
			if requests.Add(1); earlier.Load() {
				return holder.LentBlocks(ctx, wanted)
			}
			return blocktransfer.Server{Store: holder}.Blocks(ctx, wanted)
		})}
	for _, fetch := range []bool{false, true} {
		config, cache := testConfig(t), peerread.NewCache(16<<20)
		config.GatewayFetch, config.Elsewhere = fetch, func() contract.Reading { return trail.UnlessReceived(peers.NewSession()) }
		n := start(t, config)
		gateway, commands := n.Gateway(config.Elsewhere), n.RPC()
		for _, test := range []struct {
			handler            http.Handler
			method, path, body string
		}{
			{gateway, "GET", root + "/sub/large.bin", string(content)},
			{cache.Handler(gateway), "GET", root + "/sub/large.bin", string(content)},
			{gateway, "GET", root + "/", "<h1>hello</h1>"},
			{commands, "POST", "/api/v0/cat?arg=" + root + "/sub/large.bin", string(content)},
		} {
			for _, old := range []bool{false, true} {
				earlier.Store(old)
				requests.Store(0)
				cache.Clear()
				if got := requester(t, test.handler)(test.method, test.path); got.body != test.body || (requests.Load() > 1) != old {
					t.Errorf("%s, earlier release %v: status %d, %d bytes, %d requests", test.path, old, got.status, len(got.body), requests.Load())
				}
			}
		}
	}
}
