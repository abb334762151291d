package index

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
)

const (
	concurrentManifests = 4
	manifestTimeout     = 30 * time.Second
)

// Load makes the index of a layout match its shards in the pinset. It indexes all that it can, and then fails
// with code unavailable if a manifest was unreadable. progress, if not nil, is called after each new shard.
func (x *Index) Load(ctx context.Context, layout string, progress func()) error {
	_, err := x.load(ctx, layout, progress)
	return err
}

func (x *Index) load(ctx context.Context, layout string, progress func()) (*layoutState, error) {
	x.mu.Lock()
	s, err := x.open()
	if err != nil {
		x.mu.Unlock()
		return nil, err
	}
	state := cmp.Or(x.layouts[layout], &layoutState{})
	x.layouts[layout] = state
	state.loads++
	x.mu.Unlock()
	defer func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		state.loads--
	}()
	missing, err := x.compare(s, layout)
	if err != nil {
		return nil, err
	}
	var group errgroup.Group
	var reporting sync.Mutex
	group.SetLimit(concurrentManifests)
	for _, shard := range missing {
		if ctx.Err() != nil {
			break
		}
		group.Go(func() error {
			err := x.loadShard(ctx, s, place{layout, shard})
			if err == nil && progress != nil {
				reporting.Lock()
				defer reporting.Unlock()
				progress()
			}
			return err
		})
	}
	return state, cmp.Or(group.Wait(), context.Cause(ctx))
}

// compare removes the shards that have left the pinset, and returns those that are not indexed.
func (x *Index) compare(s *store, layout string) (missing []cid.Cid, err error) {
	indexed, err := s.shards(layout)
	if err != nil {
		return nil, err
	}
	for shard, err := range x.deps.Pinset.Shards(layout) {
		if err != nil {
			return nil, err
		}
		if !indexed[shard.Cid.Cid] && hasContent(shard) {
			missing = append(missing, shard.Cid.Cid)
		}
		delete(indexed, shard.Cid.Cid)
	}
	for gone := range indexed {
		err = cmp.Or(err, s.remove(place{layout, gone}))
	}
	return missing, err
}

// hasContent reports whether a shard has blocks of its pin, and not parity.
func hasContent(shard api.Pin) bool {
	return shard.Stripe == nil || slices.Index(shard.Stripe.Shards, shard.Cid) < shard.Stripe.Erasure.Data()
}

func (x *Index) loadShard(ctx context.Context, s *store, p place) error {
	var m manifest.Manifest
	data, err := x.readManifest(ctx, p.shard)
	if err == nil {
		m, err = manifest.Decode(data)
	}
	if err == nil && m.Layout != p.layout {
		err = fmt.Errorf("its manifest is of layout %.64q", m.Layout)
	}
	if err != nil {
		return api.Errorf(api.CodeUnavailable, "cannot read shard %s: %w; check its holders with 'cluster-ctl health check'", p.shard, err)
	}
	return s.add(p, m.Blocks, data)
}

func (x *Index) readManifest(ctx context.Context, c cid.Cid) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	shard, _, err := x.deps.Pinset.Get(c)
	if err != nil {
		return nil, err
	}
	if shard.Stripe != nil {
		return x.deps.Stripes.Manifest(ctx, *shard.Stripe, slices.Index(shard.Stripe.Shards, shard.Cid))
	}
	if data, err := x.deps.LocalBlock(ctx, c); err == nil {
		return data, nil
	}
	b, err := x.deps.Peers().Find(ctx, c, shard.Allocations)
	if err != nil {
		return nil, err
	}
	return b.RawData(), nil
}
