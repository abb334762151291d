package node

import (
	"fmt"
	"testing"
	"testing/synctest"

	blocks "github.com/ipfs/go-block-format"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/internal/dag"
)

// Roots that are waited for at the same time are one batch, as far as it has room.
func TestRootsAreGathered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRootBatcher()
		const beyond = 100
		for i := range maxRootBatch + beyond {
			go r.get(t.Context(), rawBlock(t, fmt.Append(nil, i)).Cid(), nil)
		}
		for _, want := range []int{maxRootBatch, beyond} {
			if wants, _ := r.nextBatch(t.Context()); len(wants) != want {
				t.Fatalf("a batch has %d roots, want %d", len(wants), want)
			}
		}
	})
}

// The small pins of a batch cost their holder one request. What a batch has depends on the clock,
// so the test gathers it: TestRootsAreGathered has that part.
func TestSmallPinsShareRequest(t *testing.T) {
	const count = 100
	var all []blocks.Block
	for i := range count {
		all = append(all, rawBlock(t, fmt.Append(nil, "small pin ", i)))
	}
	holder := &member{blocks: all}
	c := testConfig(t)
	c.Lend = holder.lend
	sink, err := New(c, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	batcher := sink.roots
	for range maxRootBatches { // so that the node gathers no batch itself
		batcher.slots <- struct{}{}
	}
	defer runNode(t, sink)()
	sink.Peer(holder.infos())
	ctx := testContext(t)
	var fetches errgroup.Group
	for _, b := range all {
		fetches.Go(func() error { return sink.Fetch(ctx, dataPin(b.Cid()), holder.infos(), nil, nil) })
	}
	ended := make(chan error, 1)
	go func() { ended <- fetches.Wait() }()
	wants := map[string][]rootWant{}
	for len(wants) < count {
		select {
		case w := <-batcher.wants:
			wants[dag.Key(w.cid)] = []rootWant{w}
		case err := <-ended:
			t.Fatalf("%d of %d fetches have waited for a batch: %v", len(wants), count, err)
		}
	}
	batcher.fetch(ctx, sink, sink.ops.current(), wants)
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	if requested := holder.asked(); len(requested[0]) != count {
		t.Errorf("%d pins took %d requests, the first for %d of them", count, len(requested), len(requested[0]))
	}
}
