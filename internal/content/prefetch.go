package content

import (
	"context"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// prefetchDelay is how long a prefetch waits before it starts. A request that gets a nearby leader's read index
// sooner would gain little, and resolve its path twice.
const prefetchDelay = 5 * time.Millisecond

// newPrefetcher returns the Reader for Prefetch, or nil without a cache. It counts its requests apart, so that they
// take no download's place, and it asks only members, because blocks from the network are stored.
func newPrefetcher(deps Deps) *Reader {
	if deps.Cache == nil {
		return nil
	}
	deps.Network = false
	return &Reader{deps: deps, byNamespace: map[string]int{}}
}

// Prefetch is restseam.Early.Path. It resolves an /ipfs path if Permit and the denylists allow that now, and
// leaves only blocks in the cache. A later read shares a fetch that is still in progress, and makes all checks itself.
func (r *Reader) Prefetch(ctx context.Context, path api.Path, wait func()) (stop func()) {
	if r.prefetcher == nil || !strings.HasPrefix(string(path), "/ipfs/") {
		wait()
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	start := time.AfterFunc(prefetchDelay, func() {
		defer close(done)
		_, _ = r.prefetcher.Stat(ctx, path) // the read finds any error again
	})
	if wait(); start.Stop() {
		return cancel
	}
	return func() { cancel(); <-done }
}
