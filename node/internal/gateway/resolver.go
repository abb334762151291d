package gateway

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/ipfs/boxo/blockservice"
	bsfetcher "github.com/ipfs/boxo/fetcher/impl/blockservice"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/path/resolver"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-unixfsnode"
	dagpb "github.com/ipld/go-codec-dagpb"

	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
)

// cachedPaths remembers the results of boxo's resolver, which reads and decodes the directories from the
// root for each segment of a path. That costs more than sending a small file.
type cachedPaths struct {
	resolver.Resolver
	filter
}

// newResolver returns a resolver of UnixFS and IPLD paths. content must read from a filteredStore.
func newResolver(content blockservice.BlockService, filter filter) cachedPaths {
	nodes := bsfetcher.NewFetcherConfig(content)
	nodes.PrototypeChooser = dagpb.AddSupportToChooser(nodes.PrototypeChooser)
	return cachedPaths{resolver.NewBasicResolver(nodes.WithReifier(unixfsnode.Reify)), filter}
}

func (r cachedPaths) ResolveToLastNode(ctx context.Context, p path.ImmutablePath) (cid.Cid, []string, error) {
	cache, below := peerread.CacheOf(ctx), strings.Join(p.Segments()[2:], "/")
	if cache == nil || below == "" {
		return r.Resolver.ResolveToLastNode(ctx, p)
	}
	isDenied := func(c cid.Cid) bool { return r.denied.Block(c) != nil }
	if known, found := cache.Path(p.RootCid(), below); found && !slices.ContainsFunc(known.Via, isDenied) {
		return known.Target, nil, nil
	}
	var read blockLog
	target, rest, err := r.Resolver.ResolveToLastNode(context.WithValue(ctx, blockLogKey{}, &read), p)
	if err == nil && len(rest) == 0 {
		cache.AddPath(p.RootCid(), below, peerread.Resolution{Target: target, Via: read.ids})
	}
	return target, rest, err
}

// expect lets a member send the blocks of a path together. For a directory, boxo goes on to its index.html.
func expect(ctx context.Context, p string) {
	if strings.HasSuffix(p, "/") {
		p += "index.html"
	}
	peerread.Expect(ctx, p)
}

// blockLog lists the blocks that one resolution reads.
type blockLog struct {
	mu  sync.Mutex
	ids []cid.Cid
}

type blockLogKey struct{}

// logBlock adds a block to the blockLog in ctx, if there is one.
func logBlock(ctx context.Context, c cid.Cid) {
	if log, ok := ctx.Value(blockLogKey{}).(*blockLog); ok {
		log.mu.Lock()
		defer log.mu.Unlock()
		log.ids = append(log.ids, c)
	}
}
