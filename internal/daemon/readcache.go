package daemon

import (
	"context"
	"iter"
	"runtime/debug"
	"sync"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/content/trail"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// newReadCache leaves most of a memory limit to the peer's other needs.
func newReadCache(c config.Config) *peerread.Cache {
	return peerread.NewCache(min(uint64(c.IPFSReadCache), uint64(debug.SetMemoryLimit(-1))/8))
}

func (d *Daemon) readCacheSweeper() worker.Worker {
	return worker.Periodic("read-cache", peerread.MaxAge, d.readCache.Sweep)
}

// readSessions returns a function like NewSession of sources. Its sessions ask the holders of the
// request's root first even if the read cache has supplied that block, and get the blocks of a path together.
func readSessions(sources blocktransfer.Peers) func() contract.Reading {
	sources.Fetch = trail.WithQueries(sources.Fetch)
	return func() contract.Reading {
		var start sync.Once
		var session contract.Reading
		return trail.UnlessReceived(func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			start.Do(func() { session = belowRoot(sources, peerread.CacheOf(ctx).Root()).NewSession() })
			return session(ctx, wanted)
		})
	}
}

// belowRoot makes the holders of root, if it is defined, those of the blocks that are not pins themselves.
func belowRoot(sources blocktransfer.Peers, root cid.Cid) blocktransfer.Peers {
	if holdersOf := sources.Holders; holdersOf != nil && root.Defined() {
		sources.Root = root
		sources.Holders = func(c api.Cid) []peer.ID {
			if holders := holdersOf(c); len(holders) > 0 {
				return holders
			}
			return holdersOf(api.NewCid(root))
		}
	}
	return sources
}
