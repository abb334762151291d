package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"

	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
)

// corruptRecord says why a block is corrupt or lost.
type corruptRecord struct {
	block ds.Key
	why   string
}

// hasUnlisted reports whether some blocks are recorded only on disk. The caller holds mu.
func (d *CorruptBlocks) hasUnlisted() bool { return int(d.count.Load()) > len(d.reasons) }

// lookup returns the record of a block, from memory or else from disk.
func (d *CorruptBlocks) lookup(block ds.Key) (why string, recorded bool, err error) {
	if d.count.Load() == 0 {
		return "", false, nil
	}
	why, recorded, certain := d.lookupListed(block)
	if certain {
		return why, recorded, nil
	}
	defer recoverClosed(&err)
	value, err := d.store.Get(context.Background(), recordKey(block))
	if errors.Is(err, ds.ErrNotFound) {
		why, recorded, _ = d.lookupListed(block) // clear may have loaded it meanwhile
		return why, recorded, nil
	}
	if err != nil {
		return "", false, fmt.Errorf("read corrupt block record: %w", err)
	}
	return string(value), true, nil
}

// lookupListed returns the record of a block from memory. certain is false if the block may be unlisted.
func (d *CorruptBlocks) lookupListed(block ds.Key) (why string, recorded, certain bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	why, recorded = d.reasons[block]
	return why, recorded, recorded || !d.hasUnlisted()
}

// stored yields the records on disk. An error ends the sequence.
func (d *CorruptBlocks) stored(ctx context.Context) iter.Seq2[corruptRecord, error] {
	return func(yield func(corruptRecord, error) bool) {
		for r, err := range Scan(ctx, d.store, query.Query{Prefix: corruptPrefix.String()}) {
			if err != nil {
				yield(corruptRecord{}, fmt.Errorf("list corrupt blocks: %w", err))
				return
			}
			if !yield(corruptRecord{ds.NewKey("/blocks/" + ds.RawKey(r.Key).BaseNamespace()), string(r.Value)}, nil) {
				return
			}
		}
	}
}

// all yields the listed records and then the unlisted ones. They may be cleared meanwhile.
func (d *CorruptBlocks) all(ctx context.Context) iter.Seq2[corruptRecord, error] {
	return func(yield func(corruptRecord, error) bool) {
		d.mu.Lock()
		listed, more := maps.Clone(d.reasons), d.hasUnlisted()
		d.mu.Unlock()
		for block, why := range listed {
			if !yield(corruptRecord{block, why}, nil) {
				return
			}
		}
		if !more {
			return
		}
		for r, err := range d.stored(ctx) {
			if _, seen := listed[r.block]; !seen && !yield(r, err) {
				return
			}
		}
	}
}

// unlistIfFull drops a block from memory if there are too many, and reports whether it did. The
// block's record must be on disk. The caller holds recordsMu.
func (d *CorruptBlocks) unlistIfFull(block ds.Key) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.reasons) <= d.limit {
		return false
	}
	delete(d.reasons, block)
	d.listed = nil
	return true
}

// list puts a block that is already counted in memory, and returns how many blocks are there. The
// caller holds recordsMu.
func (d *CorruptBlocks) list(r corruptRecord) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reasons[r.block], d.listed = r.why, nil
	return len(d.reasons)
}

// load returns those of blocks that are recorded, and puts them in memory even beyond the limit. The
// caller holds recordsMu.
func (d *CorruptBlocks) load(blocks []ds.Key) (recorded []ds.Key, _ error) {
	for _, block := range blocks {
		why, ok, err := d.lookup(block)
		if err != nil {
			return nil, err
		}
		if ok {
			d.list(corruptRecord{block, why})
			recorded = append(recorded, block)
		}
	}
	return recorded, nil
}

// needsRefill reports whether there are unlisted blocks and at most half of the limit is in use.
func (d *CorruptBlocks) needsRefill() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.hasUnlisted() && len(d.reasons) <= d.limit/2
}

// refill lists unlisted blocks up to the limit, if needsRefill.
func (d *CorruptBlocks) refill() error {
	if !d.needsRefill() {
		return nil
	}
	d.recordsMu.Lock()
	defer d.recordsMu.Unlock()
	if !d.needsRefill() {
		return nil
	}
	for r, err := range d.stored(context.Background()) {
		if err != nil {
			return err
		}
		if d.list(r) >= d.limit {
			signal(d.changed)
			return nil
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	lost := 0 // every block is in memory now, so the counts can be made exact
	for _, why := range d.reasons {
		if meansLost(why) {
			lost++
		}
	}
	d.lost = lost
	d.count.Store(int64(len(d.reasons)))
	signal(d.changed)
	return nil
}
