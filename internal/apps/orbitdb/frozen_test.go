package orbitdb

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// frozenHolder is a cluster whose status queries wait for a holder until they time out.
type frozenHolder struct{ Cluster }

func (c frozenHolder) Status(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	if !backoff.Sleep(ctx, 5*time.Second) {
		return api.GlobalPinInfo{}, ctx.Err()
	}
	return c.Cluster.Status(ctx, id, local)
}

func TestReadWithFrozenHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t)
		p.deps.Cluster = frozenHolder{p.cluster}
		began := time.Now()
		db, err := p.Get(t.Context(), p.manifest())
		if err != nil || !slices.Equal(db.Heads, p.first.Heads) || len(db.Incomplete) > 0 || time.Since(began) > time.Second {
			t.Errorf("after %s: %+v, %v", time.Since(began), db, err)
		}
	})
}
