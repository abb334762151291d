package peerfetch

import (
	"context"
	"net/http"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

func TestSlowGatewayDelivers(t *testing.T) {
	for _, delay := range []time.Duration{18 * time.Second, 30 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			r := newGatewayRig(t, func(_ *gatewayRig, q *http.Request, _ *http.Response) error {
				backoff.Sleep(q.Context(), delay)
				return q.Context().Err()
			}, "odd")
			if r.readAll(); r.requests.Load() != 2 {
				t.Errorf("%s: %d requests", delay, r.requests.Load())
			}
		})
	}
}

// problemsOf searches for a block for 20 seconds.
func (r *gatewayRig) problemsOf(c cid.Cid) string {
	ctx, cancel := context.WithTimeout(r.t.Context(), 20*time.Second)
	defer cancel()
	reader := r.NewReader("", true)
	defer reader.Release()
	reader.Find(ctx, []cid.Cid{c}, c)
	return reader.Problems()
}

func TestRetiredGateway(t *testing.T) {
	const past, future = "Fri, 31 Dec 1999 00:00:00 GMT", "Mon, 03 Jan 2000 00:00:00 GMT"
	const retired = "source gateway 1 has retired; replace it in ipfs.source_gateways"
	for _, test := range []struct {
		status   int
		header   http.Header
		want     string
		requests int64 // for two pins
	}{
		{429, http.Header{"Sunset": {past}, "Retry-After": {"3600"}}, retired, 1},
		{429, http.Header{"Sunset": {past}}, retired, 1},
		{429, http.Header{"Sunset": {future}, "Date": {"Tue, 04 Jan 2000 00:00:00 GMT"}}, retired, 1},
		{410, http.Header{"Sunset": {past}}, retired, 2},
		{410, nil, "source gateway 1 answered 410 Gone: it has retired or blocks this content; list another in ipfs.source_gateways", 2},
		{429, http.Header{"Sunset": {future}, "Retry-After": {"3600"}}, "source gateway 1 answered 429 Too Many Requests and asks to wait", 1},
		{429, http.Header{"Sunset": {"soon"}, "Retry-After": {"3600"}}, "source gateway 1 answered 429 Too Many Requests and asks to wait", 1},
		{404, http.Header{"Sunset": {past}}, "source gateway 1 answered 404", 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newGatewayRig(t, answering(test.status, test.header, nil), "odd")
			first, second := r.problemsOf(r.root), r.problemsOf(r.root)
			if !strings.HasPrefix(first, test.want) || second != first || r.requests.Load() != test.requests {
				t.Errorf("%d %v: %q, then %q, after %d requests", test.status, test.header, first, second, r.requests.Load())
			}
		})
	}
}

func TestRetiredGatewayIsNotWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newGatewayRig(t, answering(429, http.Header{"Sunset": {"Fri, 31 Dec 1999 00:00:00 GMT"}, "Retry-After": {"3600"}}, nil), "odd")
		r.problemsOf(r.root)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := r.listed()[0].block(ctx, "", r.root); err == nil || ctx.Err() != nil {
			t.Errorf("%v, %v", err, ctx.Err())
		}
	})
}

// Gateways answer 410 for blocked content, which any customer can pin.
func TestBlockedContentAffectsNoOtherPin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		blocked := merkledag.NewRawNode([]byte("blocked")).Cid()
		r := newGatewayRig(t, func(_ *gatewayRig, q *http.Request, a *http.Response) error {
			if path.Base(q.URL.Path) == blocked.String() {
				a.StatusCode = http.StatusGone
			}
			return nil
		}, "odd")
		r.problemsOf(blocked)
		r.readAll()
	})
}
