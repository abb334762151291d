package daemon

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/shard/index"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/state"
)

// fakeHolders all have a root with some leaves. The first one queried for the forged block always
// returns wrong data for it.
type fakeHolders struct {
	all    []blocks.Block // the root first
	forged api.Cid
	left   chan struct{} // closed when the client stops reading the forged reply
	leave  func()

	mu   sync.Mutex
	liar peer.ID
}

func newFakeHolders(t *testing.T, forged int) *fakeHolders {
	t.Helper()
	root := new(merkledag.ProtoNode)
	h := &fakeHolders{all: []blocks.Block{root}, left: make(chan struct{})}
	for i := range 8 {
		leaf := merkledag.NewRawNode(fmt.Append(nil, "leaf ", i))
		if err := root.AddNodeLink(fmt.Sprint(i), leaf); err != nil {
			t.Fatal(err)
		}
		h.all = append(h.all, leaf)
	}
	h.forged, h.leave = api.NewCid(h.all[forged].Cid()), sync.OnceFunc(func() { close(h.left) })
	return h
}

func (h *fakeHolders) lies(id peer.ID, c api.Cid) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if c == h.forged && h.liar == "" {
		h.liar = id
	}
	return c == h.forged && h.liar == id
}

func (h *fakeHolders) ask(_ context.Context, id peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		for _, c := range wanted {
			sent, lie := api.Block{Cid: c}, h.lies(id, c)
			for _, b := range h.all {
				if b.Cid() == c.Cid {
					sent.Data = bytes.Clone(b.RawData())
				}
			}
			if lie {
				sent.Data[len(sent.Data)/2] ^= 1
			}
			if !yield(sent, nil) {
				if lie {
					h.leave()
				}
				return
			}
		}
	}
}

// startFetcher runs a node that reaches count holders only through their peers.
func startFetcher(t *testing.T, h *fakeHolders, count int) (Node, []peer.AddrInfo) {
	t.Helper()
	effective, err := config.Load("", func(string) (string, bool) { return "", false },
		map[string]string{"ipfs.public": "false", "ipfs.swarm": "/ip4/127.0.0.1/tcp/0"})
	if err != nil {
		t.Fatal(err)
	}
	others := func() blocktransfer.Peers {
		return blocktransfer.Peers{Fetch: h.ask, ByNode: func(node peer.ID) peer.ID { return node }}
	}
	d := &Daemon{health: sickness.NewLocal(), opts: Options{Peer: datadir.Peer{Dir: t.TempDir()}, Config: effective.Config, Logger: slog.New(slog.DiscardHandler)},
		shardIndex: new(index.Index)}
	if d.state, err = state.OpenKnowing(vfs.NewMem(), "state", state.CommandVersion); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.state.Close() })
	n, err := d.openEmbeddedNode(others)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- n.Run(t.Context()) }()
	select {
	case <-n.Ready():
	case err := <-ended:
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	infos := make([]peer.AddrInfo, count)
	for i := range infos {
		infos[i].ID = test.RandPeerIDFatal(t)
	}
	n.Peer(infos)
	return n, infos
}

// forgeries select the forged block, because roots and leaves are fetched differently.
var forgeries = map[string]int{"root": 0, "leaf": 4}

// A block that one holder forges is fetched from another (INV-BYTES).
func TestFetchBesideLiar(t *testing.T) {
	for name, forged := range forgeries {
		t.Run(name, func(t *testing.T) {
			h := newFakeHolders(t, forged)
			n, from := startFetcher(t, h, 2)
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			if err := n.Fetch(ctx, api.Pin{Cid: api.NewCid(h.all[0].Cid())}, from, nil, nil); err != nil {
				t.Fatal(err)
			}
			for i, b := range h.all {
				if got, err := n.LocalBlock(ctx, b.Cid()); err != nil || !bytes.Equal(got, b.RawData()) {
					t.Errorf("block %d is %q, %v", i, got, err)
				}
			}
			if stats := n.Stats(); stats.DamageFound > 0 || stats.FetchedCount != uint64(len(h.all)) {
				t.Errorf("%d blocks were stored for a pin of %d, and %d are damaged", stats.FetchedCount, len(h.all), stats.DamageFound)
			}
			if h.lies("nobody", h.forged) {
				t.Error("nobody has lied")
			}
		})
	}
}

// A pin whose only holder forges a block is not fetched, and the forgery is not stored (INV-BYTES).
func TestFetchFromLiarAlone(t *testing.T) {
	for name, forged := range forgeries {
		t.Run(name, func(t *testing.T) {
			h := newFakeHolders(t, forged)
			n, from := startFetcher(t, h, 1)
			pin := api.Pin{Cid: api.NewCid(h.all[0].Cid())}
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			ended := make(chan error, 1)
			go func() { ended <- n.Fetch(ctx, pin, from, nil, nil) }()
			select {
			case err := <-ended:
				t.Fatalf("the fetch has ended and the lie was not refused: %v", err)
			case <-h.left:
			}
			cancel() // otherwise it would search for minutes
			if err := <-ended; err == nil {
				t.Error("the pin is called fetched")
			}
			if _, err := n.LocalBlock(t.Context(), h.forged.Cid); api.CodeOf(err) != api.CodeNotFound || n.Stats().DamageFound > 0 {
				t.Errorf("the forged block was stored: %v", err)
			}
			if missing, err := n.Check(t.Context(), pin, 0, nil); err != nil || !missing.Defined() {
				t.Errorf("the pin is called whole: %v", err)
			}
		})
	}
}
