package node

import (
	"net"
	"slices"

	kubop2p "github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/control"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/muxer"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
)

// membersOnly reports whether the swarm accepts only known peers, because it is neither public nor
// protected by a swarm key.
func (c Config) membersOnly() bool { return !c.Public && !c.Private }

// admits reports whether a connection with id is allowed. The direction does not matter: any
// connected peer can request any block by its CID.
func (p *peerManager) admits(id peer.ID) bool {
	if !p.config.membersOnly() || slices.Contains(p.config.Admit, id) {
		return true
	}
	if _, ok := p.memberSet()[id]; ok {
		return true
	}
	return slices.ContainsFunc(p.config.Bootstrap, func(addr string) bool {
		info, err := peer.AddrInfoFromString(addr)
		return err == nil && info.ID == id
	})
}

func errNotAdmitted(id peer.ID) error {
	return api.Errorf(api.CodeForbidden, "%s is not an IPFS node of this cluster, and this peer is private (ipfs.public is false): "+
		"it connects only to the cluster's nodes and to those in ipfs.admit", id)
}

// hostOption builds Kubo's libp2p host with the connection gater, meshOption and a stream muxer that
// tolerates busy peers. allowlist is Swarm.ResourceMgr.Allowlist.
func (p *peerManager) hostOption(allowlist []string) kubop2p.HostOption {
	return func(id peer.ID, ps peerstore.Peerstore, options ...libp2p.Option) (host.Host, error) {
		options = append(options, func(c *libp2p.Config) error {
			c.Muxers = []upgrader.StreamMuxer{{ID: muxer.ID, Muxer: muxer.New()}}
			return p.meshOption(c, allowlist)
		}, p.config.announceOption, swarm.TimelessCertificates)
		if p.config.Cluster.Swarm.FilterPrivate {
			options = append(options, func(c *libp2p.Config) error {
				c.ConnectionGater = privateFilter{ConnectionGater: c.ConnectionGater, peers: p}
				return nil
			})
		}
		if p.config.membersOnly() {
			options = append(options, func(c *libp2p.Config) error {
				c.ConnectionGater = &connGater{ConnectionGater: c.ConnectionGater, admits: p.admits}
				return nil
			})
		}
		return kubop2p.DefaultHostOption(id, announce.TestedByOutsiders(ps, p.inCluster), options...)
	}
}

// connGater allows a connection only if both admits and Kubo's gater do.
type connGater struct {
	connmgr.ConnectionGater // Kubo's, which applies Swarm.AddrFilters
	admits                  func(peer.ID) bool
}

// InterceptPeerDial reports whether id may be dialled: it must be admitted and pass Kubo's gater.
func (d *connGater) InterceptPeerDial(id peer.ID) bool {
	return d.admits(id) && d.ConnectionGater.InterceptPeerDial(id)
}

// InterceptSecured closes a connection to a peer that is not admitted, as soon as its ID is
// authenticated.
func (d *connGater) InterceptSecured(dir network.Direction, id peer.ID, addrs network.ConnMultiaddrs) bool {
	return d.admits(id) && d.ConnectionGater.InterceptSecured(dir, id, addrs)
}

// InterceptUpgraded is the last check that the remote peer is admitted. It runs for every transport.
func (d *connGater) InterceptUpgraded(c network.Conn) (bool, control.DisconnectReason) {
	if !d.admits(c.RemotePeer()) {
		return false, 0
	}
	return d.ConnectionGater.InterceptUpgraded(c)
}

// closeUnadmitted closes the connections to peers that are no longer admitted.
func (p *peerManager) closeUnadmitted(o *openNode) {
	for _, id := range o.core.PeerHost.Network().Peers() {
		if p.admits(id) {
			continue
		}
		p.logger.Info("disconnecting from an IPFS node that is no longer in the cluster", "id", id)
		_ = o.core.PeerHost.Network().ClosePeer(id) // the connection is closed even on error
	}
}

// unadmittedHint returns an error suffix that names a holder the fetch could not contact because it
// is outside this private cluster, or "" if there is none.
func (p *peerManager) unadmittedHint(holders []peer.AddrInfo) string {
	for _, h := range holders {
		if h.ID != "" && h.ID != p.selfID() && !p.admits(h.ID) {
			return "; " + errNotAdmitted(h.ID).Error()
		}
	}
	return ""
}

// exemptFromFilters exempts a peer's addresses from the repository's address filters. Kubo's
// "server" profile filters all private networks.
func exemptFromFilters(filters *multiaddr.Filters, info peer.AddrInfo) {
	if filters == nil {
		return
	}
	for _, addr := range info.Addrs {
		ip, err := manet.ToIP(addr)
		if err != nil || !filters.AddrBlocked(addr) {
			continue
		}
		bits := 8 * net.IPv6len
		if four := ip.To4(); four != nil {
			ip, bits = four, 8*net.IPv4len
		}
		filters.AddFilter(net.IPNet{IP: ip, Mask: net.CIDRMask(bits, bits)}, multiaddr.ActionAccept)
	}
}
