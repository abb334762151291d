package providers

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/node/internal/httpguard"
)

const (
	lookupTimeout = 15 * time.Second // for the routers' answers
	dialTimeout   = 10 * time.Second // for the dials that have not ended by then
	maxDials      = 8                // concurrent dials of a lookup
	maxFound      = 100              // providers that a lookup tries
	maxReached    = 10               // connected providers that end a lookup, as in Kubo
)

// lookup is one round of asking the routers and dialling what they name.
type lookup struct {
	finder    *Finder
	redial    bool          // ignore earlier failures to dial the providers
	connected func(peer.ID) // called once for each provider that is reached

	mu      sync.Mutex
	found   map[peer.ID]bool // true if it was reached
	reached int
	private bool // an address was not tried because it is private
}

// run looks up all keys at once.
func (l *lookup) run(ctx context.Context, keys []cid.Cid) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout+dialTimeout)
	defer cancel()
	asking, stop := context.WithTimeout(ctx, lookupTimeout)
	defer stop()
	candidates := make(chan peer.AddrInfo, maxFound)
	var routers, dials sync.WaitGroup
	for _, key := range keys {
		routers.Go(func() {
			for provider := range l.finder.router.FindProvidersAsync(asking, key, maxFound) {
				if l.add(provider.ID) {
					select {
					case candidates <- provider:
					case <-asking.Done():
					}
				}
			}
		})
	}
	for range maxDials {
		dials.Go(func() {
			for provider := range candidates {
				if ctx.Err() == nil && l.dial(ctx, provider) >= maxReached {
					cancel()
				}
			}
		})
	}
	routers.Wait()
	close(candidates)
	dials.Wait()
}

// add counts a provider, and reports whether to dial it. Another router may know other addresses of the same one.
func (l *lookup) add(id peer.ID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	reached, known := l.found[id]
	if reached || id == l.finder.network.Self() || !known && len(l.found) >= maxFound {
		return false
	}
	l.found[id] = false
	return true
}

// dial connects to a provider, and returns how many the lookup has reached.
func (l *lookup) dial(ctx context.Context, provider peer.AddrInfo) int {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if l.redial {
		l.finder.network.ClearBackoff(provider.ID)
	}
	err := l.finder.network.Connect(ctx, provider)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.private = l.private || errors.Is(err, httpguard.ErrPrivate); err == nil && !l.found[provider.ID] {
		l.found[provider.ID], l.reached = true, l.reached+1
		l.connected(provider.ID)
	}
	return l.reached
}

// finding says what the lookup has found so far, for a fetch that still lacks block.
func (l *lookup) finding(block cid.Cid) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := "found " + english.Plural(len(l.found), "provider", "")
	switch {
	case len(l.found) == 0:
		return "no provider found"
	case l.reached == 0 && l.private:
		return found + ", none reachable: " + httpguard.ErrPrivate.Error()
	case l.reached == 0:
		return found + ", none reachable"
	}
	return fmt.Sprintf("%s and connected to %d, which %s block %s", found, l.reached,
		english.PluralWord(l.reached, "lacks or withholds", "lack or withhold"), block)
}
