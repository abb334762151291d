package blockrepo

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
)

// findAway records as gone what was in packs that are away since the last time, for
// OpenDamage. Where that is more than can be recorded, or cannot be told, the repository
// loses its name instead, and all its pins are looked at. It is for a store that nobody uses
// yet, and ends at once where no pack is away.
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
		if has, _ := s.Has(ctx, block); !has { // a database may have it, too
			records[recordOf(block)] = true
		}
	}
	earlier, err := s.damagedBesides(ctx, records)
	if err != nil {
		return err
	}
	if unknown != nil || len(away) > damageLimit || earlier+len(records) > damageLimit {
		if err := s.db.DB.Delete(packedIDKey.Bytes(), pebble.Sync); err != nil {
			return fmt.Errorf("forget the ID of a repository without its packs: %w", err)
		}
		return nil // it gets another name, which ends what the packs tell
	}
	batch := pairBatch{store: s}
	for record := range records {
		err = errors.Join(err, batch.Put(ctx, record, []byte(goneWhy)))
	}
	if err = errors.Join(err, batch.Commit(ctx), s.Sync(ctx, damagedPrefix)); err != nil {
		return fmt.Errorf("remember what was in packs that are away: %w", err)
	}
	return packs.Missing.Forget()
}

// damagedBesides counts the records of damaged blocks that are not among some.
func (s *pairStore) damagedBesides(ctx context.Context, some map[ds.Key]bool) (n int, err error) {
	found, err := s.Query(ctx, query.Query{Prefix: damagedPrefix.String(), KeysOnly: true})
	if err != nil {
		return 0, fmt.Errorf("list damaged blocks: %w", err)
	}
	defer found.Close()
	for r := range found.Next() {
		if r.Error != nil {
			return 0, fmt.Errorf("list damaged blocks: %w", r.Error)
		}
		if !some[ds.RawKey(r.Key)] {
			n++
		}
	}
	return n, nil
}
