package asking

import (
	"cmp"
	"context"
	"iter"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Resolver resolves IPFS and IPNS paths.
type Resolver interface {
	Resolve(ctx context.Context, path api.Path) (cid.Cid, error)
}

// Pinset serves reads of this peer's replica of the pinset, with read-your-writes consistency.
type Pinset struct {
	state     *state.Pinset
	agreement *agreement.Agreement
	resolver  Resolver
}

// NewPinset returns a reader of the local pinset that first waits for writes made through this peer.
func NewPinset(pinset *state.Pinset, agreed *agreement.Agreement, resolver Resolver) *Pinset {
	return &Pinset{state: pinset, agreement: agreed, resolver: resolver}
}

// Resolve returns the CID that path currently points to. Errors: invalid, not_found, unavailable.
func (c *Pinset) Resolve(ctx context.Context, path api.Path) (api.Cid, error) {
	resolved, err := c.resolver.Resolve(ctx, path)
	return api.NewCid(resolved), err
}

// Allocation returns the pin for a CID. Errors: not_found.
func (c *Pinset) Allocation(ctx context.Context, id api.Cid) (api.Pin, error) {
	return c.AllocationIn(ctx, api.AllNamespaces, id)
}

// AllocationIn returns the pin for a CID with the options that one namespace gave it. Errors: not_found.
func (c *Pinset) AllocationIn(ctx context.Context, namespace string, id api.Cid) (api.Pin, error) {
	c.agreement.CatchUp(ctx)
	pin, exists, err := pinIn(c.state, namespace, id.Cid)
	if err != nil {
		return api.Pin{}, err
	}
	if !exists {
		return api.Pin{}, api.Errorf(api.CodeNotFound, "%s is not part of the pinset", id)
	}
	return pin, nil
}

// Allocations streams the pins that filter selects, ordered by CID bytes.
func (c *Pinset) Allocations(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	return c.stream(ctx, filter, c.state.Select)
}

// Count returns the number of pins that filter selects, ignoring After and Limit.
func (c *Pinset) Count(ctx context.Context, filter api.PinFilter) (uint64, error) {
	c.agreement.CatchUp(ctx)
	return c.state.Count(ctx, filter)
}

// Newest streams the pins that filter selects, newest first, ignoring After. It suits time ranges
// and filters that match most pins.
func (c *Pinset) Newest(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	return c.stream(ctx, filter, c.state.Newest)
}

type pinLister func(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]

// stream waits for this peer's own writes and then yields from list until an error or cancellation.
func (c *Pinset) stream(ctx context.Context, filter api.PinFilter, list pinLister) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		c.agreement.CatchUp(ctx)
		for pin, err := range list(ctx, filter) {
			if err = cmp.Or(err, ctx.Err()); !yield(pin, err) || err != nil {
				return
			}
		}
	}
}

// changeBatchSize is the number of changes read from the feed at a time.
const changeBatchSize = 1000

// Changes streams the CIDs that changed after log index since, each with its current pin. With
// follow, it waits for more until ctx is cancelled. Several changes can share an index, so an
// interrupted reader resumes from the last index that it saw followed by a higher one.
//
// Errors: gone if the feed no longer reaches back to since; unavailable if this peer has not
// reached it yet.
func (c *Pinset) Changes(ctx context.Context, since uint64, follow bool) iter.Seq2[api.PinChange, error] {
	return c.ChangesIn(ctx, api.AllNamespaces, since, follow)
}

// idleFollowDelay is how long a reader of the change feed pauses after it was woken by the changes
// of other namespaces. It bounds what a busy namespace costs the readers of quiet ones.
const idleFollowDelay = 100 * time.Millisecond

// ChangesIn is Changes for one namespace: it streams only that namespace's pins, with its own options.
func (c *Pinset) ChangesIn(ctx context.Context, namespace string, since uint64, follow bool) iter.Seq2[api.PinChange, error] {
	return func(yield func(api.PinChange, error) bool) {
		c.agreement.CatchUp(ctx)
		for woken := false; ; {
			changed, applied := c.state.Changed(), c.state.Applied()
			changes, err := c.state.NamespaceChanges(namespace, since, changeBatchSize)
			if err != nil {
				yield(api.PinChange{}, err)
				return
			}
			for _, change := range changes {
				if item, err := c.withCurrentPin(ctx, namespace, change); !yield(item, err) || err != nil {
					return
				}
				since = change.Index
			}
			if len(changes) > 0 {
				woken = false
				continue
			}
			if !follow {
				return
			}
			since = max(since, applied) // the changes of other namespaces are not read again
			if woken && isScoped(namespace) && c.state.HasClaims() {
				backoff.Sleep(ctx, idleFollowDelay)
			}
			select {
			case <-changed:
				woken = true
			case <-ctx.Done():
				yield(api.PinChange{}, ctx.Err())
				return
			}
		}
	}
}

// withCurrentPin attaches the CID's current pin to a change.
func (c *Pinset) withCurrentPin(ctx context.Context, namespace string, change api.Change) (api.PinChange, error) {
	pin, exists, err := pinIn(c.state, namespace, change.Cid.Cid)
	err = cmp.Or(err, ctx.Err())
	out := api.PinChange{Index: change.Index, Cid: change.Cid, Removed: !exists}
	if exists {
		out.Pin = &pin
	}
	return out, err
}
