package remote

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

// dropEvery is how often it is looked which pins of former adds can go.
const dropEvery = time.Minute

// writing puts blocks into the node.
type writing struct {
	*link
	pins *pinning
	held *holding
}

// PutBlocks writes blocks that were compared with their CIDs. Those of an add
// are pinned at once, all together, until the add's own pin has come.
func (w *writing) PutBlocks(ctx context.Context, batch []blocks.Block) error {
	if len(batch) == 0 {
		return nil
	}
	ctx, done, err := w.begin(ctx, "write blocks")
	if err != nil {
		return err
	}
	defer done()
	release, err := w.gate.Touch(ctx)
	if err != nil {
		return ended(ctx, err)
	}
	defer release()
	if now, err := w.reached(); err != nil {
		return err
	} else if now.most > 0 && now.used >= now.most {
		return api.Errorf(api.CodeNoSpace, "%s has %s and may take %s (Datastore.StorageMax): raise that limit there with 'ipfs config Datastore.StorageMax SIZE', and restart the node",
			w.name, humanize.Bytes(now.used), humanize.Bytes(now.most))
	}
	if !w.held.adding() {
		return ended(ctx, w.put(ctx, batch))
	}
	top, err := bundle(batch)
	if err != nil {
		return err
	}
	made := time.Now()
	const tries = 3 // a collection of the node's may come between writing and pinning
	for try := 1; ; try++ {
		if err = w.put(ctx, append([]blocks.Block{top}, batch...)); err != nil {
			return ended(ctx, err)
		}
		if err = w.bridge(ctx, top.Cid(), made); err == nil {
			return nil
		}
		if try == tries || ctx.Err() != nil {
			return ended(ctx, fmt.Errorf("keep what an add has written: %w", err))
		}
	}
}

// bridge pins what an add has written, and notes that.
func (w *writing) bridge(ctx context.Context, top cid.Cid, made time.Time) error {
	w.held.pinning.RLock()
	defer w.held.pinning.RUnlock()
	err := w.pins.add(ctx, top, api.NoteAdded, func(uint64, uint64) {})
	if err == nil {
		w.held.hold(top, made)
	}
	return err
}

// bundle is a block that leads to some others, as blocks without links.
func bundle(batch []blocks.Block) (blocks.Block, error) {
	top := merkledag.NodeWithData(nil)
	if err := top.SetCidBuilder(merkledag.V1CidPrefix()); err != nil {
		return nil, fmt.Errorf("bundle blocks: %w", err)
	}
	for _, b := range batch {
		if err := top.AddRawLink("", &ipld.Link{Cid: alone(b.Cid())}); err != nil {
			return nil, fmt.Errorf("bundle blocks: %w", err)
		}
	}
	return top, nil
}

// put sends blocks, one request for those of each hash function. All go under the raw
// codec: a block is found by its hash, and nothing is to decode it. 'dag import' would be
// quicker, but tells nobody who waits for a block that it is there.
func (w *writing) put(ctx context.Context, batch []blocks.Block) error {
	kinds := map[cid.Prefix][]files.DirEntry{}
	for i, b := range batch {
		if _, within := dag.Identity(b.Cid()); within {
			continue
		}
		kind := alone(b.Cid()).Prefix()
		kinds[kind] = append(kinds[kind], files.FileEntry(strconv.Itoa(i), files.NewBytesFile(b.RawData())))
	}
	for kind, entries := range kinds {
		written := 0
		err := send(ctx, w.request("block/put", nil, options{"cid-codec": "raw", "mhtype": multihash.Codes[kind.MhType], "mhlen": kind.MhLength, "pin": false,
			"allow-big-block": true}).
			Body(files.NewMultiFileReader(files.NewSliceDirectory(entries), false, false)), &w.client, "block/put",
			func(struct{ Key string }) error { written++; return nil })
		if err == nil && written < len(entries) {
			err = api.Errorf(api.CodeUnavailable, "%s %w: it has written %d blocks of %d", w.name, api.ErrNodeAway, written, len(entries))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Sync does nothing: the pins that PutBlocks makes for an add have the node write all
// that they keep, as far as its datastore does so at all.
func (w *writing) Sync(ctx context.Context) error {
	_, done, err := w.begin(ctx, "sync blocks")
	if err != nil {
		return err
	}
	done()
	return nil
}

// Lease begins an add. Collections of this peer's wait for its end; what it writes is
// pinned, for the node's own do not.
func (w *writing) Lease(ctx context.Context) (release func(), err error) {
	ctx, done, err := w.begin(ctx, "begin an add")
	if err != nil {
		return nil, err
	}
	defer done()
	open, err := w.gate.Lease(ctx, "add", w.config.LeaseLinger)
	if err != nil {
		return nil, ended(ctx, err)
	}
	end := w.held.add()
	return func() { open(); end() }, nil
}

// HoldOff has collections of this peer's wait until a moment after release. Those of the
// node itself do not.
func (w *writing) HoldOff(ctx context.Context) (release func(), err error) {
	ctx, done, err := w.begin(ctx, "hold off garbage collection")
	if err != nil {
		return nil, err
	}
	defer done()
	release, err = w.gate.Lease(ctx, "put", w.config.LeaseLinger)
	return release, ended(ctx, err)
}

// run lets go of the pins of former adds, also of those that a crash has left behind.
func (w *writing) run(ctx context.Context) {
	for found := false; ; {
		if !found {
			found = w.find(ctx) == nil
		}
		w.held.drop(time.Now(), func() bool { return w.config.Current == nil || w.config.Current(ctx) == nil },
			func(root cid.Cid) error { return w.pins.remove(ctx, root) })
		if gclock.Sleep(ctx, dropEvery) != nil {
			return
		}
	}
}

// find notes the pins of adds that the node has from before.
func (w *writing) find(ctx context.Context) error {
	begun := time.Now()
	return w.list(ctx, "recursive", options{"name": api.NoteAdded}, func(pin listed) error {
		w.held.hold(pin.c, begun)
		return nil
	})
}
