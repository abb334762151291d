package pintracker

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
)

func TestFailedPinIsExplainedToCustomers(t *testing.T) {
	for want, failure := range map[string]error{
		"write [path]: input/output error":       api.Errorf(api.CodeInternal, "write /srv/peer/7.pack: input/output error"),
		"nobody has it; this cluster is private": api.Errorf(api.CodeUnavailable, "nobody has it").Because(api.ReasonNoProviders),
	} {
		bubble(t, func(t *testing.T, r *rig) {
			r.peer = &trackerseam.Peer{Store: trackerseam.Store{Finding: func(cid.Cid) string { return "this cluster is private" }}}
			r.node.fetch = func(context.Context, api.Pin, func(blocks, bytes uint64)) error { return failure }
			r.start()
			defer r.stop()
			r.source.pin(nthCid(1), api.ModeRecursive, "", self)
			time.Sleep(100 * time.Millisecond)
			if got := r.want(nthCid(1), api.StatusPinError).Error; !strings.HasSuffix(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
