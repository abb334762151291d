package node

import (
	"context"

	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p-kad-dht/dual"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/node/internal/outsiders"
)

// keepOutsiders replaces Kubo's bootstrapper on a public node with a DHT, until ctx ends.
func (p *peerManager) keepOutsiders(ctx context.Context, o *openNode) {
	if !p.config.Public || o.core.DHT == nil {
		return
	}
	_ = o.core.Bootstrapper.Close() // it only cancels a context
	outsiders.Keeper{Host: o.core.PeerHost, DHT: dualDHT{o.core.DHT}, IsMember: p.isMember, Logger: p.logger,
		Store: o.core.Repo.Datastore(), Key: core.TempBootstrapPeersKey,
		Bootstrap: func() []peer.AddrInfo { return p.network.Load().bootstrapNodes },
		Dial: func(ctx context.Context, node peer.AddrInfo) error {
			clearBackoff(o, node) // libp2p's grows to five minutes
			return o.core.PeerHost.Connect(ctx, node)
		}}.Run(ctx)
}

// dualDHT implements outsiders.DHT.
type dualDHT struct{ dht *dual.DHT }

// Servers lists both routing tables.
func (d dualDHT) Servers() (public, local []peer.ID) {
	return d.dht.WAN.RoutingTable().ListPeers(), d.dht.LAN.RoutingTable().ListPeers()
}

// Refresh starts a refresh of both routing tables, after one that is running.
func (d dualDHT) Refresh() {
	d.dht.WAN.RefreshRoutingTable()
	d.dht.LAN.RefreshRoutingTable()
}
