package pack

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// attach makes the packs of a disk readable, at Open or while the store is in use.
func (s *Store) attach(v *diskset.Volume) error {
	s.dropFenced() // its earlier volume may have the same packs
	numbers, err := s.addPacks(v)
	if err != nil {
		return err
	}
	key := []byte(diskPrefix + v.ID)
	indexed, err := s.hasKey(key)
	if err == nil && !indexed {
		err = s.indexFiles(v, numbers, key)
	}
	if err == nil {
		_, err = s.compareFiles() // lists them in the index again, so that a second loss is noticed
	}
	return err
}

// addPacks adds the packs of a volume to the store and returns their numbers. It leaves out copies of
// packs that another volume has.
func (s *Store) addPacks(v *diskset.Volume) ([]uint64, error) {
	names, err := v.FS.List(v.Dir)
	if err != nil {
		return nil, fmt.Errorf("list packs: %w", err)
	}
	found, bytes := map[uint64]sealedFile{}, int64(0)
	for _, name := range names {
		number, ok := numberOf(name)
		if !ok || s.exists(number) {
			continue
		}
		info, err := v.FS.Stat(pathOn(v, number))
		if err != nil {
			return nil, fmt.Errorf("stat pack: %w", err)
		}
		found[number], bytes = sealedFile{v, info.Size()}, bytes+info.Size()
	}
	v.Bytes.Store(bytes)
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.sealed, found)
	s.volumes = append(s.volumes, v)
	return slices.Collect(maps.Keys(found)), nil
}

func (s *Store) hasKey(key []byte) (bool, error) {
	_, closer, err := s.index.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read pack index: %w", err)
	}
	return true, closer.Close()
}

// volumeOf returns the volume that has a pack, or nil if there is none or it is fenced.
func (s *Store) volumeOf(number uint64) *diskset.Volume {
	s.mu.RLock()
	defer s.mu.RUnlock()
	v := s.sealed[number].on
	for i := 0; v == nil && i < len(s.unsynced); i++ {
		if s.unsynced[i].number == number {
			v = s.unsynced[i].on
		}
	}
	if v == nil || v.Fenced() {
		return nil
	}
	return v
}

func errNoPack(number uint64) error { return fmt.Errorf("%s: %w", nameOf(number), os.ErrNotExist) }

func (s *Store) openPack(number uint64) (vfs.File, *diskset.Volume, error) {
	v := s.volumeOf(number)
	if v == nil {
		return nil, nil, errNoPack(number)
	}
	file, err := v.FS.Open(pathOn(v, number))
	return file, v, err
}

// dropFenced forgets the files of fenced volumes and the blocks that were pending in them. Reads
// already treat these as absent.
func (s *Store) dropFenced() {
	s.mu.RLock()
	needed := slices.ContainsFunc(s.volumes, (*diskset.Volume).Fenced) ||
		slices.ContainsFunc(s.unsynced, func(f *file) bool { return f.on.Fenced() })
	s.mu.RUnlock()
	if !needed {
		return
	}
	s.locationMu.Lock()
	defer s.locationMu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.volumes = slices.DeleteFunc(s.volumes, (*diskset.Volume).Fenced)
	maps.DeleteFunc(s.sealed, func(_ uint64, f sealedFile) bool { return f.on.Fenced() })
	open := map[uint64]bool{}
	s.unsynced = slices.DeleteFunc(s.unsynced, func(f *file) bool {
		if f.on.Fenced() {
			_ = f.close() // it does not wait for the disk
			return true
		}
		open[f.number] = true
		return false
	})
	maps.DeleteFunc(s.pending, func(key ds.Key, at location) bool {
		if !open[at.file] {
			s.dropped = append(s.dropped, key)
		}
		return !open[at.file]
	})
}

// Bytes returns the total size of the packs on the disks in use.
func (s *Store) Bytes() (bytes uint64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, v := range s.volumes {
		if !v.Fenced() {
			bytes += uint64(max(v.Bytes.Load(), 0))
		}
	}
	return bytes
}
