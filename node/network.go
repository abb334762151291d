package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/boxo/autoconf"
	kubo "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// bootstrapPeers returns the node's bootstrap addresses. Only a public node uses the built-in ones.
func (c Config) bootstrapPeers() []string {
	listed := c.Bootstrap
	if len(listed) == 0 && !c.NoDefaultBootstrap {
		listed = []string{kubo.AutoPlaceholder}
	}
	out := []string{}
	for _, addr := range listed {
		switch {
		case addr != kubo.AutoPlaceholder:
			out = append(out, addr)
		case c.Public:
			out = append(out, autoconf.FallbackBootstrapPeers...)
		}
	}
	return out
}

// peeringPeers parses Peering, merging the addresses of each node.
func (c Config) peeringPeers() ([]peer.AddrInfo, error) {
	infos, err := kubo.ParseBootstrapPeers(c.Peering)
	if err != nil {
		return nil, fmt.Errorf("the addresses in Peering must be multiaddrs that end in a peer ID: %w", err)
	}
	return infos, nil
}

// overlayServices sets the outside services that a public node uses.
func (c Config) overlayServices(k *kubo.Config) {
	for _, router := range c.DelegatedRouters {
		k.Routing.DelegatedRouters = append(k.Routing.DelegatedRouters, strings.TrimSuffix(router, "/"))
	}
	if c.HTTPRetrieval {
		k.HTTPRetrieval.Enabled = kubo.True
	}
	for domain, resolver := range c.DNSResolvers {
		k.DNS.Resolvers[strings.TrimSuffix(domain, ".")+"."] = resolver
	}
}

// offlineAfter is how long a public node may have no connection outside its cluster before it
// raises an alert. Kubo dials its bootstrap peers every 30 seconds.
const offlineAfter = time.Minute

// offlineDetector detects that a public node is not connected to the public network.
type offlineDetector struct {
	mu    sync.Mutex
	since time.Time // first check that found no outside connection; zero while connected
}

// conditions returns the alert, if any, given the connected nodes and the cluster's nodes.
func (l *offlineDetector) conditions(connected []peer.ID, members map[peer.ID]peer.AddrInfo) []api.Condition {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case slices.ContainsFunc(connected, func(id peer.ID) bool { _, member := members[id]; return !member }):
		l.since = time.Time{}
		return nil
	case l.since.IsZero():
		l.since = time.Now()
	}
	if time.Since(l.since) < offlineAfter {
		return nil
	}
	return []api.Condition{{Name: api.AlertNoPublicPeers,
		Message: "this peer is public, but its IPFS node has no connection outside the cluster: " +
			"the public network cannot find its content, and it cannot fetch from there. Allow outgoing connections and DNS, " +
			"set ipfs.bootstrap or ipfs.peering to nodes that are running, or set ipfs.public to false"}}
}
