package peerread

import (
	"context"
	"errors"
	"testing"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// The network does not learn of the blocks that the members supply, even right after a miss.
func TestNetworkIsAskedOnlyForWhatMembersLack(t *testing.T) {
	w := newWorld()
	held, outside := put(w.held, "held"), put(w.outside, "outside")
	r := New(Options{NewSession: func() contract.Reading { return w.read }, Network: func(_ context.Context, id cid.Cid) ([]byte, error) {
		if id != outside {
			t.Errorf("the network was asked for %s", id)
		}
		return []byte("outside"), nil
	}})
	for range 2 {
		if got := r.Read(t.Context(), []cid.Cid{held, held, outside}); len(got) != 2 || got[held].Block == nil || got[outside].Block == nil {
			t.Errorf("%+v", got)
		}
	}
}

func TestMembersOnly(t *testing.T) {
	w := newWorld()
	held, outside := put(w.held, "held"), put(w.outside, "outside")
	service := MembersOnly(w.service.Blockstore(), func(_ context.Context, _ cid.Cid, err error) error { return err })
	ctx := WithoutStoring(t.Context(), w.read)
	for range 2 {
		if _, err := service.GetBlock(ctx, held); err != nil || w.asked.Load() != 1 {
			t.Errorf("%v after %d requests", err, w.asked.Load())
		}
	}
	if b := <-service.GetBlocks(ctx, []cid.Cid{held}); b == nil || w.stores(t, held) {
		t.Errorf("block %v, stored %t", b, w.stores(t, held))
	}
	if _, err := service.GetBlock(ctx, outside); !errors.Is(err, api.ErrUnavailable) {
		t.Errorf("an outside block: %v", err)
	}
	if _, err := service.GetBlock(t.Context(), held); !ipld.IsNotFound(err) {
		t.Errorf("without a source: %v", err)
	}
}
