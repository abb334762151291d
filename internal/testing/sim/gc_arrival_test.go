package sim

import (
	"bytes"
	"context"
	"mime/multipart"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/model"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// importUnpinned stores a block on p alone.
func (c *Cluster) importUnpinned(p *Peer, b blocks.Block) {
	c.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, err := form.CreateFormFile("file", "file")
	c.must(err)
	_, err = part.Write(model.CAR([]blocks.Block{b}))
	c.must(err)
	c.must(form.Close())
	params := api.AddParams{PinOptions: only(p), Format: "car", Chunker: "size-1024", HashFun: "sha2-256", NoPin: true, ManyRoots: true, Partial: true}
	c.must(c.use(p, time.Minute, func(ctx context.Context, proc *process) error {
		return proc.daemon.Adder().Add(ctx, multipart.NewReader(&body, form.Boundary()), params, func(api.AddedOutput) error { return nil })
	}))
	if !p.HasIntact(b.Cid()) {
		c.t.Fatalf("%s is not on %s", b.Cid(), p.Name)
	}
}

// The last block of another peer's stalled pin arrives between the marking and the sweep. (INV-SOURCE)
func TestEmbeddedGCKeepsStalledPinThatBecomesComplete(t *testing.T) {
	slow.Test(t)
	for name, test := range map[string]struct{ blocks, late int }{"root": {3, 2}, "inner block": {3, 1}, "single block": {1, 0}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, embedded(2, 0), func(c *Cluster) {
				source, holder := c.Peers()[0], c.Peers()[1]
				leaf, garbage := merkledag.NewRawNode([]byte("leaf")), merkledag.NewRawNode([]byte("garbage"))
				inner, root := merkledag.NodeWithData(nil), merkledag.NodeWithData(nil)
				c.must(inner.AddNodeLink("leaf", leaf))
				c.must(root.AddNodeLink("inner", inner))
				chain := []blocks.Block{leaf, inner, root}[:test.blocks]
				for i, b := range chain {
					if i != test.late {
						c.importUnpinned(source, b)
					}
				}
				id := api.NewCid(chain[len(chain)-1].Cid())
				c.pinLarge(id, only(holder))
				time.Sleep(30 * time.Minute)
				c.importUnpinned(source, garbage) // the sweep waits for its lease
				ended := make(chan error, 1)
				go func() {
					ended <- c.Use(source, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
						return via.CollectGarbage(ctx, func(api.RepoGCKey) {})
					})
				}()
				time.Sleep(500 * time.Millisecond)
				c.importUnpinned(source, chain[test.late])
				if c.must(<-ended); source.HasIntact(garbage.Cid()) {
					t.Error("garbage stays")
				}
				for i, b := range chain {
					if !source.HasIntact(b.Cid()) {
						t.Errorf("INV-SOURCE: GC removed block %d; the holder has it: %t", i, holder.HasIntact(b.Cid()))
					}
				}
				(&site{Cluster: c}).unpin(id)
			})
		})
	}
}
