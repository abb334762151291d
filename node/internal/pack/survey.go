package pack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// keysPerScan is how many keys withBlocks collects per scan of the index. They take about 30 MB.
const keysPerScan = 1 << 18

// tally sums the index entries of one pack. It is small, because a large peer has millions of packs.
type tally struct {
	file       uint64
	used, size int64  // bytes of the live sections, and of the pack
	count      uint32 // live blocks
	offsets    uint32 // their sum, which tells one set of blocks from another
}

func (t *tally) add(key ds.Key, at location) {
	const cidPrefix = 2 // version and codec
	hash := (len(key.String()) - len("/blocks/")) * 5 / 8
	t.used += int64(protowire.SizeBytes(cidPrefix + hash + at.size))
	t.count++
	t.offsets += uint32(at.offset)
}

// lossState is what a scan of the index saw of lost blocks.
type lossState struct {
	anyLost bool   // the index had a block in an absent file
	losses  uint64 // diskset.Set.Losses before the scan
}

// usage describes a pack that is being emptied.
type usage struct {
	tally
	lossState
	on     *diskset.Volume
	blocks []ds.Key // the live ones in file order, once they are known
}

// survey tallies the sealed packs that match, in one scan of the index. match is called with mu held.
func (s *Store) survey(ctx context.Context, match func(number uint64, on *diskset.Volume) bool) ([]tally, lossState, error) {
	seen := lossState{losses: s.disks.Losses()}
	s.mu.RLock()
	packs := make([]tally, 0, len(s.sealed))
	for number, f := range s.sealed {
		if !f.on.Fenced() && s.unchecked[f.on.ID] != f.on && match(number, f.on) { // its disk may have returned since checkFiles
			packs = append(packs, tally{file: number, size: f.size})
		}
	}
	s.mu.RUnlock()
	slices.SortFunc(packs, func(a, b tally) int { return cmp.Compare(a.file, b.file) })
	err := s.scanIndex(ctx, func(key ds.Key, at location) bool {
		if i, found := slices.BinarySearchFunc(packs, at.file, func(t tally, file uint64) int { return cmp.Compare(t.file, file) }); found {
			packs[i].add(key, at)
		} else {
			seen.anyLost = seen.anyLost || !s.exists(at.file)
		}
		return true
	})
	return packs, seen, err
}

// withBlocks calls do for each pack, with its blocks listed from the index. That takes a scan for every
// keysPerScan blocks, so it is only for packs that do not list their blocks themselves; see copyLive.
func (s *Store) withBlocks(ctx context.Context, files []*usage, do func(*usage) error) error {
	for len(files) > 0 {
		n := 0
		for keys := 0; n < len(files) && keys < keysPerScan; n++ {
			keys += int(files[n].count)
		}
		if err := s.listBlocks(ctx, files[:n]); err != nil {
			return err
		}
		for _, u := range files[:n] {
			if err := do(u); err != nil {
				return err
			}
			u.blocks = nil
		}
		files = files[n:]
	}
	return nil
}

// listBlocks tallies packs again and sets their blocks, in one scan of the index.
func (s *Store) listBlocks(ctx context.Context, files []*usage) error {
	of, offsets := map[uint64]*usage{}, map[ds.Key]int64{}
	for _, u := range files {
		u.tally, u.blocks = tally{file: u.file, size: u.size}, nil
		of[u.file] = u
	}
	seen := lossState{losses: s.disks.Losses()}
	err := s.scanIndex(ctx, func(key ds.Key, at location) bool {
		seen.anyLost = seen.anyLost || !s.exists(at.file)
		if u := of[at.file]; u != nil {
			u.add(key, at)
			u.blocks, offsets[key] = append(u.blocks, key), at.offset
		}
		return true
	})
	for _, u := range files {
		u.lossState = seen
		slices.SortFunc(u.blocks, func(a, b ds.Key) int { return cmp.Compare(offsets[a], offsets[b]) })
	}
	return err
}

// scanIndex calls yield for each index entry until it returns false.
func (s *Store) scanIndex(ctx context.Context, yield func(ds.Key, location) (more bool)) error {
	s.indexScans.Add(1)
	bounds := &pebble.IterOptions{LowerBound: []byte(IndexPrefix + "/"), UpperBound: []byte(IndexPrefix + "0")}
	iter, err := s.index.NewIterWithContext(ctx, bounds)
	if err != nil {
		return fmt.Errorf("read pack index: %w", err)
	}
	for ok := iter.First(); ok; ok = iter.Next() {
		at, err := decodeLocation(iter.Value())
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return errors.Join(err, iter.Close())
		}
		if !yield(ds.RawKey(string(iter.Key()[len(IndexPrefix):])), at) {
			break
		}
	}
	if err := iter.Close(); err != nil {
		return fmt.Errorf("read pack index: %w", err)
	}
	return nil
}
