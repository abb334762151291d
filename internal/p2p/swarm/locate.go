package swarm

import (
	"context"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

// locator queries a member for the addresses of another.
type locator interface {
	Whereabouts(ctx context.Context, to, id peer.ID) (api.Member, error)
}

// maxSharedAddrs limits the addresses sent and accepted per member.
const maxSharedAddrs = 32

// ConnectedAddrs returns the advertised addresses of a connected member. h is nil in simulation.
func ConnectedAddrs(h host.Host, t *Trust, id peer.ID) api.Member {
	out := api.Member{ID: id}
	if h == nil || !t.listed(id) || h.Network().Connectedness(id) != network.Connected {
		return out
	}
	out.Addresses = h.Peerstore().Addrs(id)
	out.Addresses = out.Addresses[:min(len(out.Addresses), maxSharedAddrs)]
	return out
}

// findThrough queries one connected member, a different one each round, for a missing member's
// addresses, and dials them. The handshake verifies the ID, so a wrong answer costs only a dial.
func findThrough(ctx context.Context, h host.Host, members locator, known []api.Member, missing peer.ID, round int) {
	var connected []peer.ID
	for _, m := range known {
		if m.ID != h.ID() && h.Network().Connectedness(m.ID) == network.Connected {
			connected = append(connected, m.ID)
		}
	}
	if len(connected) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	reported, err := members.Whereabouts(ctx, connected[round%len(connected)], missing)
	if err != nil {
		return // busy or too old; the next round tries another
	}
	fresh := newAddresses(h.Peerstore().Addrs(missing), reported.Addresses)
	if len(fresh) == 0 {
		return
	}
	h.Peerstore().AddAddrs(missing, fresh, peerstore.TempAddrTTL)
	_ = h.Connect(network.WithForceDirectDial(ctx, "address from a member"), peer.AddrInfo{ID: missing}) // retried in the next round
}

func newAddresses(have, reported []multiaddr.Multiaddr) []multiaddr.Multiaddr {
	var out []multiaddr.Multiaddr
	for _, addr := range reported[:min(len(reported), maxSharedAddrs)] {
		if !multiaddr.Contains(have, addr) {
			out = append(out, addr)
		}
	}
	return out
}
