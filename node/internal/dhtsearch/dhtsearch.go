package dhtsearch

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p-kad-dht/dual"
	record "github.com/libp2p/go-libp2p-record"
	"github.com/libp2p/go-libp2p/core/routing"
	"github.com/multiformats/go-multihash"
)

// composite has the methods that Kubo looks for in its default router.
type composite interface {
	routing.Routing
	Routers() []routing.Routing
	ProvideMany(context.Context, []multihash.Multihash) error
	Ready() bool
}

type unwrapping struct{ composite }

// Routers lists the DHT with its own type, by which Kubo finds it in order to announce content and to close it.
func (u unwrapping) Routers() []routing.Routing {
	routers := slices.Clone(u.composite.Routers())
	for i, router := range routers {
		if b, ok := router.(both); ok {
			routers[i] = b.DHT
		}
	}
	return routers
}

// both is a dual DHT that waits for both of its searches.
type both struct{ *dual.DHT }

func newBoth(args libp2p.RoutingOptionArgs) (routing.Routing, error) {
	router, err := libp2p.DHTOption(args)
	if d, ok := router.(*dual.DHT); ok && err == nil {
		return both{d}, nil
	}
	return router, err
}

func (b both) SearchValue(ctx context.Context, key string, options ...routing.Option) (<-chan []byte, error) {
	return Search(ctx, b.WAN.Validator, []routing.ValueStore{b.WAN, b.LAN}, key, options...)
}

func (b both) GetValue(ctx context.Context, key string, options ...routing.Option) (newest []byte, err error) {
	found, err := b.SearchValue(ctx, key, options...)
	if err != nil {
		return nil, err
	}
	for value := range found {
		newest = value
	}
	if newest == nil {
		return nil, cmp.Or(ctx.Err(), routing.ErrNotFound)
	}
	return newest, nil
}

// Search searches all stores until each has finished or ctx ends. Each value that it sends is newer than
// the one before. It fails only if no search starts.
func Search(ctx context.Context, validator record.Validator, stores []routing.ValueStore, key string, options ...routing.Option) (<-chan []byte, error) {
	out := make(chan []byte)
	var mu sync.Mutex
	var newest []byte
	offer := func(value []byte) {
		mu.Lock()
		defer mu.Unlock()
		if newest != nil {
			if i, err := validator.Select(key, [][]byte{newest, value}); err != nil || i == 0 || bytes.Equal(newest, value) {
				return
			}
		}
		newest = value
		select {
		case out <- value:
		case <-ctx.Done():
		}
	}
	var searches sync.WaitGroup
	var failures []error
	for _, store := range stores {
		found, err := store.SearchValue(ctx, key, options...)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		searches.Go(func() {
			for value := range found {
				offer(value)
			}
		})
	}
	if len(failures) == len(stores) {
		return nil, errors.Join(failures...)
	}
	go func() {
		searches.Wait()
		close(out)
	}()
	return out, nil
}
