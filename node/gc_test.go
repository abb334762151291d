package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	pinner "github.com/ipfs/boxo/pinning/pinner"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multicodec"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// codedBlock returns a block with the given codec.
func codedBlock(t *testing.T, codec multicodec.Code, hash uint64, data []byte) blocks.Block {
	t.Helper()
	c, err := cid.V1Builder{Codec: uint64(codec), MhType: hash}.Sum(data)
	if err != nil {
		t.Fatal(err)
	}
	b, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// GC follows the links of user pins in every codec that Kubo decodes. (INV-PINNED)
func TestGCFollowsCodecs(t *testing.T) {
	leaf := rawBlock(t, []byte("leaf"))
	blob := codedBlock(t, multicodec.GitRaw, multihash.SHA1, []byte("blob 4\x00leaf"))
	entry := append([]byte("100644 file\x00"), blob.Cid().Hash()[2:]...)
	payload := leaf.Cid().Bytes()
	jose := append(append([]byte("\xa2\x67payload\x58"), byte(len(payload))), payload...)
	jose = append(jose, "\x6asignatures\x81\xa1\x69signature\x41\x00"...)
	ctx := testContext(t)
	n := start(t, testConfig(t))
	var kept []cid.Cid
	for _, test := range []struct {
		top   blocks.Block
		below []blocks.Block
	}{
		{codedBlock(t, multicodec.DagJose, multihash.SHA2_256, jose), []blocks.Block{leaf}},
		{codedBlock(t, multicodec.GitRaw, multihash.SHA1, append(fmt.Appendf(nil, "tree %d\x00", len(entry)), entry...)), []blocks.Block{blob}},
		{codedBlock(t, multicodec.Json, multihash.SHA2_256, []byte(`{"a":1}`)), nil},
		{codedBlock(t, multicodec.Cbor, multihash.SHA2_256, []byte("\xa1aa\x01")), nil},
	} {
		all := append(test.below, test.top)
		if err := n.PutBlocks(ctx, all); err != nil {
			t.Fatal(err)
		}
		if err := n.ops.open.core.Pinning.PinWithMode(ctx, test.top.Cid(), pinner.Recursive, "mine"); err != nil {
			t.Fatal(err)
		}
		for _, b := range all {
			kept = append(kept, b.Cid())
		}
	}
	if err := n.GC(ctx, nil); err != nil {
		t.Fatal(err)
	}
	for _, c := range kept {
		if _, err := n.ops.open.read(ctx, c); err != nil {
			t.Errorf("%s of codec %s: %v", c, multicodec.Code(c.Type()), err)
		}
	}
}

// A block with an unknown codec may link to anything. GC removes nothing if a user pinned it, but
// proceeds if it is only wanted by the cluster. (INV-PINNED)
func TestGCWithUnknownCodec(t *testing.T) {
	unknown := codedBlock(t, multicodec.EthBlock, multihash.SHA2_256, []byte("of another world"))
	top := protobufBlock(t, unknown.Cid())
	below := rawBlock(t, []byte("may be what it links to"))
	for _, root := range []blocks.Block{unknown, top} {
		ctx := testContext(t)
		c := testConfig(t)
		wanted := true
		c.Wanted = always(func(_ context.Context, keep func(api.Pin) bool) error {
			if wanted {
				keep(dataPin(root.Cid()))
			}
			return nil
		})
		n := start(t, c)
		if err := n.PutBlocks(ctx, []blocks.Block{unknown, top, below}); err != nil {
			t.Fatal(err)
		}
		if err := n.Fetch(ctx, dataPin(root.Cid()), nil, nil, nil); !errors.Is(err, api.ErrInvalid) {
			t.Errorf("a pin of it: %v", err)
		}
		if err := n.ops.open.core.Pinning.PinWithMode(ctx, root.Cid(), pinner.Recursive, "mine"); err != nil {
			t.Fatal(err)
		}
		removed := 0
		err := n.GC(ctx, func(api.RepoGCKey) { removed++ })
		if err == nil || removed > 0 || !strings.Contains(err.Error(), unknown.Cid().String()) || !strings.Contains(err.Error(), "eth-block") {
			t.Errorf("collection removed %d blocks and ended with %v", removed, err)
		}
		if err := n.ops.open.core.Pinning.Unpin(ctx, root.Cid(), true); err != nil {
			t.Fatal(err)
		}
		for _, wanted = range []bool{true, false} {
			if err := n.GC(ctx, nil); err != nil {
				t.Errorf("wanted %v: %v", wanted, err)
			}
			if _, err := n.ops.open.read(ctx, unknown.Cid()); (err == nil) != wanted {
				t.Errorf("wanted %v: %v", wanted, err)
			}
		}
	}
}

// No peer repairs the node's own pins, so the error of GC says how to find the pin, and its removal helps.
func TestGCNamesTheRemedyForADamagedOwnPin(t *testing.T) {
	for _, damage := range []string{"corrupt", "lost"} {
		t.Run(damage, func(t *testing.T) {
			withGCRig(t, func(r *gcRig) {
				r.start()
				ctx, leaf := r.Context(), rawBlock(r.T, []byte("leaf"))
				inner := protobufBlock(r.T, slices.Repeat([]cid.Cid{leaf.Cid()}, 2000)...) // large enough for a pack
				top := protobufBlock(r.T, inner.Cid())
				r.must(r.node.PutBlocks(ctx, []blocks.Block{leaf, inner, top}))
				r.must(r.node.ops.open.core.Pinning.PinWithMode(ctx, top.Cid(), pinner.Recursive, "mine"))
				r.stop()
				r.stop = func() {}
				if pack, _ := onlyPack(r.T, r.config.Dir); damage == "lost" {
					r.must(os.Remove(pack))
				} else {
					flip(r.T, r.config.Dir, "car", inner.RawData())
				}
				r.start()
				err := r.node.GC(ctx, nil)
				for _, part := range []string{inner.Cid().String(), "add the content again or remove its pin", "'cluster-ctl ipfs pins'"} {
					if err == nil || !strings.Contains(err.Error(), part) {
						r.Errorf("no %q in %v", part, err)
					}
				}
				r.must(r.node.ops.open.core.Pinning.Unpin(ctx, top.Cid(), true))
				r.must(r.node.GC(ctx, nil))
			})
		})
	}
}

// A block reachable from both a pin and a fetch is marked with the pin's strictness, so a missing
// block below it stops GC. (INV-PINNED)
func TestStrictRootsFirst(t *testing.T) {
	ctx := testContext(t)
	leaf := rawBlock(t, []byte("leaf"))
	hole := protobufBlock(t, leaf.Cid())
	top := protobufBlock(t, hole.Cid())
	c := testConfig(t)
	c.Wanted = always(func(_ context.Context, keep func(api.Pin) bool) error { keep(dataPin(hole.Cid())); return nil })
	n := start(t, c)
	if err := n.PutBlocks(ctx, []blocks.Block{leaf, top}); err != nil {
		t.Fatal(err)
	}
	if err := n.ops.open.core.Repo.Datastore().Put(ctx, unbackedKey(top.Cid()), []byte{recordRecursive}); err != nil {
		t.Fatal(err)
	}
	unprotect, err := n.fetchRoots.protect(ctx, hole.Cid(), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unprotect(false)
	removed := 0
	if err := n.GC(ctx, func(api.RepoGCKey) { removed++ }); err == nil || removed > 0 {
		t.Errorf("collection removed %d blocks and ended with %v", removed, err)
	}
}

// GC reads only the first bytes of large leaves, even through Kubo's datastore wrappers.
func TestGCReadsOnlyLeafHeaders(t *testing.T) {
	const leaves = 16
	ctx, r := testContext(t), rand.New(rand.NewPCG(1, 2))
	n := start(t, testConfig(t))
	var all []blocks.Block
	var links []cid.Cid
	for range leaves {
		leaf := leafBlock(t, r, 64<<10)
		all, links = append(all, leaf), append(links, leaf.Cid())
	}
	top := protobufBlock(t, links...)
	if err := errors.Join(n.PutBlocks(ctx, append(all, top)), n.Pin(ctx, []api.Pin{dataPin(top.Cid())})); err != nil {
		t.Fatal(err)
	}
	before := n.Stats().Verified
	if err := n.GC(ctx, nil); err != nil {
		t.Fatal(err)
	}
	if read := n.Stats().Verified - before; read == 0 || read >= leaves {
		t.Errorf("%d blocks were read whole; %d of those that are kept link to nothing", read, leaves)
	}
	for _, c := range links {
		if _, err := n.ops.open.read(ctx, c); err != nil {
			t.Error(err)
		}
	}
}

// The blocks of an add survive if its pin arrives late, even if the add expires during a GC run.
func TestPinArrivesDuringGC(t *testing.T) {
	ctx, added := testContext(t), rawBlock(t, []byte("added"))
	var n *Node
	var end func()
	requested := 0
	c := testConfig(t)
	c.Wanted = always(func(context.Context, func(api.Pin) bool) error {
		if requested++; requested == 2 { // under the GC lock
			end()
			for held := true; held && ctx.Err() == nil; runtime.Gosched() {
				_, held = n.leases.Holder(dag.Key(added.Cid()))
			}
		}
		return nil // the pin arrives just after this
	})
	n = start(t, c)
	if err := n.PutBlocks(ctx, []blocks.Block{added, rawBlock(t, []byte("garbage"))}); err != nil {
		t.Fatal(err)
	}
	var err error
	if end, err = n.Lease(ctx); err != nil {
		t.Fatal(err)
	}
	if err := n.PutBlocks(ctx, []blocks.Block{added}); err != nil {
		t.Fatal(err)
	}
	removed := 0
	if err := n.GC(ctx, func(api.RepoGCKey) { removed++ }); err != nil || removed != 1 || requested != 2 {
		t.Errorf("a collection removed %d blocks, %v; the pins were asked for %d times", removed, err, requested)
	}
	if _, err := n.ops.open.read(ctx, added.Cid()); err != nil {
		t.Error(err)
	}
}

// Under its lock, GC lists only new pins. Pins made or wanted after the first listing are still
// kept. (INV-PINNED)
func TestGCListsOnlyNewPinsUnderLock(t *testing.T) {
	ctx := testContext(t)
	leaves := map[string]blocks.Block{}
	var all []blocks.Block
	for _, name := range []string{"ours", "the user's", "wanted", "garbage", "more garbage"} {
		leaves[name] = rawBlock(t, []byte(name))
		all = append(all, leaves[name], protobufBlock(t, leaves[name].Cid()))
	}
	root := func(name string) cid.Cid { return protobufBlock(t, leaves[name].Cid()).Cid() }
	var n *Node
	watches := 0
	c := testConfig(t)
	c.Wanted = func() contract.Wanted {
		watches++
		first := true
		return func(_ context.Context, keep func(api.Pin) bool) error {
			if !first {
				keep(dataPin(root("wanted")))
				return nil
			}
			first = false // the pins are marked by now
			return errors.Join(n.Pin(ctx, []api.Pin{dataPin(root("ours"))}), n.ops.open.core.Pinning.PinWithMode(ctx, root("the user's"), pinner.Recursive, ""))
		}
	}
	n = start(t, c)
	n.gc.batchSize = 2
	if err := n.PutBlocks(ctx, all); err != nil {
		t.Fatal(err)
	}
	if err := n.GC(ctx, nil); err != nil || watches != 1 {
		t.Fatalf("all that is wanted was listed %d times, %v", watches, err)
	}
	for name, leaf := range leaves {
		if _, err := n.ops.open.read(ctx, leaf.Cid()); (err != nil) != strings.Contains(name, "garbage") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
