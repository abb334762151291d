package node

import (
	"fmt"
	"sync"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"
)

// patient is the config of a node that asks often, for when its dials fail.
func patient(t *testing.T) Config {
	c := testConfig(t)
	c.StallTimeout, c.StallLimit = 2*time.Second, 20
	return c
}

// TestSimultaneousDials: two nodes that dial one another at the same moment, 200 times, can
// fetch from one another each time. Now and then both dials fail, and the nodes dial again.
func TestSimultaneousDials(t *testing.T) {
	a, b := start(t, patient(t)), start(t, patient(t))
	acquaint(a, b)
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

// TestFetchesDialAtOnce: 200 fetches begin at one moment, half of them on each of two nodes
// that are not connected, and all end.
func TestFetchesDialAtOnce(t *testing.T) {
	a, b := start(t, patient(t)), start(t, patient(t))
	for _, pair := range [][2]*Node{{a, b}, {b, a}} {
		var files []blocks.Block
		for i := range 100 {
			files = append(files, rawBlock(t, fmt.Append(nil, pair[0].ID(), i)))
		}
		if err := pair[0].PutBlocks(t.Context(), files); err != nil {
			t.Fatal(err)
		}
	}
	acquaint(a, b)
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
