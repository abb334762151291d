package blockrepo

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
)

// recordLostBlocks records as lost the blocks of pack files that disappeared or were truncated
// since the last run. If there are too many, or they cannot be listed, it deletes the repository ID
// instead, so that all pins are checked. It runs before the store is in use, and is fast if no pack is
// missing.
func (s *hybridStore) recordLostBlocks(ctx context.Context) error {
	packs := s.packs.Load()
	if packs == nil {
		return nil
	}
	lost, unknown := packs.Missing.Blocks(ctx, s.limits.LostBlocks+1)
	if unknown == nil && len(lost) == 0 {
		return packs.Missing.Forget()
	}
	records := map[ds.Key]bool{}
	for _, block := range lost {
		if has, _ := s.Has(ctx, block); !has { // record the loss only if no database has a copy
			records[recordKey(block)] = true
		}
	}
	earlier, err := s.countOtherRecords(ctx, records)
	if err != nil {
		return err
	}
	if unknown != nil || len(lost) > s.limits.LostBlocks || earlier+len(records) > s.limits.LostBlocks {
		if err := s.db.DB.Delete(packedIDKey.Bytes(), pebble.Sync); err != nil {
			return fmt.Errorf("pack files are missing, and the repository ID could not be reset to force a check of all pins: %w", err)
		}
		return nil // storing the next repository ID clears packs.Missing
	}
	batch := hybridBatch{store: s}
	for record := range records {
		err = errors.Join(err, batch.Put(ctx, record, []byte(reasonLost)))
	}
	if err = errors.Join(err, batch.Commit(ctx), s.Sync(ctx, corruptPrefix)); err != nil {
		return fmt.Errorf("record the blocks of missing packs: %w", err)
	}
	return packs.Missing.Forget()
}

// countOtherRecords counts the corruption records that are not in exclude.
func (s *hybridStore) countOtherRecords(ctx context.Context, exclude map[ds.Key]bool) (n int, err error) {
	for r, err := range Scan(ctx, s, query.Query{Prefix: corruptPrefix.String(), KeysOnly: true}) {
		if err != nil {
			return 0, fmt.Errorf("list corrupt blocks: %w", err)
		}
		if !exclude[ds.RawKey(r.Key)] {
			n++
		}
	}
	return n, nil
}
