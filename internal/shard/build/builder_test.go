package build

import (
	"context"
	"errors"
	"iter"
	"testing"
	"testing/synctest"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

type emptyIndex struct{}

func (emptyIndex) Load(context.Context, string, func()) error { return nil }
func (emptyIndex) SizeIn(string, cid.Cid) (int, bool, error)  { return 0, false, nil }

func TestCancelledBuildExplainsSourceGateways(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const problems = "source gateway 1 answered 404 Not Found"
		b := &Builder{Index: emptyIndex{}, Memory: share.NewMemory(64 << 20)}
		b.Pinset, b.Live = unclaimedPinset{}, func() []peer.ID { return nil }
		b.Stream = func(context.Context, api.Pin, []peer.AddrInfo) contract.Reading {
			return func(ctx context.Context, _ []cid.Cid) iter.Seq2[blocks.Block, error] {
				<-ctx.Done()
				return func(yield func(blocks.Block, error) bool) { yield(nil, sourcegateway.Explain(ctx.Err(), problems)) }
			}
		}
		b.Store = func(ctx context.Context, _ api.Pin, source iter.Seq2[blocks.Block, error]) error {
			for range source {
			}
			return ctx.Err()
		}
		ctx, cancel := context.WithTimeout(t.Context(), pollInterval/2)
		defer cancel()
		pin := api.Pin{Cid: api.NewCid(blocks.NewBlock([]byte("lost")).Cid()), Sharding: &api.Sharding{State: api.ShardsBuilding}}
		if err := b.build(ctx, pin, nil, func(_, _ uint64) {}, nil); !errors.Is(err, context.DeadlineExceeded) || sourcegateway.Problems(err) != problems {
			t.Error(err)
		}
	})
}

type unclaimedPinset struct{ Pinset }

func (unclaimedPinset) ClaimsOn(cid.Cid) ([]api.Claim, error) { return nil, nil }

type builtPinset struct{ unclaimedPinset }

func (builtPinset) Get(cid.Cid) (api.Pin, bool, error) {
	return api.Pin{Sharding: &api.Sharding{State: api.ShardsBuilding, Shards: 1}}, true, nil
}

func TestOvertakenBuildIsNoFailure(t *testing.T) {
	b := &Builder{Index: emptyIndex{}, Pinset: builtPinset{}, Live: func() []peer.ID { return nil },
		Stream: func(context.Context, api.Pin, []peer.AddrInfo) contract.Reading { return nil },
		Store:  func(context.Context, api.Pin, iter.Seq2[blocks.Block, error]) error { return errors.New("refused") }}
	pin := api.Pin{Sharding: &api.Sharding{State: api.ShardsBuilding}}
	if err := b.build(t.Context(), pin, nil, func(_, _ uint64) {}, nil); !errors.Is(err, errSuperseded) {
		t.Error(err)
	}
}
