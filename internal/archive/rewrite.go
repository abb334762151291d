package archive

import (
	"context"
	"fmt"
	"slices"
)

// rewriter moves blocks into new packs, and deletes each old pack once its blocks are in the target again.
type rewriter struct {
	*session
	pack     *packWriter
	strict   bool
	emptied  []packID // old packs whose blocks are in pack
	salvaged []packID // old packs that stay, and whose readable blocks are in pack
}

// rewrite replaces packs by ones that have their blocks which keep selects. If strict is set, a selected block
// that is corrupt is an error. Otherwise it is dropped, but a pack is only retired if parts of it could not be read.
func (s *session) rewrite(ctx context.Context, sizes map[packID]int64, ids []packID, strict bool,
	keep func(location) (bool, error), done func(packID)) error {
	pack, err := s.newPackWriter()
	if err != nil {
		return err
	}
	defer pack.close()
	r := &rewriter{session: s, pack: pack, strict: strict}
	for _, id := range ids {
		if err := r.empty(ctx, id, sizes[id], keep); err != nil {
			return err
		}
		if pack.full() {
			if err := r.flush(ctx); err != nil {
				return err
			}
		}
		done(id)
	}
	return r.flush(ctx)
}

func (r *rewriter) empty(ctx context.Context, id packID, size int64, keep func(location) (bool, error)) error {
	found, err := r.readContents(ctx, id, size)
	if err != nil && (r.strict || !concernsOneFile(err)) {
		return err
	}
	complete := err == nil && !found.partial
	selected, left := make([]bool, len(found.entries)), 0
	for i, e := range found.entries {
		if selected[i], err = keep(location{entry: e, pack: id}); err != nil {
			return err
		} else if selected[i] {
			left++
		}
	}
	maxReads := maxBadReads
	if !r.strict { // without its index, nothing leads to the blocks of a pack that were not tried
		maxReads += len(found.entries)
	}
	_, err = r.readBlocks(ctx, id, found.entries, maxReads, func(i int, data []byte) error {
		if !selected[i] {
			return nil
		}
		left--
		_, err := r.pack.add(describe(found.entries[i].cid, data), data)
		return err
	})
	switch {
	case err != nil && (r.strict || !concernsOneFile(err)):
		return err
	case r.strict && (left > 0 || len(found.faults) > 0):
		return errDamagedPack(id)
	case err == nil && complete:
		r.emptied = append(r.emptied, id)
	default:
		r.salvaged = append(r.salvaged, id)
	}
	return nil
}

func (r *rewriter) flush(ctx context.Context) error {
	if r.pack.blocks > 0 {
		id, size, err := r.pack.upload(ctx)
		if err != nil {
			return fmt.Errorf("rewrite packs, which needs free space for a new one before the old ones are deleted: %w", err)
		}
		if err := r.checkIntact(ctx, id, size); err != nil {
			return fmt.Errorf("read a new pack back: %w", err)
		}
		if !slices.ContainsFunc(r.emptied, func(old packID) bool { return r.survivors[old] }) {
			defer delete(r.survivors, id) // no later deletion depends on it
		}
		r.survivors[id] = true
	}
	if err := r.removePacks(ctx, r.emptied); err != nil {
		return err
	}
	for _, id := range r.salvaged { // backups trust a pack while it has an index
		if err := r.remove(ctx, id.indexName()); err != nil {
			return err
		}
	}
	r.emptied, r.salvaged = nil, nil
	return nil
}
