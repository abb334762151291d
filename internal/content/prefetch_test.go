package content_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/restseam"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

func TestDownloadOverlapsItsReadIndex(t *testing.T) {
	const text = "the file's bytes"
	for name, test := range map[string]struct {
		index, want   time.Duration
		before, after bool // the pinset permits the read
		fetches       bool
		checks        int64
	}{
		"index first":    {roundTrip / 2, 5*time.Millisecond + roundTrip, true, true, true, 2},
		"blocks first":   {2 * roundTrip, 2 * roundTrip, true, true, true, 2},
		"nearby leader":  {time.Millisecond, time.Millisecond + roundTrip, true, true, true, 1},
		"just pinned":    {roundTrip, 2 * roundTrip, false, true, true, 2},
		"just unpinned":  {2 * roundTrip, 2 * roundTrip, true, false, true, 2},
		"unpinned early": {roundTrip / 2, roundTrip / 2, true, false, false, 2},
		"never pinned":   {2 * roundTrip, 2 * roundTrip, false, false, false, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, began := newDistant(t), time.Now()
				root := d.numbered(d.numbered(d.chunked([]byte(text))))
				size, err := root.Size()
				d.must(err)
				var permitted atomic.Bool
				var checks atomic.Int64
				permitted.Store(test.before)
				d.deps.MaxConcurrent = 1
				d.deps.Permit = func(context.Context, api.Cid) (api.PinMode, error) {
					if checks.Add(1); !permitted.Load() {
						return "", api.ErrNotFound
					}
					return api.ModeRecursive, nil
				}
				refresh := func(ctx context.Context) bool {
					defer permitted.Store(test.after)
					return backoff.Sleep(ctx, test.index)
				}
				response, reader := httptest.NewRecorder(), content.New(d.deps)
				config := restapi.Config{Content: reader, Refresh: refresh, Early: restseam.Early{Path: reader.Prefetch}}
				restapi.New(&fake.Service{}, nil, config).ServeHTTP(response,
					httptest.NewRequestWithContext(caller.Self(t.Context()), http.MethodGet, "/content/file/ipfs/"+root.Cid().String()+"/000/000", nil))
				if took := time.Since(began).Truncate(time.Millisecond); took != test.want {
					t.Errorf("took %s, want %s", took, test.want)
				}
				if served := strings.Contains(response.Body.String(), text); served != test.after || !served && response.Code != http.StatusNotFound {
					t.Errorf("status %d: %s", response.Code, response.Body)
				}
				if sent := d.sent.Load(); sent > 0 != test.fetches || sent > int64(size) || checks.Load() != test.checks {
					t.Errorf("fetched %d bytes, and checked the permission %d times", sent, checks.Load())
				}
			})
		})
	}
}

func TestPrefetchNeedsACaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t)
		path := api.Path("/ipfs/" + d.numbered(d.chunked([]byte("the file's bytes"))).Cid().String() + "/000")
		fetches := func(ctx context.Context) bool {
			content.New(d.deps).Prefetch(ctx, path, func() { time.Sleep(3 * roundTrip) })()
			return d.sent.Load() > 0
		}
		if without, with := fetches(t.Context()), fetches(caller.Self(t.Context())); without || !with {
			t.Errorf("fetched without a caller: %t, with one: %t", without, with)
		}
	})
}
