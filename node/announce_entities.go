package node

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
)

// provideEntities announces the files and directories of pins, but not the chunks of files.
const provideEntities Provide = "pinned+entities"

// forKubo returns the strategy in Kubo's config. With any that has "pinned", Kubo's pinner announces every chunk.
func (p Provide) forKubo() string {
	if p == provideEntities {
		return string(ProvideRoots)
	}
	return string(p)
}

// newEntities returns nil unless the node announces entities.
func (n *Node) newEntities() *announce.Entities {
	if !n.config.Public || n.config.Provide != provideEntities {
		return nil
	}
	return &announce.Entities{Scratch: n.scratch, Shards: n.config.Relay, Sharded: n.config.Sharded}
}

// queueEntities has the entities of new pins announced in the background.
func (n *Node) queueEntities(pins []api.Pin) {
	for i := range pins {
		if n.entities != nil && !pins[i].IsShard() {
			n.entities.Add(pins[i].Cid.Cid)
		}
	}
}

// announceEntities announces what queueEntities queues, until ctx ends.
func (n *Node) announceEntities(ctx context.Context, o *openNode) {
	if n.entities == nil {
		return
	}
	n.entities.Run(ctx, announce.Outlet{Store: o.store, HasRoom: n.peers.newOverflow(o).HasRoom, Provide: o.provider.StartProviding, Logger: n.logger,
		Recursive: func(ctx context.Context, root cid.Cid) (bool, error) {
			return o.hasRecord(ctx, root, api.ModeRecursive)
		}})
}
