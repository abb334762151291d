package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ipfs/boxo/blockstore"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// pinBatch is one batch of pin changes. The cluster's pin records (see recordPrefix) are committed
// together, and Kubo's pinner is flushed once at the end.
type pinBatch struct {
	node    *Node
	store   ds.Batching
	pinner  pinner.Pinner
	records ds.Batch
	writer  *blockrepo.PinWriter // writes new Kubo pins into records
}

// updatePins runs change as one batch and makes the result durable.
func (n *Node) updatePins(ctx context.Context, what string, change func(context.Context, *pinBatch) error) error {
	o, ctx, done, err := n.ops.begin(ctx, what)
	if err != nil {
		return err
	}
	defer done()
	release, err := n.gcLock.BeginWrite(ctx)
	if err != nil {
		return withCause(ctx, err)
	}
	defer release()
	o.beforeWrite()
	n.pinMu.Lock()
	defer n.pinMu.Unlock()
	store := o.store
	records, err := store.Batch(ctx)
	if err != nil {
		return fmt.Errorf("%s: begin batch: %w", what, err)
	}
	if auto, ok := o.core.Pinning.(interface{ SetAutosync(bool) bool }); ok {
		defer auto.SetAutosync(auto.SetAutosync(false))
	}
	b := &pinBatch{node: n, store: store, pinner: o.core.Pinning, records: records, writer: blockrepo.NewPinWriter(records, clusterPinName)}
	if err := change(ctx, b); err != nil {
		// The records are not committed. Kubo pins already made are recognized later by clusterPinName.
		return fmt.Errorf("%s: %w", what, errors.Join(withCause(ctx, err), b.pinner.Flush(ctx)))
	}
	// Sync a separate block store first, because the pinner's flush does not.
	if !store.SharedLog() {
		if err := store.Sync(ctx, blockstore.BlockPrefix); err != nil {
			return fmt.Errorf("%s: sync blocks: %w", what, withCause(ctx, err))
		}
	}
	if err := records.Commit(ctx); err != nil {
		return fmt.Errorf("%s: write pin records: %w", what, withCause(ctx, blockrepo.WrapDiskFull(err)))
	}
	// The flush also syncs the records, which are in the same datastore.
	if err := b.pinner.Flush(ctx); err != nil {
		return fmt.Errorf("%s: flush pins to disk: %w", what, withCause(ctx, blockrepo.WrapDiskFull(err)))
	}
	return nil
}

var errUndefined = api.Errorf(api.CodeInvalid, "the pin has no CID")

