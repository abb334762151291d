package announce

import (
	"context"
	"slices"
	"time"

	"github.com/ipfs/kubo/core"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p-kad-dht/provider/buffered"
	"github.com/libp2p/go-libp2p-kad-dht/provider/dual"
	"github.com/libp2p/go-libp2p-kad-dht/provider/stats"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// statsTimeout bounds the wait for a provider that is busy with its list of keys.
const statsTimeout = 100 * time.Millisecond

// Reach tells whether a node's announcements leave its cluster. The zero value is ready to use. It is
// not safe for concurrent use.
type Reach struct {
	public bool // the public DHT was reached once, so the LAN DHT no longer counts
	online bool
}

// Online reports whether the node is connected to a DHT server that is no member, and its provider takes keys.
func (r *Reach) Online(ctx context.Context, kubo *core.IpfsNode, isMember func(peer.ID) bool) bool {
	if kubo.DHT == nil {
		return true
	}
	public := hasOutsider(kubo, kubo.DHT.WAN, isMember)
	r.public = r.public || public
	dialable := len(kubo.DHT.WAN.FilteredAddrs()) > 0 // otherwise the public DHT's provider discards its keys
	r.online = (public && dialable || !r.public && hasOutsider(kubo, kubo.DHT.LAN, isMember)) && (r.online || takesKeys(ctx, kubo, public))
	return r.online
}

// hasOutsider reports whether the node is connected to a server of a DHT that is no member.
func hasOutsider(kubo *core.IpfsNode, d *dht.IpfsDHT, isMember func(peer.ID) bool) bool {
	return slices.ContainsFunc(d.RoutingTable().ListPeers(), func(id peer.ID) bool {
		return !isMember(id) && kubo.PeerHost.Network().Connectedness(id) == network.Connected
	})
}

// dualProvider returns the node's providers for the two DHTs, or nil if it has another kind.
func dualProvider(kubo *core.IpfsNode) (both *dual.SweepingProvider) {
	if queue, ok := kubo.Provider.(*buffered.SweepingProvider); ok {
		both, _ = queue.Provider.(*dual.SweepingProvider)
	}
	return both
}

// takesKeys reports whether a DHT's provider has measured the network. Until then it discards new keys.
func takesKeys(ctx context.Context, kubo *core.IpfsNode, public bool) bool {
	both := dualProvider(kubo)
	if both == nil {
		return true
	}
	sweeping := both.LAN
	if public {
		sweeping = both.WAN
	}
	ctx, cancel := context.WithTimeout(ctx, statsTimeout)
	defer cancel()
	now, err := sweeping.Stats(ctx)
	return err == nil && acceptsKeys(now)
}

func acceptsKeys(now stats.Stats) bool {
	return now.Connectivity.Status == "online" && now.Schedule.AvgPrefixLength >= 0
}
