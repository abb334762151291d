package blockrepo

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
)

// recordLostBlocks writes corruption records for the blocks of packs that were lost or truncated
// since the last run. If there are too many, or they cannot be listed, it deletes the repository ID
// instead, so that all pins are checked. It runs before the store is in use, and is fast if no pack is
// missing.
func (s *pairStore) findAway(ctx context.Context) error {
	packs := s.packs.Load()
	if packs == nil {
		return nil
	}
	away, unknown := packs.Missing.Blocks(ctx, damageLimit+1)
	if unknown == nil && len(away) == 0 {
		return packs.Missing.Forget()
	}
	records := map[ds.Key]bool{}
	for _, block := range away {
		if has, _ := s.Has(ctx, block); !has { // a database may have a copy
			records[recordOf(block)] = true
		}
	}
	earlier, err := s.damagedBesides(ctx, records)
	if err != nil {
		return err
	}
	if unknown != nil || len(away) > damageLimit || earlier+len(records) > damageLimit {
		if err := s.db.DB.Delete(packedIDKey.Bytes(), pebble.Sync); err != nil {
			return fmt.Errorf("delete the ID of a repository with missing packs: %w", err)
		}
		return nil // setting the new ID clears packs.Missing
	}
	batch := pairBatch{store: s}
	for record := range records {
		err = errors.Join(err, batch.Put(ctx, record, []byte(goneWhy)))
	}
	if err = errors.Join(err, batch.Commit(ctx), s.Sync(ctx, damagedPrefix)); err != nil {
		return fmt.Errorf("record the blocks of missing packs: %w", err)
	}
	return packs.Missing.Forget()
}

// countOtherRecords counts the corruption records that are not in exclude.
func (s *pairStore) damagedBesides(ctx context.Context, some map[ds.Key]bool) (n int, err error) {
	found, err := s.Query(ctx, query.Query{Prefix: damagedPrefix.String(), KeysOnly: true})
	if err != nil {
		return 0, fmt.Errorf("list corrupt blocks: %w", err)
	}
	defer found.Close()
	for r := range found.Next() {
		if r.Error != nil {
			return 0, fmt.Errorf("list corrupt blocks: %w", r.Error)
		}
		if !some[ds.RawKey(r.Key)] {
			n++
		}
	}
	return n, nil
}
