package pack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// CheckFiles compares the catalog with the directories of the disks that have opened since its last call.
// Until then, a missing or truncated pack counts as complete, and one that the catalog lacks is ignored. It
// indexes the blocks of such packs, and those beyond a pack's recorded length.
// It signals diskset.Set.Changed for each difference. Compaction waits for it.
// A pack whose Stat has an I/O error counts as absent, and each call tries it again.
func (s *Store) CheckFiles(ctx context.Context) error {
	if len(s.uncheckedVolumes()) == 0 && s.StatError() == nil {
		return nil
	}
	unlock, err := s.lockCompaction(ctx) // calls checkFiles
	if err != nil {
		return err
	}
	defer unlock()
	for v, failed := range s.failedStats() {
		err := s.statFiles(ctx, v, failed.numbers)
		if err = errors.Join(err, s.adoptUnseen(ctx, v)); err != nil && !v.Fenced() {
			return err
		}
	}
	return nil
}

// diskFile is a pack on the disk with an ID. Unlike a volume, the ID outlasts a stall.
type diskFile struct {
	disk   string
	number uint64
}

// statFailures is the packs of a volume whose last Stat had an I/O error, and one of these errors.
type statFailures struct {
	numbers []uint64
	err     error
}

func (s *Store) failedStats() map[*diskset.Volume]statFailures {
	s.mu.RLock()
	defer s.mu.RUnlock()
	failed := map[*diskset.Volume]statFailures{}
	for f, err := range s.statFailed {
		for _, v := range s.volumes {
			if v.ID == f.disk && v.Ready() && !v.Fenced() {
				failed[v] = statFailures{append(failed[v].numbers, f.number), err}
			}
		}
	}
	return failed
}

// StatError returns an error if CheckFiles has packs to try again.
func (s *Store) StatError() (err error) {
	for _, failed := range s.failedStats() {
		err = errors.Join(err, failed.err)
	}
	return err
}

// noteStat remembers an I/O error of Stat, or forgets it after any other result.
func (s *Store) noteStat(v *diskset.Volume, number uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := (diskFile{v.ID, number}); errors.Is(err, syscall.EIO) {
		s.statFailed[f] = err
	} else {
		delete(s.statFailed, f)
	}
}

func (s *Store) uncheckedVolumes() []*diskset.Volume {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.DeleteFunc(slices.Clone(s.volumes), func(v *diskset.Volume) bool { return v.Fenced() || s.unchecked[v.ID] != v })
}

// checkFiles implements CheckFiles. The caller holds compactLock, so no sealed pack is removed meanwhile.
func (s *Store) checkFiles(ctx context.Context) error {
	volumes := s.uncheckedVolumes()
	onEach := func(step func(i int, v *diskset.Volume) error) error {
		var all errgroup.Group
		for i, v := range volumes {
			all.Go(func() error {
				if err := step(i, v); err != nil && !v.Fenced() {
					return fmt.Errorf("check the packs in %s: %w", v.Dir, err)
				}
				return nil
			})
		}
		return all.Wait()
	}
	// All disks drop their packs before any adds one, because an operator may have moved files between them.
	listed := make([][]uint64, len(volumes))
	if err := onEach(func(i int, v *diskset.Volume) (err error) { listed[i], err = s.dropUnlisted(ctx, v); return err }); err != nil {
		return err
	}
	if err := onEach(func(i int, v *diskset.Volume) error { return s.statFiles(ctx, v, listed[i]) }); err != nil {
		return err
	}
	return onEach(func(_ int, v *diskset.Volume) error { // last, because it must know which copies are lost
		if err := s.adoptUnseen(ctx, v); err != nil {
			return err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if !v.Fenced() {
			s.unchecked[v.ID] = nil
			delete(s.presumed, v)
		}
		return nil
	})
}

// listPacks returns the numbers of the packs in a volume's directory, sorted.
func listPacks(ctx context.Context, v *diskset.Volume) (numbers []uint64, _ error) {
	names, err := v.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list packs: %w", err)
	}
	for _, name := range names {
		if number, ok := numberOf(name); ok {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}

// sealedOn returns the numbers of a volume's sealed packs.
func (s *Store) sealedOn(v *diskset.Volume) (numbers []uint64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for number, f := range s.sealed {
		if f.on == v {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// dropUnlisted drops the sealed packs that are not in their volume's directory, and returns its packs.
func (s *Store) dropUnlisted(ctx context.Context, v *diskset.Volume) ([]uint64, error) {
	expected := s.sealedOn(v) // first, because the listing may lack a pack that is created meanwhile
	listed, err := listPacks(ctx, v)
	for _, number := range expected {
		if _, found := slices.BinarySearch(listed, number); !found && err == nil {
			err = s.setSize(v, number, absent)
		}
	}
	return listed, err
}

// statFiles takes the sizes of packs from their files. It leaves out open files and copies of packs that
// another volume has.
func (s *Store) statFiles(ctx context.Context, v *diskset.Volume, numbers []uint64) error {
	for _, number := range numbers {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		s.mu.RLock()
		known := s.sealed[number].on == v
		s.mu.RUnlock()
		if !known && s.isInUse(v, number) {
			s.noteStat(v, number, nil)
			continue
		}
		size := int64(absent)
		info, err := v.FS.Stat(pathOn(v, number))
		if err == nil {
			size = info.Size()
		} else if !errors.Is(err, os.ErrNotExist) && !(errors.Is(err, syscall.EIO) && s.atOpen.Load() == nil && v.Ready()) {
			return fmt.Errorf("stat pack: %w", err) // a disk that is being indexed must not skip an unreadable pack
		}
		if known || size != absent {
			if err := s.setSize(v, number, size); err != nil {
				return err
			}
		}
		s.noteStat(v, number, err)
	}
	return nil
}

// isInUse is exists, but waits for a writer that has just created the file on v.
func (s *Store) isInUse(v *diskset.Volume, number uint64) bool {
	if !s.exists(number) && v.Ready() {
		s.appendMu.Lock()
		defer s.appendMu.Unlock()
	}
	return s.exists(number)
}

// setSize applies the size of a file, or its absence, to the store and the catalog.
func (s *Store) setSize(v *diskset.Volume, number uint64, size int64) error {
	s.catalogMu.Lock()
	defer s.catalogMu.Unlock()
	if on := s.volumeOf(number); on != nil && on != v || v.Fenced() {
		return v.Err()
	}
	if err := s.recordSize(v, number, size); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	was := s.sealed[number]
	if was.on != v {
		was.size = absent
	}
	if size == was.size || v.Fenced() {
		return v.Err()
	}
	if s.sealed[number] = (sealedFile{v, size}); size == absent {
		delete(s.sealed, number)
	}
	if v.Bytes.Add(max(size, 0) - max(was.size, 0)); size < was.size {
		s.disks.NoteLostBlocks()
	} else {
		s.disks.NoteReturnedBlocks()
	}
	return nil
}
