package remote

import (
	"cmp"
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
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

// tempPinInterval is how often expired temporary pins are removed.
const tempPinInterval = time.Minute

// PutBlocks writes blocks that the caller has verified. During an add, it protects each batch with
// a temporary pin until the add's own pin exists.
func (n *Node) PutBlocks(ctx context.Context, batch []blocks.Block) error {
	if len(batch) == 0 {
		return nil
	}
	ctx, done, err := n.begin(ctx, "write blocks")
	if err != nil {
		return err
	}
	defer done()
	release, err := n.gate.BeginWrite(ctx)
	if err != nil {
		return withCause(ctx, err)
	}
	defer release()
	if now, err := n.healthy(); err != nil {
		return err
	} else if now.capacity > 0 && now.used >= now.capacity {
		return api.Errorf(api.CodeNoSpace, "%s uses %s and its limit is %s (Datastore.StorageMax): "+
			"raise the limit there with 'ipfs config Datastore.StorageMax SIZE' and restart the node",
			n.name, humanize.Bytes(now.used), humanize.Bytes(now.capacity))
	}
	if !n.temp.adding() {
		return withCause(ctx, n.put(ctx, batch))
	}
	top, err := bundle(batch)
	if err != nil {
		return err
	}
	made := time.Now()
	const tries = 3 // the node's GC may run between writing and pinning
	for try := 1; ; try++ {
		if err = n.put(ctx, append([]blocks.Block{top}, batch...)); err != nil {
			return withCause(ctx, err)
		}
		if err = n.addTempPin(ctx, top.Cid(), made); err == nil {
			return nil
		}
		if try == tries || ctx.Err() != nil {
			return withCause(ctx, fmt.Errorf("pin the added blocks temporarily: %w", err))
		}
	}
}

// addTempPin temporarily pins top, a block that links to one batch of added blocks, and tracks that pin.
func (n *Node) addTempPin(ctx context.Context, top cid.Cid, made time.Time) error {
	n.temp.pinMu.RLock()
	defer n.temp.pinMu.RUnlock()
	err := n.pinAdd(ctx, top, api.NoteAdded, func(uint64, uint64) {})
	if err == nil {
		n.temp.track(top, made)
	}
	return err
}

// bundle returns a block that links to each block of batch under the raw codec, so that their own
// links are not followed.
func bundle(batch []blocks.Block) (blocks.Block, error) {
	top := merkledag.NodeWithData(nil)
	if err := top.SetCidBuilder(merkledag.V1CidPrefix()); err != nil {
		return nil, fmt.Errorf("build the root block of a temporary pin: %w", err)
	}
	for _, b := range batch {
		if err := top.AddRawLink("", &ipld.Link{Cid: asRaw(b.Cid())}); err != nil {
			return nil, fmt.Errorf("build the root block of a temporary pin: %w", err)
		}
	}
	return top, nil
}

// put uploads blocks, with one request per hash function. All use the raw codec, since blocks are
// stored by hash and need no decoding. 'dag import' would be faster, but does not notify readers
// that wait for a block.
func (n *Node) put(ctx context.Context, batch []blocks.Block) error {
	kinds := map[cid.Prefix][]files.DirEntry{}
	for i, b := range batch {
		if _, within := dag.Identity(b.Cid()); within {
			continue
		}
		kind := asRaw(b.Cid()).Prefix()
		kinds[kind] = append(kinds[kind], files.FileEntry(strconv.Itoa(i), files.NewBytesFile(b.RawData())))
	}
	for kind, entries := range kinds {
		written := 0
		opts := options{"cid-codec": "raw", "mhtype": multihash.Codes[kind.MhType], "mhlen": kind.MhLength,
			"pin": false, "allow-big-block": true}
		request := n.request("block/put", nil, opts).Body(files.NewMultiFileReader(files.NewSliceDirectory(entries), false, false))
		err := streamRequest(ctx, request, &n.client, "block/put", func(struct{ Key string }) error { written++; return nil })
		if err == nil && written < len(entries) {
			err = api.Errorf(api.CodeUnavailable, "%s %w: it wrote only %d of %d blocks", n.name, api.ErrNodeAway, written, len(entries))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Sync does nothing. The temporary pins of PutBlocks already make the node sync the blocks, as far
// as its datastore supports that.
func (n *Node) Sync(ctx context.Context) error {
	_, done, err := n.begin(ctx, "sync blocks")
	if err != nil {
		return err
	}
	done()
	return nil
}

// Lease protects the blocks of an add from GC. Runs started by this peer wait until it is released.
// The node's own GC does not, so PutBlocks pins the blocks temporarily.
func (n *Node) Lease(ctx context.Context) (release func(), err error) {
	ctx, done, err := n.begin(ctx, "start an add")
	if err != nil {
		return nil, err
	}
	defer done()
	open, err := n.gate.Lease(ctx, "add", n.config.LeaseLinger)
	if err != nil {
		return nil, withCause(ctx, err)
	}
	end := n.temp.beginAdd()
	return func() { open(); end() }, nil
}

// HoldOff delays GC runs started by this peer until shortly after release. It does not affect the
// node's own GC.
func (n *Node) HoldOff(ctx context.Context) (release func(), err error) {
	ctx, done, err := n.begin(ctx, "delay garbage collection")
	if err != nil {
		return nil, err
	}
	defer done()
	release, err = n.gate.Lease(ctx, "put", n.config.LeaseLinger)
	return release, withCause(ctx, err)
}

// expireTempPins periodically removes the temporary pins of finished adds, including those left by a crash.
func (n *Node) expireTempPins(ctx context.Context) {
	for found := false; ; {
		var loadErr error
		if !found {
			loadErr = n.loadTempPins(ctx)
			found = loadErr == nil
		}
		err := n.temp.removeExpired(time.Now(), func() bool { return n.config.Current == nil || n.config.Current(ctx) == nil },
			func(root cid.Cid) error { return n.pinRemove(ctx, root) })
		worker.Report(ctx, cmp.Or(loadErr, err))
		if gclock.Sleep(ctx, tempPinInterval) != nil {
			return
		}
	}
}

// loadTempPins records the temporary pins that the node has from earlier runs.
func (n *Node) loadTempPins(ctx context.Context) error {
	start := time.Now()
	return n.listPins(ctx, "recursive", options{"name": api.NoteAdded}, func(pin listedPin) error {
		n.temp.track(pin.c, start)
		return nil
	})
}
