package diskset

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Set is the disks of a repository. It is safe for concurrent use. Its lock is never held during a
// call to a disk other than the repository's.
type Set struct {
	fs         vfs.FS
	repository string // directory
	id         string // see registry.Repository
	listed     bool   // ipfs.disks is set, so the repository's own directory gets no new packs
	own        *disk  // the repository's own directory

	losses   atomic.Uint64
	changed  chan struct{} // capacity 1
	retiring chan struct{} // capacity 1
	checks   sync.WaitGroup

	mu     sync.Mutex
	disks  []*disk
	attach func(*Volume) error // nil until Start
	closed bool
}

// disk is a known directory. Its fields are guarded by Set.mu.
type disk struct {
	entry
	volume   *Volume       // the latest, which may be fenced or still opening; nil if there was none
	fault    *fault        // why the last volume was fenced or did not open; nil while one is in use
	stalled  error         // why its retirement does not proceed
	checking chan struct{} // closed when the running check ends; nil if there is none
	openedAt time.Time
	retryAt  time.Time
	backoff  time.Duration
}

// inUse returns the disk's volume if it is open and not fenced, or nil.
func (d *disk) inUse() *Volume {
	if v := d.volume; v != nil && v.ready.Load() && !v.Fenced() {
		return v
	}
	return nil
}

// Load returns the disks that Configure has recorded for a repository whose own packs are in ownDir.
// It accesses none of them.
func Load(fs vfs.FS, repository, ownDir string) (*Set, error) {
	r, err := readRegistry(fs, repository)
	if err != nil {
		return nil, err
	}
	s := &Set{fs: fs, repository: repository, id: r.Repository, changed: make(chan struct{}, 1), retiring: make(chan struct{}, 1)}
	for _, e := range r.Disks {
		s.disks, s.listed = append(s.disks, &disk{entry: e}), s.listed || e.Listed
	}
	v := s.newVolume(ownDir)
	v.own, v.FS = true, fs
	v.ready.Store(true)
	v.wanted.Store(!s.listed)
	s.own = &disk{entry: entry{Path: ownDir, Retiring: r.RetireOwn}, volume: v}
	return s, nil
}

// Own returns the repository's own directory.
func (s *Set) Own() *Volume { return s.own.volume }

// Listed reports whether new packs go to other directories than the repository's own.
func (s *Set) Listed() bool { return s.listed }

// Len returns the number of known disks besides the repository's.
func (s *Set) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.disks)
}

// Losses returns a number that grows whenever a disk or a pack is lost. A block that was written
// or found while it had one value is still present if it has the same.
func (s *Set) Losses() uint64 { return s.losses.Load() }

// NoteLostBlocks advances Losses and signals Changed, for blocks that are gone from a disk in use.
func (s *Set) NoteLostBlocks() {
	s.losses.Add(1)
	signal(s.changed)
}

// Absent returns the paths of the disks that may hold blocks but are not in use. Retired disks do not count.
func (s *Set) Absent() []string { return s.AbsentIf(func(string) bool { return true }) }

// AbsentIf is Absent for the disks whose IDs match.
func (s *Set) AbsentIf(match func(id string) bool) (paths []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.disks {
		if d.hasDisk() && !d.Retired && d.inUse() == nil && match(d.ID) {
			paths = append(paths, d.Path)
		}
	}
	return paths
}

// NoteReturnedBlocks signals Changed, for blocks that counted as lost and were found on another disk.
func (s *Set) NoteReturnedBlocks() { signal(s.changed) }

// Changed receives after a disk was fenced or retired, or has come into use.
func (s *Set) Changed() <-chan struct{} { return s.changed }

// all returns every disk, the repository's first. The caller holds mu.
func (s *Set) all() []*disk { return append([]*disk{s.own}, s.disks...) }

// update changes the entry of a disk and stores the registry, or changes nothing. The caller holds mu.
func (s *Set) update(d *disk, change func(*entry)) error {
	before := d.entry
	if change(&d.entry); d.entry == before {
		return nil
	}
	r := registry{Repository: s.id, RetireOwn: s.own.Retiring}
	// An unlisted entry with the same ID is the disk's previous path.
	kept := slices.DeleteFunc(slices.Clone(s.disks), func(other *disk) bool {
		return other != d && d.hasDisk() && other.ID == d.ID && !other.Listed
	})
	for _, other := range kept {
		r.Disks = append(r.Disks, other.entry)
	}
	if err := r.write(s.fs, s.repository); err != nil {
		d.entry = before
		return err
	}
	s.disks = kept
	if d.volume != nil && d != s.own {
		d.volume.wanted.Store(d.wanted())
	}
	return nil
}

func (e entry) wanted() bool { return e.Listed && e.Retiring == nil && !e.Retired }

// List describes every disk, the repository's first. It does not access them.
func (s *Set) List() []api.Disk {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []api.Disk
	for _, d := range s.all() {
		one := api.Disk{Path: d.Path, Repository: d == s.own}
		one.State, one.Detail = s.stateOf(d)
		if v := d.inUse(); v != nil {
			room := v.room()
			one.PackBytes, one.FreeBytes, one.TotalBytes = v.size(), room.Free, room.Total
			one.RetireBytes = *cmp.Or(d.Retiring, new(uint64))
		}
		out = append(out, one)
	}
	return out
}

func (s *Set) stateOf(d *disk) (_ api.DiskState, detail string) {
	v := d.inUse()
	switch {
	case d.Retired && d.Listed:
		return api.DiskRetired, "it can be taken out; remove it from ipfs.disks"
	case d.Retired:
		return api.DiskRetired, "it can be taken out"
	case v == nil:
		cause := d.fault
		if d.volume != nil {
			cause = cmp.Or(d.volume.cause.Load(), cause)
		}
		if cause == nil {
			return api.DiskOpening, ""
		}
		return cause.state, cause.text
	case d.stalled != nil:
		return api.DiskRetiring, d.stalled.Error()
	case d.Retiring != nil:
		return api.DiskRetiring, ""
	case d == s.own && s.listed:
		return api.DiskOK, "holds the block database; new packs go to ipfs.disks"
	case d != s.own && !d.Listed:
		return api.DiskUnlisted, "it is not in ipfs.disks, but was never retired, so its blocks are still read from it"
	}
	if cause := v.readOnly.Load(); cause != nil {
		return cause.state, cause.text
	}
	return api.DiskOK, ""
}

var errClosed = faultf(api.DiskFailed, "the repository is closed")

// Close fences all disks and waits for their checks.
func (s *Set) Close() {
	s.mu.Lock()
	s.closed = true
	for _, d := range s.disks {
		if d.volume != nil {
			d.volume.fence(errClosed)
		}
	}
	s.mu.Unlock()
	s.checks.Wait()
}
