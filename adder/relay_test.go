package adder

import (
	"bytes"
	"context"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

// copyingDisk is a disk that stores what its peer fetches.
type copyingDisk struct{ disk }

func (d copyingDisk) PutBlocks(_ context.Context, batch []blocks.Block) error {
	d.w.mu.Lock()
	defer d.w.mu.Unlock()
	for _, b := range batch {
		d.w.stores[d.id][b.Cid()] = b.RawData()
	}
	return nil
}

// relayTest is an add to first, second and third through a peer in eu/a.
type relayTest struct {
	locations [3]string
	fault     string // of the fetches of second
	sentTo    int    // how many destinations get the content through their streams
}

// source returns the Source of a destination, and counts its fetches from first.
func (r relayTest) source(w *world, id peer.ID, fromFirst *atomic.Int64) *reuse.Source {
	if id == second && r.fault == "older" {
		return nil
	}
	return reuse.NewSource(func(ctx context.Context, from peer.ID, cids []api.Cid) iter.Seq2[api.Block, error] {
		return func(yield func(api.Block, error) bool) {
			if id == second && r.fault == "hangs" {
				<-ctx.Done()
				return
			}
			for _, c := range cids {
				data, err := disk{w, from}.LocalBlock(ctx, c.Cid)
				if id == second && r.fault == "corrupt" {
					data = []byte("other")
				}
				if from == first {
					fromFirst.Add(1)
				}
				if !yield(api.Block{Cid: c, Data: data}, err) {
					return
				}
			}
		}
	})
}

func (r relayTest) run(t *testing.T) {
	w, fromFirst := newWorld(3, first, second, third), new(atomic.Int64)
	locations := map[peer.ID]string{self: "eu/a", first: r.locations[0], second: r.locations[1], third: r.locations[2]}
	for id := range locations {
		w.stores[id] = map[cid.Cid][]byte{}
	}
	a := w.adder(Config{BatchBytes: 8 << 10})
	a.deps.Peer.Location = func(id peer.ID) []string {
		return strings.FieldsFunc(locations[id], func(c rune) bool { return c == '/' })
	}
	a.deps.Reuse = &reuse.Peers{At: func(id peer.ID) reuse.Peer {
		return reuse.Server{Node: copyingDisk{disk{w, id}}, Source: r.source(w, id, fromFirst)}
	}}
	upload := parts(t, part{"f", bytes.NewReader(noise(1, 150<<10))})
	if err := a.Add(t.Context(), upload, smallChunks(), func(api.AddedOutput) error { return nil }); err != nil {
		t.Fatal(err)
	}
	const all = 151 // blocks
	for _, id := range w.placement.Peers {
		if len(w.stores[id]) != all {
			t.Errorf("%s has %d blocks", id, len(w.stores[id]))
		}
	}
	if sent := w.blocks[first] + w.blocks[second] + w.blocks[third]; sent != r.sentTo*all {
		t.Errorf("sent %v, want %d blocks to each of %d peers", w.blocks, all, r.sentTo)
	}
	if r.locations[0] != r.locations[1] && fromFirst.Load() > all {
		t.Errorf("%d blocks left the zone of the first destination", fromFirst.Load())
	}
	if used := a.budget.Used(); used != 0 {
		t.Errorf("%d bytes are still reserved", used)
	}
}

func TestBlocksEnterEachZoneOnce(t *testing.T) {
	oneZone := [3]string{"us/a", "us/a", "us/a"}
	for name, test := range map[string]relayTest{
		"one far zone":         {oneZone, "", 1},
		"one far region":       {[3]string{"us/a", "us/b", "us/b"}, "", 1},
		"two far zones":        {[3]string{"us/a", "eu/b", "us/a"}, "", 2},
		"the same zone":        {[3]string{"eu/a", "eu/a", "eu/a"}, "", 3},
		"no tags":              {[3]string{}, "", 3},
		"an older destination": {oneZone, "older", 2},
		"a fetch hangs":        {oneZone, "hangs", 2},
		"corrupt blocks":       {oneZone, "corrupt", 2},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, test.run) })
	}
}
