package node

import (
	"context"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/internal/dhtsearch"
)

func routingKey(name string) (string, error) {
	key, err := ipns.NameFromString(name)
	if err != nil {
		return "", api.Errorf(api.CodeInvalid, "%q is not an IPNS key: %w", name, err)
	}
	return string(key.RoutingKey()), nil
}

// NameRecord returns the newest signed record of /ipns/KEY that the routing system finds before ctx
// ends. It uses no cache. The error code is not_found if there is none.
func (n *Node) NameRecord(ctx context.Context, name string) (record []byte, err error) {
	key, err := routingKey(name)
	if err != nil {
		return nil, err
	}
	o, ctx, done, err := n.ops.begin(ctx, "look up "+name)
	if err != nil {
		return nil, err
	}
	defer done()
	stores := []routing.ValueStore{o.core.Routing}
	if dht := o.core.DHT; dht != nil && len(n.peers.routers()) > 0 { // Kubo cancels the DHT search when those have answered
		stores = append(stores, dht.WAN, dht.LAN)
	}
	found, err := dhtsearch.Search(ctx, o.core.RecordValidator, stores, key)
	if err == nil {
		for record = range found { // each is newer than the one before
		}
	}
	switch {
	case record != nil:
		return record, nil
	case n.config.Routing == RoutingNone:
		return nil, api.Errorf(api.CodeNotFound, "no peer of this cluster has an unexpired IPNS record of %s; "+
			"a name that is published elsewhere needs the setting ipfs.public", name)
	}
	return nil, api.Errorf(api.CodeNotFound, "found no unexpired IPNS record of %s; check that its owner still publishes it", name)
}

// PutNameRecord stores a signed record of /ipns/KEY on this node and in the routing system, which
// rejects an invalid or outdated one. It needs no private key.
func (n *Node) PutNameRecord(ctx context.Context, name string, record []byte) error {
	return n.putNameRecord(ctx, name, record, false)
}

// DistributeNameRecord is like PutNameRecord, but on a public node it also fails if no DHT node outside the
// cluster was sent the record.
func (n *Node) DistributeNameRecord(ctx context.Context, name string, record []byte) error {
	return n.putNameRecord(ctx, name, record, n.config.Public && n.config.Routing != RoutingNone)
}

func (n *Node) putNameRecord(ctx context.Context, name string, record []byte, outside bool) error {
	key, err := routingKey(name)
	if err != nil {
		return err
	}
	o, ctx, done, err := n.ops.begin(ctx, "put the record of "+name)
	if err != nil {
		return err
	}
	defer done()
	put := o.names.Put
	if outside {
		put = o.names.Distribute
	}
	if err := put(ctx, key, record); err != nil {
		return api.Errorf(api.CodeUnavailable, "put the IPNS record of %s: %w", name, withCause(ctx, err))
	}
	return nil
}

// LookupTXT returns the TXT records of a domain, from the resolver that the node uses for DNSLink.
func (n *Node) LookupTXT(ctx context.Context, domain string) ([]string, error) {
	o, ctx, done, err := n.ops.begin(ctx, "look up "+domain)
	if err != nil {
		return nil, err
	}
	defer done()
	return o.core.DNSResolver.LookupTXT(ctx, domain)
}

// DialOrigins tries once to connect to the origins that the node admits, so that a lookup can ask them.
func (n *Node) DialOrigins(ctx context.Context, origins []multiaddr.Multiaddr) {
	infos, err := peer.AddrInfosFromP2pAddrs(origins...)
	if err != nil || len(infos) == 0 {
		return
	}
	o, ctx, done, err := n.ops.begin(ctx, "dial origins")
	if err != nil {
		return
	}
	defer done()
	n.Connect(ctx, infos)
	for _, info := range infos {
		awaitRoutingTable(ctx, o, info.ID)
	}
}

// routingTableWait is how long after connecting a node may take to enter a DHT routing table. Some never do.
const routingTableWait = 2 * time.Second

// awaitRoutingTable waits until a newly connected node is in a routing table. The DHT first tests it with a query.
func awaitRoutingTable(ctx context.Context, o *openNode, id peer.ID) {
	dht, conns := o.core.DHT, o.core.PeerHost.Network().ConnsToPeer(id)
	if dht == nil || len(conns) == 0 {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, conns[0].Stat().Opened.Add(routingTableWait))
	defer cancel()
	for dht.LAN.RoutingTable().Find(id) == "" && dht.WAN.RoutingTable().Find(id) == "" {
		if !backoff.Sleep(ctx, 10*time.Millisecond) {
			return
		}
	}
}
