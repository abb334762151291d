package sourcegateway

import (
	"context"
	"sync"

	"github.com/ipfs/go-cid"
)

const (
	// Lookahead is how many single blocks of a pin are requested before they are needed.
	Lookahead = 8
	// strictRequests is how many requests keep the strict order after a gateway's last block. Blocks that are
	// local, or on members, can lie between those of a CAR.
	strictRequests = 256
)

// Order lets a traversal that reads through Node.Stream follow a gateway's CAR, which is strictly depth first. While
// a gateway delivers, the traversal requests one block at a time, and names those that come next. It is safe
// for concurrent use.
type Order struct {
	mu       sync.Mutex
	strict   int // remaining requests
	upcoming []cid.Cid
}

// Delivered records whether a block from outside came from a gateway.
func (o *Order) Delivered(byGateway bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.strict = 0; byGateway {
		o.strict = strictRequests
	}
}

// Strict reports whether the traversal should request one block at a time.
func (o *Order) Strict() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.strict > 0
}

// Expect precedes each strict request. upcoming are the blocks that follow the requested one and its descendants.
func (o *Order) Expect(upcoming []cid.Cid) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.strict, o.upcoming = o.strict-1, upcoming
}

// Upcoming returns the argument of the last call of Expect, once.
func (o *Order) Upcoming() (upcoming []cid.Cid) {
	o.mu.Lock()
	defer o.mu.Unlock()
	upcoming, o.upcoming = o.upcoming, nil
	return upcoming
}

type orderKey struct{}

// In returns the context for Node.Stream.
func (o *Order) In(ctx context.Context) context.Context { return context.WithValue(ctx, orderKey{}, o) }

// OrderOf returns the Order in ctx, or a new one.
func OrderOf(ctx context.Context) *Order {
	if o, ok := ctx.Value(orderKey{}).(*Order); ok {
		return o
	}
	return new(Order)
}
