package archive

import (
	"context"
	"fmt"
)

// rewriter moves blocks into new packs, and deletes each old pack once its blocks are in the target again.
type rewriter struct {
	*session
	pack    *packWriter
	emptied []packID // old packs whose blocks are in pack
	written int64
}

// rewrite replaces packs by ones that have their blocks which keep selects. If strict is set, a selected block
// that is corrupt is an error; otherwise it is dropped. It returns the size of the new packs.
func (s *session) rewrite(ctx context.Context, sizes map[packID]int64, ids []packID, strict bool,
	keep func(location) (bool, error), done func(packID)) (written int64, err error) {
	pack, err := s.newPackWriter()
	if err != nil {
		return 0, err
	}
	defer pack.close()
	r := &rewriter{session: s, pack: pack}
	for _, id := range ids {
		if err := r.empty(ctx, id, sizes[id], strict, keep); err != nil {
			return r.written, err
		}
		if pack.full() {
			if err := r.flush(ctx); err != nil {
				return r.written, err
			}
		}
		done(id)
	}
	err = r.flush(ctx)
	return r.written, err
}

func (r *rewriter) empty(ctx context.Context, id packID, size int64, strict bool, keep func(location) (bool, error)) error {
	found, err := r.readContents(ctx, id, size)
	if err != nil {
		return err
	}
	selected, left := make([]bool, len(found.entries)), 0
	for i, e := range found.entries {
		if selected[i], err = keep(location{entry: e, pack: id}); err != nil {
			return err
		} else if selected[i] {
			left++
		}
	}
	_, err = r.readBlocks(ctx, id, found.entries, func(i int, data []byte) error {
		if !selected[i] {
			return nil
		}
		left--
		_, err := r.pack.add(describe(found.entries[i].cid, data), data)
		return err
	})
	if err != nil {
		return err
	}
	if strict && (left > 0 || len(found.faults) > 0) {
		return fmt.Errorf("%s is damaged; run 'cluster-ctl backup verify --repair'", id.packName())
	}
	r.emptied = append(r.emptied, id)
	return nil
}

func (r *rewriter) flush(ctx context.Context) error {
	if r.pack.blocks > 0 {
		_, size, err := r.pack.upload(ctx)
		if err != nil {
			return err
		}
		r.written += size
	}
	for _, id := range r.emptied {
		if err := r.removePack(ctx, id); err != nil {
			return err
		}
	}
	r.emptied = nil
	return nil
}
