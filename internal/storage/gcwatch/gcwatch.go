package gcwatch

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Func makes a GC run keep the local blocks of a pin from the time that an absent block is stored.
type Func func(ctx context.Context, block cid.Cid, pin api.Pin) error

type key struct{}

// With returns the context for a listing of a run's roots.
func With(ctx context.Context, watch Func) context.Context {
	return context.WithValue(ctx, key{}, watch)
}

// KeepOnArrival calls the Func of ctx. It does nothing without one, as for a node that stores no blocks during its GC.
func KeepOnArrival(ctx context.Context, block cid.Cid, pin api.Pin) error {
	if watch, ok := ctx.Value(key{}).(Func); ok {
		return watch(ctx, block, pin)
	}
	return nil
}
