package pack

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// attached is the part of Store that keeps the catalog, the disks and Store.sealed consistent.
type attached struct {
	catalogMu sync.Mutex              // held while packs are added from the catalog or forgotten; precedes Store.mu
	atOpen    atomic.Pointer[catalog] // shared by the disks that Open attaches; nil afterwards
	// unchecked has, by disk ID, the volume that awaits CheckFiles, or nil once that is done. Store.mu guards it.
	unchecked map[string]*diskset.Volume
	// presumed has the volumes whose packs are known only from the catalog, each with those that FileLacks
	// has found complete. Store.mu guards it.
	presumed map[*diskset.Volume]map[uint64]bool
	// statFailed has the packs that count as absent because of an I/O error. Store.mu guards it.
	statFailed map[diskFile]error
}

// attachAll makes the packs of the repository and of all working disks readable.
func (s *Store) attachAll() error {
	s.unchecked = map[string]*diskset.Volume{}
	s.presumed, s.statFailed = map[*diskset.Volume]map[uint64]bool{}, map[diskFile]error{}
	s.unstamped = map[*diskset.Volume]bool{}
	lag, err := s.readCount(lagKey)
	if err != nil {
		return err
	}
	s.lag.Store(uint32(lag))
	c, err := s.readCatalog()
	if err != nil {
		return err
	}
	s.atOpen.Store(c)
	defer s.atOpen.Store(nil)
	if err = s.dropStalePlaces(c); err == nil {
		err = s.attachWith(s.disks.Own(), []byte(IndexPrefix), s.rebuildIndex)
	}
	if err == nil {
		err = s.loadUnparsed()
	}
	if err == nil {
		s.disks.Start(s.attach)
	}
	return err
}

// attach makes the packs of a disk readable, at Open or while the store is in use.
func (s *Store) attach(v *diskset.Volume) error {
	s.dropFenced() // its earlier volume may have the same packs
	key := []byte(diskPrefix + v.ID)
	return s.attachWith(v, key, func(numbers []uint64) error { return s.indexFiles(v, numbers, key) })
}

// attachWith adds the packs of a volume, and passes them to index unless the key indexed exists. It
// accesses the disk only for what the catalog cannot tell.
func (s *Store) attachWith(v *diskset.Volume, indexed []byte, index func([]uint64) error) error {
	ctx := context.Background() // closing the store fences the disk
	isIndexed, err := s.hasKey(indexed)
	if err != nil {
		return err
	}
	c, err := s.addCatalogued(v)
	if err != nil {
		return err
	}
	// The packs of a disk that was away for long are forgotten. Open leaves them to CheckFiles.
	examine := !isIndexed || len(c.byDisk[v.ID]) == 0 && s.atOpen.Load() == nil
	if examine {
		var listed []uint64
		if listed, err = s.dropUnlisted(ctx, v); err == nil {
			err = s.statFiles(ctx, v, listed)
		}
	} else if len(c.unplaced) > 0 {
		err = s.addUnplaced(ctx, v, c.unplaced)
	}
	if err == nil { // earlier releases wrote no stamps, but no pack precedes the index
		err = s.compareStamp(v, !isIndexed && c.unbuilt && len(s.sealedOn(v)) > 0)
	}
	if err == nil && !isIndexed {
		err = index(s.sealedOn(v))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.needsCheck(v) {
		s.unchecked[v.ID] = v
	}
	return err
}

// needsCheck reports whether the files of a volume that is opening may differ from the catalog. The caller holds mu.
func (s *Store) needsCheck(v *diskset.Volume) bool {
	pending, known := s.unchecked[v.ID]
	return pending != nil || !known || !v.InGrace() // a stall changes no file
}

// addCatalogued adds a volume to the store, with the packs that the catalog has on it.
func (s *Store) addCatalogued(v *diskset.Volume) (c *catalog, err error) {
	s.catalogMu.Lock()
	defer s.catalogMu.Unlock()
	if c = s.atOpen.Load(); c == nil {
		if c, err = s.readCatalog(); err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var bytes int64
	for _, f := range c.byDisk[v.ID] {
		if on := s.sealed[f.number].on; on == nil || on.Fenced() {
			s.sealed[f.number], bytes = sealedFile{v, f.size}, bytes+f.size
		}
	}
	if len(c.byDisk[v.ID])+len(c.unplaced) > 0 && s.needsCheck(v) {
		s.presumed[v] = map[uint64]bool{}
	}
	v.Bytes.Store(bytes)
	s.volumes = append(s.volumes, v)
	return c, nil
}

// addUnplaced adds the packs that an earlier release has written to a volume, and records their place.
func (s *Store) addUnplaced(ctx context.Context, v *diskset.Volume, lengths map[uint64]int64) error {
	listed, err := listPacks(ctx, v)
	for i := 0; i < len(listed) && err == nil; i++ {
		if length, unplaced := lengths[listed[i]]; length == unknown {
			err = s.statFiles(ctx, v, listed[i:i+1])
		} else if unplaced {
			err = s.setSize(v, listed[i], length)
		}
	}
	return err
}

func (s *Store) hasKey(key []byte) (bool, error) {
	_, found, err := s.readKey(key)
	return found, err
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
	maps.DeleteFunc(s.presumed, func(v *diskset.Volume, _ map[uint64]bool) bool { return v.Fenced() })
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
