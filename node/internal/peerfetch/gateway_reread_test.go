package peerfetch

import (
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
)

// silentBitswap has no block.
type silentBitswap struct{ exchange.Fetcher }

func (silentBitswap) GetBlocks(context.Context, []cid.Cid) (<-chan blocks.Block, error) {
	return nil, nil
}

func TestStreamResumesAtAGatewayOfRoots(t *testing.T) {
	for name, first := range map[string]int{"from the root": 0, "in a later attempt": 30} {
		synctest.Test(t, func(t *testing.T) {
			cars := 0
			r := newGatewayRig(t, func(r *gatewayRig, q *http.Request, a *http.Response) error {
				if r.cidOf(q) != r.root {
					a.StatusCode = http.StatusNotFound
				} else if wantsCAR(q) {
					if cars++; cars == 1 {
						a.Body = io.NopCloser(io.LimitReader(a.Body, 40_000))
					}
				}
				return nil
			}, "odd")
			fetcher := r.NewFetcher("", r.root, func() exchange.Fetcher { return silentBitswap{} }, noMemberHas, new(sourcegateway.Order))
			defer fetcher.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for i, b := range r.below(r.root)[first:] {
				if got, err := fetcher.GetBlock(ctx, b.Cid()); err != nil || got.Cid() != b.Cid() {
					t.Fatalf("%s: block %d: %v; %s", name, first+i, err, fetcher.Problems())
				}
			}
			if r.requests.Load() > 10 {
				t.Errorf("%s: %d requests", name, r.requests.Load())
			}
		})
	}
}
