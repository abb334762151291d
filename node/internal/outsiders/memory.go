package outsiders

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	ds "github.com/ipfs/go-datastore"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

const (
	maxRemembered = 20 // as in Kubo
	maxAddresses  = 4  // of one node
	// saveInterval is how often a list that has not grown is written.
	saveInterval = 10 * time.Minute
)

// memory has the outsiders that were connected last.
type memory struct {
	nodes   []peer.AddrInfo
	changed bool // since the last write
	saved   int  // the number of nodes at the last write
	savedAt time.Time
}

// update puts the connected nodes first, and keeps as many others as fit.
func (m *memory) update(connected []peer.AddrInfo) {
	next := slices.Clone(connected)
	for _, old := range m.nodes {
		if len(next) < maxRemembered && !slices.ContainsFunc(connected, func(node peer.AddrInfo) bool { return node.ID == old.ID }) {
			next = append(next, old)
		}
	}
	m.changed = m.changed || !slices.Equal(encode(next), encode(m.nodes))
	m.nodes = next
}

func (k Keeper) remember(ctx context.Context, m *memory, connected []peer.ID) {
	m.update(k.describe(connected))
	if len(m.nodes) > m.saved || time.Since(m.savedAt) >= saveInterval {
		k.save(ctx, m)
	}
}

func (k Keeper) save(ctx context.Context, m *memory) {
	if !m.changed {
		return
	}
	data, _ := json.Marshal(encode(m.nodes)) // it has only strings
	err := errors.Join(k.Store.Put(ctx, k.Key, data), k.Store.Sync(ctx, k.Key))
	if err != nil && ctx.Err() == nil {
		k.Logger.Warn("cannot save the IPFS nodes outside the cluster; after a restart, this node needs its bootstrap nodes or another member", "err", err)
	}
	m.changed, m.saved, m.savedAt = err != nil, len(m.nodes), time.Now()
}

func (k Keeper) load(ctx context.Context) *memory {
	var texts []string
	data, err := k.Store.Get(ctx, k.Key)
	if err == nil {
		err = json.Unmarshal(data, &texts)
	}
	if err != nil && !errors.Is(err, ds.ErrNotFound) && ctx.Err() == nil {
		k.Logger.Warn("cannot read the saved IPFS nodes outside the cluster; the list starts empty", "err", err)
	}
	return &memory{nodes: decode(texts)}
}

// describe returns up to maxRemembered of the connected nodes, with the addresses that are worth a later dial.
func (k Keeper) describe(ids []peer.ID) (nodes []peer.AddrInfo) {
	for _, id := range ids {
		if addrs := dialable(k.Host.Peerstore().Addrs(id), k.Host.Network().ConnsToPeer(id)); len(addrs) > 0 {
			nodes = append(nodes, peer.AddrInfo{ID: id, Addrs: addrs})
		}
		if len(nodes) == maxRemembered {
			break
		}
	}
	return nodes
}

// dialable returns a node's addresses at the IP of a connection, and then its public ones. So a node cannot
// make the members dial their private networks. Addresses with a relay or a certificate hash expire.
func dialable(addrs []multiaddr.Multiaddr, conns []network.Conn) []multiaddr.Multiaddr {
	var seen, public []multiaddr.Multiaddr
	for _, addr := range addrs {
		switch {
		case len(addr) == 0 || expires(addr):
		case slices.ContainsFunc(conns, func(c network.Conn) bool { return sameHost(c.RemoteMultiaddr(), addr) }):
			seen = append(seen, addr)
		case manet.IsPublicAddr(addr):
			public = append(public, addr)
		}
	}
	slices.SortFunc(seen, multiaddr.Multiaddr.Compare)
	slices.SortFunc(public, multiaddr.Multiaddr.Compare)
	all := slices.Concat(seen, public)
	return all[:min(len(all), maxAddresses)]
}

func expires(addr multiaddr.Multiaddr) bool {
	return slices.ContainsFunc(addr, func(c multiaddr.Component) bool {
		return c.Code() == multiaddr.P_CIRCUIT || c.Code() == multiaddr.P_CERTHASH
	})
}

// sameHost reports whether remote is a direct connection to the host of addr.
func sameHost(remote, addr multiaddr.Multiaddr) bool {
	_, err := remote.ValueForProtocol(multiaddr.P_CIRCUIT)
	return err != nil && len(remote) > 0 && remote[0].Equal(&addr[0])
}

// encode returns the addresses of the nodes, each ending in /p2p/ID.
func encode(nodes []peer.AddrInfo) (texts []string) {
	for _, node := range nodes {
		for _, addr := range node.Addrs {
			texts = append(texts, addr.String()+"/p2p/"+node.ID.String())
		}
	}
	return texts
}

// decode reverses encode. It skips what is invalid or beyond the limits.
func decode(texts []string) (nodes []peer.AddrInfo) {
	for _, text := range texts {
		next, err := peer.AddrInfoFromString(text)
		if err != nil || len(next.Addrs) == 0 {
			continue
		}
		switch i := slices.IndexFunc(nodes, func(node peer.AddrInfo) bool { return node.ID == next.ID }); {
		case i < 0 && len(nodes) < maxRemembered:
			nodes = append(nodes, *next)
		case i >= 0 && len(nodes[i].Addrs) < maxAddresses && !multiaddr.Contains(nodes[i].Addrs, next.Addrs[0]):
			nodes[i].Addrs = append(nodes[i].Addrs, next.Addrs[0])
		}
	}
	return nodes
}