// Pin records cluster pins whose blocks have been fetched. On success all are durable; on error any
// of them may be missing. Pins made by the user are preserved.
func (n *Node) Pin(ctx context.Context, pins []api.Pin) error {
	if len(pins) == 0 {
		return nil
	}
	cids, count := make([]cid.Cid, len(pins)), make(map[api.Cid]int, len(pins))
	for i, p := range pins {
		if !p.Cid.Defined() {
			return errUndefined
		}
		cids[i] = p.Cid.Cid
		count[p.Cid]++
	}
	inner := n.findInner(ctx, pins)
	err := n.updatePins(ctx, "pin", func(ctx context.Context, b *pinBatch) error {
		if err := n.fetchRoots.checkIntact(pins, n.diskLosses()); err != nil {
			return err
		}
		present, err := lookupKuboPins(ctx, b.pinner, cids...)
		if err != nil {
			return err
		}
		for _, p := range pins {
			if err := b.pin(ctx, p, present, count[p.Cid] == 1); err != nil {
				return fmt.Errorf("%s: %w", p.Cid, err)
			}
			if err := announce.PutInner(ctx, b.records, p.Cid.Cid, inner[p.Cid.Cid]); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil { // again, because the sync may have found a disk to be gone
		err = n.fetchRoots.checkIntact(pins, n.diskLosses())
	}
	if err != nil {
		return err
	}
	n.peers.noteRoots(pins)
	n.queueEntities(pins)
	if o := n.ops.current(); o != nil {
		if err := o.announce(pins, n.config.Provide); err != nil {
			n.logger.Warn("cannot announce new pins", "count", len(pins), "err", err)
		}
		for _, hashes := range inner {
			n.peers.announceInner(o, hashes)
		}
	}
	for _, p := range pins {
		n.fetchRoots.forget(p.Cid.Cid)
	}
	return nil
}

// kuboPins maps CIDs to their Kubo pins. A CID has at most one.
type kuboPins map[cid.Cid]map[pinner.Mode]string // the values are pin names

func lookupKuboPins(ctx context.Context, p pinner.Pinner, cids ...cid.Cid) (kuboPins, error) {
	out := kuboPins{}
	for _, mode := range []pinner.Mode{pinner.Recursive, pinner.Direct} {
		// Skip CIDs already found: lookups are expensive, and Kubo never has both kinds of pin for one CID.
		cids = slices.DeleteFunc(slices.Clone(cids), func(c cid.Cid) bool { return out[c] != nil })
		found, err := p.CheckIfPinnedWithType(ctx, mode, true, cids...)
		if err != nil {
			return nil, fmt.Errorf("look up pins: %w", err)
		}
		for _, f := range found {
			if f.Pinned() {
				out[f.Key] = map[pinner.Mode]string{mode: f.Name}
			}
		}
	}
	return out, nil
}

// pin adds one pin. unique is true if its CID occurs only once in the batch. Only then may it
// bypass the pinner, which cannot see uncommitted pins.
func (b *pinBatch) pin(ctx context.Context, p api.Pin, present kuboPins, unique bool) error {
	c, record := p.Cid.Cid, recordOf(p.Mode)
	if p.Mode.MaxDepth() > 0 {
		return b.pinDepthLimited(ctx, c, record, present)
	}
	recursive, hasRecursive := present[c][pinner.Recursive]
	direct, hasDirect := present[c][pinner.Direct]
	switch {
	case hasRecursive && recursive != clusterPinName, hasDirect && direct != clusterPinName && record[0] == recordDirect:
		// The user's pin already covers this one. putUnbacked keeps the blocks from GC if the user removes it.
		return b.putUnbacked(ctx, c, record)
	case record[0] == recordRecursive && hasRecursive, record[0] == recordDirect && hasDirect:
		old, err := b.record(ctx, c)
		if err != nil {
			return err
		}
		if len(old) > 1 {
			record = append(record, old[1:]...)
		}
		// Rewrite the record although Kubo has the pin: an earlier change from a depth-limited pin may have
		// been interrupted after pinning in Kubo but before writing the record.
		return b.putBacked(ctx, c, record)
	case record[0] == recordDirect && hasRecursive: // the cluster changed the mode of its own pin
		if err := b.release(ctx, c); err != nil {
			return err
		}
		if restored, err := lookupKuboPins(ctx, b.pinner, c); err != nil {
			return err
		} else if len(restored[c]) > 0 {
			return b.putUnbacked(ctx, c, record)
		}
	case hasDirect && direct != clusterPinName:
		record = append(append(record, recordDisplaced), direct...)
	}
	mode := kuboMode(record)
	var err error
	if unique && len(present[c]) == 0 {
		err = b.writer.Add(ctx, c, mode)
	} else {
		err = b.pinner.PinWithMode(ctx, c, mode, clusterPinName)
	}
	if err != nil {
		return err
	}
	// Update present in case the CID occurs again in this batch.
	present[c] = map[pinner.Mode]string{mode: clusterPinName}
	return b.putBacked(ctx, c, record)
}

// pinDepthLimited records a depth-limited pin. Kubo has no such pins, so only Node.GC honours it.
func (b *pinBatch) pinDepthLimited(ctx context.Context, c cid.Cid, record []byte, present kuboPins) error {
	if len(present[c]) > 0 {
		if err := b.release(ctx, c); err != nil {
			return err
		}
		left, err := lookupKuboPins(ctx, b.pinner, c)
		if err != nil {
			return err
		}
		present[c] = left[c]
	}
	return b.putUnbacked(ctx, c, record)
}

func (b *pinBatch) deleteRecords(ctx context.Context, c cid.Cid) error {
	return errors.Join(b.records.Delete(ctx, unbackedKey(c)), b.records.Delete(ctx, recordKey(c)), announce.DeleteInner(ctx, b.records, c))
}

// putBacked records a cluster pin that is backed by a Kubo pin of its own.
func (b *pinBatch) putBacked(ctx context.Context, c cid.Cid, record []byte) error {
	return errors.Join(b.records.Delete(ctx, unbackedKey(c)), b.records.Put(ctx, recordKey(c), record))
}

// putUnbacked records a cluster pin that has no Kubo pin of its own, and makes it a root for Node.GC.
func (b *pinBatch) putUnbacked(ctx context.Context, c cid.Cid, record []byte) error {
	return errors.Join(b.records.Put(ctx, unbackedKey(c), record), b.records.Put(ctx, recordKey(c), record))
}

func (b *pinBatch) record(ctx context.Context, c cid.Cid) ([]byte, error) {
	record, err := b.store.Get(ctx, recordKey(c))
	if errors.Is(err, ds.ErrNotFound) {
		return nil, nil
	}
	return record, err
}

// release removes the cluster's Kubo pin for c, if any. If that pin had replaced a direct pin of
// the user (Kubo allows one pin per CID), the user's pin is restored.
func (b *pinBatch) release(ctx context.Context, c cid.Cid) error {
	record, err := b.record(ctx, c)
	if err != nil {
		return err
	}
	present, err := lookupKuboPins(ctx, b.pinner, c)
	if err != nil {
		return err
	}
	for mode, name := range present[c] {
		if name != clusterPinName {
			continue
		}
		if err := b.pinner.Unpin(ctx, c, mode == pinner.Recursive); err != nil && !errors.Is(err, pinner.ErrNotPinned) {
			return err
		}
		if len(record) > 1 && record[1] == recordDisplaced {
			return b.pinner.PinWithMode(ctx, c, pinner.Direct, string(record[2:]))
		}
	}
	return nil
}

// Unpin durably removes cluster pins. It ignores CIDs that the cluster has not pinned. The blocks
// stay until the next GC run.
func (n *Node) Unpin(ctx context.Context, cids []cid.Cid) error {
	if len(cids) == 0 {
		return nil
	}
	if slices.Contains(cids, cid.Undef) {
		return errUndefined
	}
	err := n.updatePins(ctx, "unpin", func(ctx context.Context, b *pinBatch) error {
		for _, c := range cids {
			if err := b.release(ctx, c); err != nil {
				return fmt.Errorf("%s: %w", c, err)
			}
			if err := b.deleteRecords(ctx, c); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	n.gc.unpinned.Store(true)
	for _, c := range cids {
		n.fetchRoots.forget(c)
	}
	return nil
}

// refreshPinFilter builds the store's filter of pinned CIDs, and rebuilds it daily to drop the
// unpinned ones.
func refreshPinFilter(ctx context.Context, store *blockrepo.Store, logger *slog.Logger) {
	for {
		err := store.LoadPinFilter(ctx)
		if worker.Report(ctx, err); err != nil && ctx.Err() == nil {
			logger.Warn("cannot load the filter of pinned CIDs; pinning will be slower", "error", err)
		}
		if !backoff.Sleep(ctx, 24*time.Hour) {
			return
		}
	}
}
