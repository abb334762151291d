package dhtsearch

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"
	"github.com/multiformats/go-multihash"
)

// Option returns Kubo's default routing, with a DHT whose searches do not cancel each other. Each request goes
// to the delegated routers that urls returns at that time.
func Option(config *kuboconfig.Config, urls func() []string) libp2p.RoutingOption {
	return func(args libp2p.RoutingOptionArgs) (routing.Routing, error) {
		dht, err := newBoth(args)
		if err != nil {
			return nil, err
		}
		r := &changing{urls: urls, built: urls(), build: func(urls []string) (composite, error) { return compose(*config, urls, dht, args) }}
		if r.routers, err = r.build(r.built); err != nil {
			return nil, err
		}
		return unwrapping{r}, nil
	}
}

// compose adds delegated routers to a DHT.
func compose(config kuboconfig.Config, urls []string, dht routing.Routing, args libp2p.RoutingOptionArgs) (composite, error) {
	config.Routing.DelegatedRouters = urls
	built, err := libp2p.ConstructDefaultRouting(&config, func(libp2p.RoutingOptionArgs) (routing.Routing, error) { return dht, nil })(args)
	if err != nil {
		return nil, err
	}
	routers, ok := built.(composite)
	if !ok {
		return nil, fmt.Errorf("the default router of Kubo has the unexpected type %T", built)
	}
	return routers, nil
}

// changing is a composite that is built again after its URLs change.
type changing struct {
	urls  func() []string
	build func(urls []string) (composite, error)

	mu      sync.Mutex
	built   []string
	routers composite
}

// current keeps the former routers if it cannot build others. That needs a URL that the settings refuse.
func (r *changing) current() composite {
	r.mu.Lock()
	defer r.mu.Unlock()
	if urls := r.urls(); !slices.Equal(urls, r.built) {
		if routers, err := r.build(urls); err == nil {
			r.built, r.routers = urls, routers
		}
	}
	return r.routers
}

func (r *changing) Routers() []routing.Routing          { return r.current().Routers() }
func (r *changing) Ready() bool                         { return r.current().Ready() }
func (r *changing) Bootstrap(ctx context.Context) error { return r.current().Bootstrap(ctx) }

func (r *changing) Provide(ctx context.Context, c cid.Cid, announce bool) error {
	return r.current().Provide(ctx, c, announce)
}

func (r *changing) ProvideMany(ctx context.Context, keys []multihash.Multihash) error {
	return r.current().ProvideMany(ctx, keys)
}

func (r *changing) FindProvidersAsync(ctx context.Context, c cid.Cid, count int) <-chan peer.AddrInfo {
	return r.current().FindProvidersAsync(ctx, c, count)
}

func (r *changing) FindPeer(ctx context.Context, id peer.ID) (peer.AddrInfo, error) {
	return r.current().FindPeer(ctx, id)
}

func (r *changing) PutValue(ctx context.Context, key string, value []byte, options ...routing.Option) error {
	return r.current().PutValue(ctx, key, value, options...)
}

func (r *changing) GetValue(ctx context.Context, key string, options ...routing.Option) ([]byte, error) {
	return r.current().GetValue(ctx, key, options...)
}

func (r *changing) SearchValue(ctx context.Context, key string, options ...routing.Option) (<-chan []byte, error) {
	return r.current().SearchValue(ctx, key, options...)
}
