package node

import (
	"encoding/json"
	"strings"

	kubo "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/holdfast-ipfs/holdfast/node/internal/dhtsearch"
)

// networkSettings are those that can change while a public node runs. They are replaced, never modified.
type networkSettings struct {
	bootstrap      []string
	bootstrapNodes []peer.AddrInfo // parsed once, because their order is random
	routers        []string
}

func (c Config) networkSettings() *networkSettings {
	s := &networkSettings{bootstrap: c.bootstrapPeers()}
	s.bootstrapNodes, _ = kubo.ParseBootstrapPeers(s.bootstrap) // Kubo or package config reports the error
	if c.Public {
		for _, router := range c.DelegatedRouters {
			s.routers = append(s.routers, strings.TrimSuffix(router, "/"))
		}
	}
	return s
}

// setNetwork implements nodeseam.Local.SetNetwork.
func (p *peerManager) setNetwork(bootstrap, routers []string) {
	if c := p.config; c.Public {
		c.Bootstrap, c.DelegatedRouters = bootstrap, routers
		p.network.Store(c.networkSettings())
	}
}

func (p *peerManager) routers() []string { return p.network.Load().routers }

// overlayNetwork puts the current settings into Kubo's config.
func (p *peerManager) overlayNetwork(k *kubo.Config) {
	s := p.network.Load()
	k.Bootstrap, k.Routing.DelegatedRouters = s.bootstrap, s.routers
}

// currentSections returns the overridden sections of Kubo's config as they are now.
func (p *peerManager) currentSections(o *openNode) map[string]json.RawMessage {
	atStart, _ := o.core.Repo.Config() // it is in memory
	k := *atStart
	p.overlayNetwork(&k)
	sections, _ := overlaidSections(&k) // Kubo has read the same types from JSON
	return sections
}

// autoRouting returns the DHT together with the current routers.
func (p *peerManager) autoRouting(k *kubo.Config) libp2p.RoutingOption {
	return func(args libp2p.RoutingOptionArgs) (routing.Routing, error) {
		if p.config.Public {
			args.BootstrapPeers = nil // the DHT would keep this list; keepOutsiders dials the current one
		}
		return dhtsearch.Option(k, p.routers)(args)
	}
}
