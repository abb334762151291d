package blocktransfer

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// striped returns a client whose stripes have some blocks, and the number of times that it has tried them.
func striped(w *fakePeers, coded ...blocks.Block) (Peers, *int) {
	p, calls := w.client(), new(int)
	p.Stripes = func() StripeReader {
		return func(_ context.Context, wanted []cid.Cid, deliver func(blocks.Block) bool) error {
			*calls++
			for _, b := range coded {
				if slices.Contains(wanted, b.Cid()) && !deliver(b) {
					break
				}
			}
			return nil
		}
	}
	return p, calls
}

func TestOnlyScatteredReadsTurnToStripes(t *testing.T) {
	for _, holders := range []int{1, 4} {
		synctest.Test(t, func(t *testing.T) {
			w, content := &fakePeers{has: map[peer.ID][]blocks.Block{}}, []blocks.Block(nil)
			for i := range 40 {
				b, id := block(fmt.Sprint(i)), peer.ID(fmt.Sprint(i%holders))
				content, w.has[id] = append(content, b), append(w.has[id], b)
			}
			p, calls := striped(w, content...)
			reading := p.NewSession()
			for i, b := range content {
				clear(w.asked)
				got, err := read(t, reading, b)
				if want := holders > 1 && i >= manySearches; err != nil || len(got) != 1 || (*calls > 0) != want || (len(w.asked) == 0) != want {
					t.Fatalf("block %d from %d holders: %v, asked %v and %d times the stripes", i, holders, err, w.asked, *calls)
				}
			}
		})
	}
}

func TestStripesSupplyWhatNoPeerHas(t *testing.T) {
	a, b := block("a"), block("b")
	p, _ := striped(&fakePeers{has: map[peer.ID][]blocks.Block{"one": {b}}}, a)
	if got, err := read(t, p.NewSession(), a, b, block("c")); len(got) != 2 || api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("read %q, %v", got, err)
	}
	gathered := 0
	if !p.Gather(t.Context(), []cid.Cid{a.Cid(), b.Cid()}, nil, func(blocks.Block) bool { gathered++; return true }) || gathered != 2 {
		t.Errorf("gathered %d blocks", gathered)
	}
}
