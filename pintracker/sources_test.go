package pintracker

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
)

func TestStatusExplainsSourceGateways(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const problems = "source gateway 1 answered 404 Not Found"
		r.node.fetch = func(ctx context.Context, _ api.Pin, _ func(blocks, bytes uint64)) error {
			<-ctx.Done()
			return fmt.Errorf("fetch: %w", sourcegateway.Explain(ctx.Err(), problems))
		}
		c := nthCid(1)
		r.source.pin(c, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		for began := time.Now(); r.status(c).Error == "" && time.Since(began) < time.Hour; {
			time.Sleep(time.Second)
		}
		if got := r.status(c); !strings.HasSuffix(got.Error, "no reachable peer has the content; "+problems) || got.Reason != api.ReasonNoProviders {
			t.Errorf("%+v", got)
		}
	})
}
