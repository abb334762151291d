package node

import (
	"fmt"
	"sync"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// quickRetryConfig returns the config of a node that retries stalled fetches often.
func quickRetryConfig(t *testing.T) Config {
	c := testConfig(t)
	c.StallTimeout, c.StallLimit = 2*time.Second, 20
	return c
}

// dialUntilConnected connects two nodes. A single dial can fail if the other node dials at the same time.
func dialUntilConnected(t testing.TB, from, to *Node) {
	t.Helper()
	ctx, o := testContext(t), from.ops.current()
	for {
		clearBackoff(o, info(to))
		err := o.core.PeerHost.Connect(ctx, info(to))
		if err == nil {
			return
		}
		if !backoff.Sleep(ctx, 20*time.Millisecond) {
			t.Fatal(err)
		}
	}
}

// Two nodes that dial each other simultaneously can always fetch from each other, even when both dials
// fail.
func TestSimultaneousDials(t *testing.T) {
	slow.Test(t)
	a, b := start(t, quickRetryConfig(t)), start(t, quickRetryConfig(t))
	joinCluster(a, b)
	for round := range 200 {
		var both sync.WaitGroup
		for _, pair := range [][2]*Node{{a, b}, {b, a}} {
			_ = pair[0].ops.open.core.PeerHost.Network().ClosePeer(pair[1].ID())
		}
		for _, pair := range [][2]*Node{{a, b}, {b, a}} {
			both.Go(func() { _ = pair[0].ops.open.core.PeerHost.Connect(t.Context(), info(pair[1])) })
		}
		both.Wait()
		for i, pair := range [][2]*Node{{a, b}, {b, a}} {
			file := rawBlock(t, fmt.Append(nil, round, i))
			if err := pair[0].PutBlocks(t.Context(), []blocks.Block{file}); err != nil {
				t.Fatal(err)
			}
			if err := pair[1].Fetch(t.Context(), dataPin(file.Cid()), []peer.AddrInfo{info(pair[0])}, nil, nil); err != nil {
				t.Errorf("round %d: %v", round, err)
			}
		}
	}
}

// All of 200 simultaneous fetches between two disconnected nodes complete.
func TestFetchesDialAtOnce(t *testing.T) {
	a, b := start(t, quickRetryConfig(t)), start(t, quickRetryConfig(t))
	for _, pair := range [][2]*Node{{a, b}, {b, a}} {
		var files []blocks.Block
		for i := range 100 {
			files = append(files, rawBlock(t, fmt.Append(nil, pair[0].ID(), i)))
		}
		if err := pair[0].PutBlocks(t.Context(), files); err != nil {
			t.Fatal(err)
		}
	}
	joinCluster(a, b)
	var all sync.WaitGroup
	for _, pair := range [][2]*Node{{a, b}, {b, a}} {
		_ = pair[0].ops.open.core.PeerHost.Network().ClosePeer(pair[1].ID()) // it may not have dialled yet
		for i := range 100 {
			all.Go(func() {
				file := rawBlock(t, fmt.Append(nil, pair[0].ID(), i))
				if err := pair[1].Fetch(testContext(t), dataPin(file.Cid()), []peer.AddrInfo{info(pair[0])}, nil, nil); err != nil {
					t.Errorf("fetch %d: %v", i, err)
				}
			})
		}
	}
	all.Wait()
}
