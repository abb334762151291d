package sim

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// clients sends requests to the peers and checks the responses.
type clients struct {
	world     *world
	history   *history
	workload  *Workload // the running workload, or nil
	namespace string    // of the operations in the history; empty for the default one
}

// asCaller returns the context for an operation of the history.
func (c *clients) asCaller(ctx context.Context) context.Context {
	if c.namespace == "" {
		return ctx
	}
	return api.WithCaller(ctx, api.Caller{Namespace: c.namespace})
}

// acknowledged checks and records the response to a pin.
func (c *clients) acknowledged(o *operation, pin api.Pin, index uint64) {
	if pin.Name != o.name || index == 0 {
		c.world.fail("INV-ANSWER", "%v was answered with %q at index %d", o, pin.Name, index)
	}
	c.world.acks.add(index)
}

// perform makes one attempt at an operation through p.
func (c *clients) perform(p *Peer, o *operation, options api.PinOptions) (seen string, err error) {
	if !p.up() {
		return "", errNoPeer
	}
	err = c.world.Use(p, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
		switch ctx = c.asCaller(ctx); o.kind {
		case opPin:
			result, err := via.Pin(ctx, api.PinRequest{Cid: Cid(o.key), Options: o.options(options), RequestID: o.id})
			if err == nil {
				c.acknowledged(o, result.Pin, result.Index)
			}
			return err
		case opUnpin:
			result, err := via.Unpin(ctx, api.UnpinRequest{Cid: Cid(o.key), RequestID: o.id})
			seen = result.Pin.Name
			if err == nil {
				c.world.acks.add(result.Index)
			}
			if errors.Is(err, api.ErrNotFound) {
				return nil
			}
			return err
		}
		if _, err := via.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
			return err
		}
		pin, err := via.AllocationIn(ctx, cmp.Or(c.namespace, api.AllNamespaces), Cid(o.key))
		seen = pin.Name
		if errors.Is(err, api.ErrNotFound) {
			return nil
		}
		return err
	})
	return seen, err
}

// pins lists the pinset of p.
func (c *clients) pins(p *Peer) ([]api.Pin, error) {
	var pins []api.Pin
	err := c.world.Use(p, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
		for pin, err := range via.Allocations(ctx, api.PinFilter{}) {
			if err != nil {
				return err
			}
			pins = append(pins, pin)
		}
		return nil
	})
	return pins, err
}

// Pin pins the numbered content through p and fails the test on an error.
func (c *clients) Pin(p *Peer, number int, options api.PinOptions) api.PinResult {
	c.world.t.Helper()
	var result api.PinResult
	options.Origins = c.world.Origin.addresses()
	err := c.world.Use(p, time.Minute, func(ctx context.Context, via *cluster.Cluster) (err error) {
		result, err = via.Pin(ctx, api.PinRequest{Cid: Cid(number), Options: options})
		return err
	})
	if err != nil {
		c.world.t.Fatalf("seed %d: pin %d through %s: %v", c.world.options.Seed, number, p.Name, err)
	}
	return result
}

// Allocations returns the current allocations of the numbered content, or nil.
func (c *clients) Allocations(number int) []peer.ID {
	c.world.t.Helper()
	var pin api.Pin
	c.world.until("an answer", func() error {
		return c.world.Use(c.world.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) (err error) {
			pin, err = via.Allocation(ctx, Cid(number))
			if errors.Is(err, api.ErrNotFound) {
				return nil
			}
			return err
		})
	})
	return pin.Allocations
}
