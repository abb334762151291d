package mirror

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/internal/testing/workertest"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	registry "github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

type refusingCluster struct {
	*world
	code api.Code
}

func (c refusingCluster) Pin(context.Context, api.PinRequest) (api.PinResult, error) {
	return api.PinResult{}, api.Errorf(c.code, "refused")
}

// An index that cannot be pinned is the worker's error, unless the tenant is the cause.
func TestPublisherReportsErrors(t *testing.T) {
	for code, reported := range map[api.Code]bool{api.CodeNoSpace: true, api.CodeOverQuota: false} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld()
			w.records = recordtest.Table(t)
			deps := w.deps()
			deps.Cluster = refusingCluster{w, code}
			p := NewPublisher(deps, &w.owned, w, func() []byte { return []byte("secret") })
			workers := workertest.Start(t, registry.Loop("publications", p.Lead))
			if _, err := p.Publish(caller.Self(t.Context())); err != nil {
				t.Fatal(err)
			}
			w.pass(time.Minute)
			if status := workers.Status("publications"); (status.Failures > 0) != reported {
				t.Errorf("%s: %+v", code, status)
			}
		})
	}
}
