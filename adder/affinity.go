package adder

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

const (
	// maxLinkedPins is how many of the blocks that a CAR omits are looked up in the pinset.
	maxLinkedPins = 256
	// maxSameName is the most pins of one name that are taken for versions of the same content.
	maxSameName = 64
)

// confined reports whether the holders of an add must not show where other namespaces' blocks are. That
// includes an administrator's add for a customer, who sees the pin.
func confined(ctx context.Context) bool {
	caller := api.CallerOf(ctx)
	return caller.In() != api.DefaultNamespace || !caller.May(api.ScopeAdmin)
}

// ownHolders guesses from the caller's pins alone which peers have the blocks that a CAR omits: the holders
// of its root and of the pins that it links to, or else of the newest pin of its name.
func (s *sink) ownHolders(ctx context.Context, root cid.Cid, omitted []cid.Cid) []peer.ID {
	pins := s.adder.cluster.lister
	if pins == nil {
		return nil
	}
	_, _ = pins.ReadAt(ctx, api.ReadPoint{Consistent: true}) // a stale pinset costs only transfers
	namespace, counts := api.CallerOf(ctx).In(), map[peer.ID]int{}
	for _, c := range append(reuse.Sample(omitted, maxLinkedPins), root) {
		if pin, err := pins.AllocationIn(ctx, namespace, api.NewCid(c)); err == nil {
			for _, id := range pin.Allocations {
				counts[id]++
			}
		}
	}
	if name := s.plan.params.Name; len(counts) == 0 && name != "" {
		return newestHolders(pins.Allocations(ctx, api.PinFilter{Namespace: namespace, Name: name}))
	}
	return slices.SortedStableFunc(slices.Values(slices.Sorted(maps.Keys(counts))), func(a, b peer.ID) int { return counts[b] - counts[a] })
}

// newestHolders returns the holders of the newest pin, or none if there are more than maxSameName.
func newestHolders(pins iter.Seq2[api.Pin, error]) []peer.ID {
	newest, count := api.Pin{}, 0
	for pin, err := range pins {
		if count++; err != nil || count > maxSameName {
			return nil
		}
		if !pin.LastRequested().Before(newest.LastRequested()) {
			newest = pin
		}
	}
	return newest.Allocations
}
