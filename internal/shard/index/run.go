package index

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// Rounds are minPause apart, and pausePerPin more for each sharded pin, because each lists them all.
	minPause    = 2 * time.Second
	pausePerPin = time.Millisecond
	maxRetry    = 30 * time.Second
)

// Run loads the complete layouts of the pins that are allocated to this peer or whose root it serves, and drops
// the layouts of other pins, until ctx ends. For layouts without a pin, see keepOrphans.
func (x *Index) Run(ctx context.Context) {
	_, err := x.deps.FS.Stat(x.deps.Dir)
	for stored, retry := err == nil, time.Duration(0); ; stored = false {
		changed := x.deps.Pinset.Changed()
		pins, err := x.round(ctx, stored)
		worker.Report(ctx, err)
		if retry = min(retry+time.Second, maxRetry); err == nil {
			retry = 0
		}
		if !backoff.Sleep(ctx, max(retry, minPause+time.Duration(pins)*pausePerPin)) {
			return
		}
		if err != nil {
			continue
		}
		select {
		case <-changed:
		case <-x.wake:
		case <-ctx.Done():
			return
		}
	}
}

// round returns the number of sharded pins. stored says that an earlier run has left a database.
func (x *Index) round(ctx context.Context, stored bool) (pins int, err error) {
	unwanted, err := x.known(stored) // before the pinset is read, so that the layout of a newer pin is not dropped
	if err != nil {
		return 0, err
	}
	var incomplete []api.Sharding
	owned := map[string]bool{}
	for pin, err := range x.deps.Pinset.ShardedPins() {
		if err != nil {
			return pins, err
		}
		owned[pin.Sharding.Layout], owned[pin.Sharding.Target().Layout] = true, true
		// A node that gets the root from this peer does not look for the pin's holders.
		if pins++; !pin.AllocatedTo(x.deps.Self) && !(pin.Sharding.State == api.ShardsStored && x.deps.Serves(ctx, pin.Cid.Cid)) {
			continue
		}
		if (pin.Sharding.Complete() || pin.Sharding.Erasure != "" && pin.Sharding.Shards > 0) && !unwanted[pin.Sharding.Layout].complete {
			incomplete = append(incomplete, *pin.Sharding)
		}
		delete(unwanted, pin.Sharding.Layout)
		if base := pin.Sharding.Base; base != "" { // the build may have to decode its stripes
			if !unwanted[base].complete {
				incomplete = append(incomplete, api.Sharding{Layout: base})
			}
			delete(unwanted, base)
		}
		if next := pin.Sharding.Next; next != nil {
			if next.Shards > 0 && !unwanted[next.Layout].complete {
				incomplete = append(incomplete, *pin.Sharding.Target())
			}
			delete(unwanted, next.Layout)
		}
	}
	orphans, err := x.keepOrphans(owned, unwanted)
	if err != nil {
		return pins, err
	}
	return pins, x.update(ctx, unwanted, append(incomplete, orphans...))
}

// update drops some layouts and loads others.
func (x *Index) update(ctx context.Context, unwanted map[string]layoutState, incomplete []api.Sharding) (err error) {
	for _, layout := range slices.Sorted(maps.Keys(unwanted)) {
		err = cmp.Or(err, x.drop(ctx, layout))
	}
	for _, layout := range incomplete {
		err = cmp.Or(err, x.complete(ctx, layout))
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if s := x.store.Load(); s != nil && len(x.layouts) == 0 {
		err = cmp.Or(err, x.discard())
	} else if s != nil {
		s.flush()
	}
	return err
}

// known returns the layouts in the database.
func (x *Index) known(stored bool) (map[string]layoutState, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !stored && x.store.Load() == nil {
		return nil, nil
	}
	_, err := x.open()
	known := map[string]layoutState{}
	for layout, state := range x.layouts {
		known[layout] = *state
	}
	return known, err
}

func (x *Index) complete(ctx context.Context, of api.Sharding) error {
	found := uint64(0) // an import adds the shards after their pin
	for _, err := range x.deps.Pinset.Shards(of.Layout) {
		if found++; err != nil {
			return err
		}
	}
	state, err := x.load(ctx, of.Layout, nil)
	if api.CodeOf(err) == api.CodeUnavailable {
		return worker.Expected(err) // the pin's status reports it
	} else if err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	state.complete = found >= of.Shards
	return nil
}

// drop removes a layout, unless Load is called for it meanwhile.
func (x *Index) drop(ctx context.Context, layout string) error {
	s := x.forget(layout)
	if s == nil {
		return nil
	}
	shards, err := s.shards(layout)
	for shard := range shards {
		x.mu.Lock()
		if x.layouts[layout] == nil && ctx.Err() == nil {
			err = cmp.Or(err, s.remove(place{layout, shard}))
		}
		x.mu.Unlock()
	}
	return err
}

// forget returns the database from which to remove a layout, or nil if that must wait for a later round.
func (x *Index) forget(layout string) *store {
	x.mu.Lock()
	defer x.mu.Unlock()
	if state := x.layouts[layout]; state != nil && state.loads > 0 {
		x.notify()
		return nil
	}
	delete(x.layouts, layout)
	return x.store.Load()
}
