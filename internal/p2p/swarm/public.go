package swarm

import (
	"context"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
)

// IsPublicNode reports whether an IPFS node accepts a connection from an unknown peer and takes part
// in a DHT. It is false if the node cannot be reached.
func IsPublicNode(ctx context.Context, node peer.AddrInfo) bool {
	stranger, err := libp2p.New(libp2p.NoListenAddrs, libp2p.DisableMetrics(), libp2p.ForceReachabilityPrivate())
	if err != nil {
		return false
	}
	defer stranger.Close()
	if stranger.Connect(ctx, node) != nil {
		return false
	}
	dht, err := stranger.Peerstore().FirstSupportedProtocol(node.ID, "/ipfs/kad/1.0.0", "/ipfs/lan/kad/1.0.0")
	return err == nil && dht != ""
}
