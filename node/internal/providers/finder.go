package providers

import (
	"context"
	"slices"
	"sync"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"
)

// maxMissed is how many roots without a reachable provider are remembered, so that their next lookup is a retry.
const maxMissed = 1 << 16

// Network connects bitswap to providers.
type Network interface {
	Self() peer.ID
	Connect(context.Context, peer.AddrInfo) error
	IsConnectedToPeer(context.Context, peer.ID) bool
	// ClearBackoff lets the next dial of a node proceed although earlier ones failed.
	ClearBackoff(peer.ID)
}

// Finder is the source of providers of a node's bitswap. It is safe for concurrent use.
type Finder struct {
	router  routing.ContentDiscovery
	network Network
	reads   routing.ContentDiscovery
	queue   *queue
	missed  *lru.Cache[cid.Cid, struct{}]

	mu       sync.Mutex
	searches map[cid.Cid][]*Search // the open ones, by root
}

// NewFinder returns a finder that asks router. Sessions that belong to no Search use reads, which must also
// connect to what it finds.
func NewFinder(router routing.ContentDiscovery, network Network, reads routing.ContentDiscovery) *Finder {
	missed, _ := lru.New[cid.Cid, struct{}](maxMissed) // fails only for a size below 1
	return &Finder{router: router, network: network, reads: reads, queue: newQueue(), missed: missed, searches: map[cid.Cid][]*Search{}}
}

func (f *Finder) add(s *Search) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.searches[s.root] = append(f.searches[s.root], s)
}

func (f *Finder) remove(s *Search) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.searches[s.root] = slices.DeleteFunc(f.searches[s.root], func(other *Search) bool { return other == s })
	if len(f.searches[s.root]) == 0 {
		delete(f.searches, s.root)
	}
}

// Finding returns what the last lookup of an open search for root found, or "" if none has ended since its last
// block. f may be nil.
func (f *Finder) Finding(root cid.Cid) string {
	if f == nil {
		return ""
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.searches[root] {
		if finding := s.settledFinding(); finding != "" {
			return finding
		}
	}
	return ""
}

type searchKey struct{}

// WithoutLookups returns a context for bitswap sessions that ask only the connected nodes.
func WithoutLookups(ctx context.Context) context.Context {
	return context.WithValue(ctx, searchKey{}, (*Search)(nil))
}

// FindProvidersAsync is called by a bitswap session that waits for a block. It sends connected providers.
func (f *Finder) FindProvidersAsync(ctx context.Context, block cid.Cid, limit int) <-chan peer.AddrInfo {
	search, ofPin := ctx.Value(searchKey{}).(*Search)
	if !ofPin {
		return f.reads.FindProvidersAsync(ctx, block, limit)
	}
	out := make(chan peer.AddrInfo)
	if search == nil {
		close(out)
		return out
	}
	search.Look(block)
	go func() {
		defer close(out)
		search.feed(ctx, out)
	}()
	return out
}
