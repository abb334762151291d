package node

import (
	"fmt"
	"testing"
	"testing/synctest"

	blocks "github.com/ipfs/go-block-format"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// Concurrent root requests form one batch, up to its size limit.
func TestRootsAreBatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRootBatcher()
		const beyond = 100
		for i := range maxRootBatch + beyond {
			go r.get(t.Context(), rootWant{cid: rawBlock(t, fmt.Append(nil, i)).Cid()})
		}
		for _, want := range []int{maxRootBatch, beyond} {
			if wants, _ := r.nextBatch(t.Context()); len(wants) != want {
				t.Fatalf("a batch has %d roots, want %d", len(wants), want)
			}
		}
	})
}

// A batch of small pins costs its holder one request. Batching depends on timing, so this test
// builds the batch itself; see TestRootsAreBatched.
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
	for range maxRootBatches { // keep the node from starting batches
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
