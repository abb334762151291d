package orbitdb

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
)

func (c *memoryCluster) Recover(_ context.Context, id api.Cid, _ bool) (api.GlobalPinInfo, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stuck == id {
		c.stuck = api.Cid{}
	}
	return api.GlobalPinInfo{}, nil
}

// restored runs a test on a database whose index is pinned, but exists nowhere. The writer is online.
func restored(t *testing.T, test func(*testing.T, pinned)) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t)
		p.cluster.stuck = p.first.Indexes[0]
		delete(p.deps.Node.(*memoryNode).blocks, hashOf(p.cluster.stuck.Cid))
		test(t, p)
	})
}

func TestLostIndexIsNotReplacedByAnEmptyOne(t *testing.T) {
	restored(t, func(t *testing.T, p pinned) {
		db, err := p.Pin(t.Context(), api.OrbitDBRequest{Manifest: p.manifest()})
		if api.CodeOf(err) != api.CodeUnavailable || len(p.cluster.pins) != 1 {
			t.Errorf("%+v, %v", db, err)
		}
	})
}

func TestSameHeadsRebuildALostIndex(t *testing.T) {
	restored(t, func(t *testing.T, p pinned) {
		if db, err := p.add(t, p.first.Heads[0]); err != nil || len(db.Incomplete) > 0 {
			t.Errorf("%+v, %v", db, err)
		}
		p.check(t, 1, p.first.Heads...)
	})
}

func TestIndexesWithoutACopyAreReported(t *testing.T) {
	restored(t, func(t *testing.T, p pinned) {
		if db, err := p.add(t, p.log.Fill(ann, 1)); err != nil || !slices.Equal(db.Incomplete, p.first.Indexes) {
			t.Errorf("beside a new index: %+v, %v", db, err)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t)
		p.cluster.stuck = p.first.Indexes[0]
		if db, err := p.Get(t.Context(), p.manifest()); err != nil || !slices.Equal(db.Incomplete, p.first.Indexes) {
			t.Errorf("with a readable root: %+v, %v", db, err)
		}
	})
}
