package diskset

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
)

// useWait is how long Use waits for a disk to open. Indexing its packs can take much longer.
const useWait = 2 * time.Second

// Causes of fencing a retired disk. Only errGivenUp loses blocks.
var (
	errEmptied = faultf(api.DiskRetired, "it was retired")
	errGivenUp = faultf(api.DiskRetired, "it was retired by force")
)

// find returns the disk at a path. The caller holds mu.
func (s *Set) find(path string) (*disk, error) {
	all := s.all()
	i := slices.IndexFunc(all, func(d *disk) bool { return d.Path == filepath.Clean(path) })
	if i < 0 {
		return nil, api.Errorf(api.CodeNotFound, "%q is not a disk of this peer; give the full path that 'cluster-ctl disks ls' shows, "+
			"or add a new disk to ipfs.disks first", path)
	}
	return all[i], nil
}

// Retire stops writing to a disk and asks for its packs to be moved; see Retiring. With force, it
// stops using the disk at once and leaves its files as they are.
func (s *Set) Retire(path string, force bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, err := s.find(path)
	switch {
	case err != nil || d.Retired:
		return err
	case d == s.own && (force || !s.listed):
		return api.Errorf(api.CodeInvalid, "%s is in the IPFS repository, which the peer always uses; "+
			"its packs can only be moved to the disks in ipfs.disks, without force", d.Path)
	case force:
		return s.markRetired(d, errGivenUp)
	case d.inUse() == nil:
		state, _ := s.stateOf(d)
		return api.Errorf(api.CodeConflict, "the blocks on %s cannot be moved because its state is %s; bring it back first, "+
			"or retire it with --force if other peers have its blocks", d.Path, state)
	case d.Retiring != nil:
		return nil
	}
	spaces, others := s.spacesWithout(d)
	size, room := d.volume.size(), sumAvailable(spaces)
	if len(spaces) == 0 {
		return api.Errorf(api.CodeNoSpace, "no other disk can take the blocks of %s; add one to ipfs.disks, "+
			"or clear that setting to move them to the repository, and restart the peer", d.Path)
	}
	if room -= min(room, others); size > room {
		return api.Errorf(api.CodeNoSpace, "the %s on %s do not fit in the %s available on the other disks, "+
			"which each keep a reserve of at least %s free; add a disk, or move pins to other peers and run 'cluster-ctl ipfs gc'",
			humanize.IBytes(size), d.Path, humanize.IBytes(room), humanize.IBytes(reserve.MinFree))
	}
	defer signal(s.retiring)
	return s.update(d, func(e *entry) { e.Retiring = &size })
}

// markRetired ends the use of a disk. The caller holds mu.
func (s *Set) markRetired(d *disk, cause *fault) error {
	if err := s.update(d, func(e *entry) { e.Retiring, e.Retired = nil, d != s.own }); err != nil {
		return err
	}
	if d.stalled = nil; d.volume != nil && d != s.own {
		d.volume.fence(cause)
	}
	signal(s.changed)
	return nil
}

// RetireRequested receives when Retiring may have grown.
func (s *Set) RetireRequested() <-chan struct{} { return s.retiring }

// Retiring returns the volumes whose packs are to be moved to the others.
func (s *Set) Retiring() (volumes []*Volume) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.all() {
		if v := d.inUse(); v != nil && d.Retiring != nil {
			volumes = append(volumes, v)
		}
	}
	return volumes
}

// Moved records the outcome of moving the packs of a retiring volume. If failure is nil, the disk is
// retired and its marker removed, so that any peer can use it. It does nothing if the retirement was
// cancelled or the volume fenced meanwhile.
func (s *Set) Moved(v *Volume, failure error) error {
	s.mu.Lock()
	all := s.all()
	i := slices.IndexFunc(all, func(d *disk) bool { return d.inUse() == v && d.Retiring != nil })
	if i < 0 {
		s.mu.Unlock()
		return nil
	}
	d := all[i]
	if failure == nil && v.size() > 0 { // it was cancelled and requested again
		s.mu.Unlock()
		return nil
	}
	if failure == nil {
		failure = s.markRetired(d, errEmptied)
	}
	d.stalled = failure
	if failure == nil && d != s.own && d.checking == nil {
		s.begin(d, func() { s.removeMarker(v) })
	}
	s.mu.Unlock()
	return failure
}

// removeMarker ignores errors, because a marker that stays only keeps other peers from using the disk.
func (s *Set) removeMarker(retired *Volume) {
	v := s.newVolume(retired.Dir)
	if v.ID = retired.ID; v.Verify() == nil {
		_ = v.Do(func() error { return v.raw.Remove(v.raw.PathJoin(v.Dir, stampFile)) })
		_ = v.FS.Remove(v.FS.PathJoin(v.Dir, MarkerFile))
	}
}

// Use cancels the retirement of a disk. If the disk is not in use, it opens it now, and accepts a
// directory without a marker as its replacement.
func (s *Set) Use(ctx context.Context, path string) error {
	v, done, err := s.beginUse(ctx, path)
	if err != nil || v == nil {
		return err
	}
	select {
	case <-done:
	case <-time.After(useWait):
	case <-ctx.Done():
	}
	if cause := v.cause.Load(); cause != nil {
		return api.Errorf(api.CodeConflict, "%s cannot be used: %w", v.Dir, cause)
	}
	return nil
}

// beginUse returns the volume that it has begun to open, or nil if the disk is in use.
func (s *Set) beginUse(ctx context.Context, path string) (_ *Volume, done <-chan struct{}, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, err := s.find(path)
	if err != nil {
		return nil, nil, err
	}
	for d.inUse() == nil && d.checking != nil {
		running := d.checking
		s.mu.Unlock()
		select {
		case <-running:
		case <-ctx.Done():
		}
		if s.mu.Lock(); ctx.Err() != nil {
			return nil, nil, api.Errorf(api.CodeUnavailable, "%s is being opened or does not respond; try again shortly", d.Path)
		}
	}
	if s.closed {
		return nil, nil, api.Errorf(api.CodeUnavailable, "%w", errClosed)
	}
	if d.inUse() == nil && !d.Listed {
		return nil, nil, api.Errorf(api.CodeInvalid, "%s is not in ipfs.disks; add it there and restart the peer", d.Path)
	}
	if err := s.update(d, func(e *entry) { e.Retiring = nil }); err != nil {
		return nil, nil, err
	}
	if d.stalled = nil; d.inUse() != nil {
		return nil, nil, nil
	}
	v := s.replaceVolume(d)
	return v, s.begin(d, func() { s.open(d, v, claimPacks) }), nil
}
