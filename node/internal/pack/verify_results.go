package pack

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// verificationPrefix starts the keys that hold the last verification of each pack. A cursor would not
// do: pack numbers are random, so a new or returning pack could appear behind it. Older releases ignore
// these keys.
const verificationPrefix = IndexPrefix + "|"

func verificationKey(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(verificationPrefix), number)
}

// verification is the result of reading a pack.
type verification struct {
	round  packscrub.Round
	length int64 // of the pack if it was intact, or else suspect or readByIndex
}

// The lengths in the results of packs that were not intact.
const (
	suspect     = 0 // it awaits verifySuspects
	readByIndex = -1
)

func decodeVerification(value []byte) verification {
	if len(value) != 16 {
		return verification{}
	}
	return verification{packscrub.Round(binary.BigEndian.Uint64(value)), int64(binary.BigEndian.Uint64(value[8:]))}
}

// putVerification does not sync, because a lost result only makes the round read the pack again.
func (s *Store) putVerification(number uint64, v verification) error {
	value := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(v.round)), uint64(v.length))
	if err := s.index.Set(verificationKey(number), value, pebble.NoSync); err != nil {
		return fmt.Errorf("write pack index: %w", err)
	}
	return nil
}

// verificationPlan is what a round has left to read.
type verificationPlan struct {
	unread      map[*diskset.Volume][]plannedFile
	done, total uint64 // bytes
}

type plannedFile struct {
	number uint64
	sealedFile
}

// finishedFiles lists the sealed packs on the disks in use, by number.
func (s *Store) finishedFiles() []plannedFile {
	s.mu.RLock()
	files := make([]plannedFile, 0, len(s.sealed))
	for number, f := range s.sealed {
		if !f.on.Fenced() {
			files = append(files, plannedFile{number, f})
		}
	}
	s.mu.RUnlock()
	slices.SortFunc(files, func(a, b plannedFile) int { return cmp.Compare(a.number, b.number) })
	return files
}

func (s *Store) planVerification(round packscrub.Round) (verificationPlan, error) {
	plan := verificationPlan{unread: map[*diskset.Volume][]plannedFile{}}
	read, err := s.keepVerifications(round)
	if err != nil {
		return plan, fmt.Errorf("list verified packs: %w", err)
	}
	for _, f := range s.finishedFiles() {
		plan.total += uint64(f.size)
		if _, done := slices.BinarySearch(read, f.number); done {
			plan.done += uint64(f.size)
		} else {
			plan.unread[f.on] = append(plan.unread[f.on], f)
		}
	}
	return plan, nil
}

// keepVerifications returns the sorted numbers of the packs that a round has read. It deletes the older
// results of packs that are gone.
func (s *Store) keepVerifications(round packscrub.Round) (read []uint64, _ error) {
	iter, err := s.index.NewIter(&pebble.IterOptions{LowerBound: []byte(verificationPrefix), UpperBound: []byte(IndexPrefix + "}")})
	if err != nil {
		return nil, err
	}
	for ok := iter.First(); ok && err == nil; ok = iter.Next() {
		key := iter.Key()[len(verificationPrefix):]
		if len(key) != 8 {
			continue
		}
		if number := binary.BigEndian.Uint64(key); decodeVerification(iter.Value()).round == round {
			read = append(read, number)
		} else if !s.exists(number) {
			err = s.index.Delete(iter.Key(), pebble.NoSync)
		}
	}
	return read, errors.Join(err, iter.Close())
}

// Verified finds the blocks that a round has verified. It is not safe for concurrent use.
type Verified struct {
	Round packscrub.Round

	file   uint64 // the pack of the previous block, which usually has the next one too
	length int64  // verified bytes of that pack
}

// Size returns the size of a block in a verified pack, and whether it is a leaf under the dag-pb codec.
// It reads only the index. ok is false for any other block, and after an error.
func (v *Verified) Size(s *Store, key ds.Key) (size int, leaf, ok bool) {
	at, err := s.find(key)
	if err != nil || s.truncated(at) {
		return 0, false, false
	}
	if at.file != v.file {
		v.file, v.length = at.file, s.verifiedLength(at.file, v.Round)
	}
	return at.size, at.kind == kindLeaf, at.end() <= v.length
}

func (s *Store) verifiedLength(number uint64, round packscrub.Round) int64 {
	value, closer, err := s.index.Get(verificationKey(number))
	if err != nil {
		return 0
	}
	defer closer.Close()
	if result := decodeVerification(value); result.round == round {
		return result.length
	}
	return 0
}
