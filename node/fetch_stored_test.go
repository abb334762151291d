package node

import (
	"slices"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

// addLeased writes blocks as an add does, and returns a time during that add.
func addLeased(t *testing.T, n *Node, all ...blocks.Block) (during time.Time) {
	t.Helper()
	release, err := n.Lease(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	if err := n.PutBlocks(t.Context(), all); err != nil {
		t.Fatal(err)
	}
	if err := n.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	return time.Now()
}

// INV-COPIES: the block was written moments ago, by an add that made no pin.
func TestUnpinnedBlocksAreHashed(t *testing.T) {
	c := testConfig(t)
	c.StallTimeout, c.StallLimit, c.LeaseLinger = 50*time.Millisecond, 1, time.Minute
	n, ctx := start(t, c), testContext(t)
	shared := rawBlock(t, random(t, 256<<10))
	base := protobufBlock(t, shared.Cid())
	if addLeased(t, n, shared, base); n.Pin(ctx, []api.Pin{dataPin(base.Cid())}) != nil {
		t.Fatal("the base is not pinned")
	}
	fetch := func(pin api.Pin) bool { return n.Fetch(ctx, pin, nil, nil, nil) == nil }
	update := func(pin api.Pin) bool {
		pin.PinUpdate = api.NewCid(base.Cid())
		return n.FetchUpdate(ctx, pin, api.Amount{}, nil, nil, nil) == nil
	}
	for name, complete := range map[string]func(pin api.Pin, leaf api.Cid) bool{
		"a pin":                 func(pin api.Pin, _ api.Cid) bool { return fetch(pin) },
		"a pin of the block":    func(pin api.Pin, leaf api.Cid) bool { pin.Cid = leaf; return fetch(pin) },
		"an update":             func(pin api.Pin, _ api.Cid) bool { return update(pin) },
		"a namespace's update":  func(pin api.Pin, _ api.Cid) bool { pin.Namespace = "acme"; return update(pin) },
		"an update with limits": func(pin api.Pin, _ api.Cid) bool { pin.MaxSize = 1 << 30; return update(pin) },
		"an add with a base": func(pin api.Pin, leaf api.Cid) bool {
			return !slices.Contains(mustSurvey(t, n, reuse.Survey{Root: pin.Cid, Base: api.NewCid(base.Cid())}).Missing, leaf)
		},
		"a namespace's add with a base": func(pin api.Pin, leaf api.Cid) bool {
			return !slices.Contains(mustSurvey(t, n, reuse.Survey{Root: pin.Cid, Covered: api.NewCid(base.Cid())}).Missing, leaf)
		},
	} {
		for _, leaf := range []blocks.Block{rawBlock(t, random(t, 256<<10)), merkledag.NodeWithData(random(t, 256<<10))} {
			root := protobufBlock(t, shared.Cid(), leaf.Cid())
			addLeased(t, n, leaf, root)
			flip(t, c.Dir, "car", leaf.RawData())
			time.Sleep(20 * time.Millisecond) // far longer than the add took to end
			pin := dataPin(root.Cid())
			if pin.Timestamp = time.Now(); complete(pin, api.NewCid(leaf.Cid())) {
				t.Errorf("%s is complete with a corrupt leaf of codec %#x", name, leaf.Cid().Type())
			}
			addLeased(t, n, leaf) // an update skips nothing while a block is corrupt
		}
	}
}

// Neither the blocks that the pin's own add has written nor those that an update shares with its base are read again.
func TestVerifiedLeavesAreNotReadAgain(t *testing.T) {
	c := testConfig(t)
	c.LeaseLinger = time.Minute
	n, ctx := start(t, c), testContext(t)
	raw, protobuf, added := rawBlock(t, random(t, 256<<10)), merkledag.NodeWithData(random(t, 256<<10)), rawBlock(t, random(t, 256<<10))
	file := protobufBlock(t, raw.Cid(), protobuf.Cid())
	base, next := protobufBlock(t, file.Cid()), protobufBlock(t, file.Cid(), added.Cid())
	pin, update := dataPin(base.Cid()), updatePin(base.Cid(), next.Cid())
	pin.Timestamp, update.Namespace = addLeased(t, n, raw, protobuf, file, base), "acme"
	for _, leaf := range []blocks.Block{raw, protobuf} { // a read would notice
		flip(t, c.Dir, "car", leaf.RawData())
	}
	if err := n.Fetch(ctx, pin, nil, nil, nil); err != nil {
		t.Fatal(err)
	}
	if err := n.Pin(ctx, []api.Pin{pin}); err != nil {
		t.Fatal(err)
	}
	addLeased(t, n, added, next)
	if found := mustSurvey(t, n, reuse.Survey{Root: update.Cid, Covered: pin.Cid}); !found.Complete() || found.Bytes < 3*256<<10 {
		t.Errorf("the survey has found %+v", found)
	}
	size := fetched(t, func(progress func(blocks, bytes uint64)) error {
		return n.FetchUpdate(ctx, update, api.Amount{}, nil, progress, nil)
	})
	if size.Blocks != 5 || len(n.Damaged()) > 0 {
		t.Errorf("the update has %d blocks, and has read %v", size.Blocks, n.Damaged())
	}
}
