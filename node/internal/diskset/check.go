package diskset

import (
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

const (
	// probeInterval is how often a check also writes to a disk. Reads may be served from memory.
	probeInterval = 30 * time.Second
	// A fenced disk is tried again after minBackoff. That doubles, up to maxBackoff, each time that
	// it is fenced within maxBackoff of its return, because each loss starts a search for pins.
	minBackoff, maxBackoff = 4 * time.Second, 10 * time.Minute
)

// Start opens all disks concurrently and returns when each is in use or has failed. attach is
// called for each volume that opens, then or later, and must make its packs readable.
func (s *Set) Start(attach func(*Volume) error) {
	s.mu.Lock()
	s.attach = attach
	s.mu.Unlock()
	for _, done := range s.startChecks() {
		<-done
	}
}

// Check starts to examine each disk, without waiting: one in use is measured and tested, and another
// is opened if it works again. The path of a retired disk is examined too, because another disk may be
// mounted there. Call it every few seconds.
func (s *Set) Check() { s.startChecks() }

func (s *Set) startChecks() (done []<-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.all() {
		if s.closed || d.checking != nil || d.Retired && !d.Listed || s.attach == nil && d != s.own {
			continue
		}
		if v := d.inUse(); v != nil {
			done = append(done, s.begin(d, v.probe))
		} else if d.due() {
			may := claimNone
			if d.ID == "" && !d.Retired {
				may = claimEmpty
			}
			v := s.replaceVolume(d)
			done = append(done, s.begin(d, func() { s.open(d, v, may) }))
		}
	}
	return done
}

// begin runs the only check of a disk. The caller holds mu.
func (s *Set) begin(d *disk, check func()) <-chan struct{} {
	done := make(chan struct{})
	d.checking = done
	s.checks.Go(func() {
		check()
		s.mu.Lock()
		defer s.mu.Unlock()
		d.checking = nil
		close(done)
	})
	return done
}

// due reports whether a disk that is not in use should be tried now. One that still hangs is not,
// because each call would keep another thread.
func (d *disk) due() bool {
	v := d.volume
	if v == nil {
		return true
	}
	if v.attached.Load() && d.retryAt.IsZero() {
		if time.Since(d.openedAt) > maxBackoff {
			d.backoff = 0
		}
		d.backoff = min(max(2*d.backoff, minBackoff), maxBackoff)
		d.retryAt = time.Now().Add(d.backoff)
	}
	return v.running.Load() == 0 && !time.Now().Before(d.retryAt)
}

// replaceVolume gives a disk a new volume, which is not open yet. The caller holds mu.
func (s *Set) replaceVolume(d *disk) *Volume {
	v := s.newVolume(d.Path)
	if d.volume != nil {
		d.fault = d.volume.cause.Load()
		v.stalledAt.Store(d.volume.stalledAt.Load())
	}
	d.volume, d.retryAt = v, time.Time{}
	return d.volume
}

// open takes a volume into use, or fences it with the reason.
func (s *Set) open(d *disk, v *Volume, may claim) {
	err := v.identify(s.id, may)
	retired := err == nil && may != claimPacks && s.isRetired(v.ID)
	if err == nil && !retired {
		v.probe()
		err = v.Err()
	}
	if err == nil {
		err = s.admit(d, v, retired)
	}
	if err == nil {
		err = s.attach(v)
	}
	if err == nil {
		err = v.measure() // again, now that its packs are counted
	}
	if err != nil {
		v.fence(faultOf(err))
		return
	}
	v.stalledAt.Store(nil)
	v.ready.Store(true)
	signal(s.changed)
	signal(s.retiring)
}

func (s *Set) isRetired(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.disks, func(d *disk) bool { return d.ID == id && d.Retired })
}

// admit records the identity of a volume, before anything is stored on it. It fails for a retired one.
func (s *Set) admit(d *disk, v *Volume, retired bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.disks, func(other *disk) bool {
		return other != d && other.ID == v.ID && other.volume != nil && other.volume.attached.Load() && !other.volume.Fenced()
	})
	if i >= 0 {
		return faultf(api.DiskRefused, "it is the same disk as %s, or a copy of it", s.disks[i].Path)
	}
	if v.Fenced() || !slices.Contains(s.disks, d) {
		return errors.Join(v.Err(), ErrFenced)
	}
	if err := s.place(d, v.ID, retired); err != nil {
		return err
	}
	if retired {
		return errGivenUp
	}
	v.wanted.Store(d.wanted())
	v.attached.Store(true)
	d.fault, d.openedAt = nil, time.Now()
	return nil
}

// place records that the disk with the given ID is at d's path. If it was known at another path, the
// two entries exchange their disks, so that each disk keeps its state and none is forgotten. The caller
// holds mu.
func (s *Set) place(d *disk, id string, retired bool) error {
	if d.ID == id {
		return s.update(d, func(e *entry) { e.Retired = retired })
	}
	other := &disk{entry: entry{ID: id}}
	if i := slices.IndexFunc(s.disks, func(known *disk) bool { return known.ID == id }); i >= 0 {
		other = s.disks[i]
	}
	found := other.entry
	if d.hasDisk() {
		other.takeDisk(d.entry)
	} else if other.Listed { // otherwise update removes it
		other.takeDisk(entry{ID: vacated, Retired: found.Retired})
	}
	if err := s.update(d, func(e *entry) { e.takeDisk(found); e.Retired = retired }); err != nil {
		other.entry = found
		return err
	}
	d.stalled, other.stalled = nil, nil
	return nil
}

// probe checks that the volume is mounted, measures it, and sometimes writes to it.
func (v *Volume) probe() {
	if v.Verify() != nil {
		return
	}
	if err := v.measure(); err != nil && !v.own && v.Verify() == nil && !isProcessLimit(err) {
		v.fence(faultOf(err))
	}
	if v.own || time.Since(v.probedAt) < probeInterval {
		return
	}
	v.probedAt = time.Now()
	path := v.raw.PathJoin(v.Dir, probeFile)
	err := v.Do(func() error {
		if err := atomicfile.Create(v.raw, path, []byte("the peer tests whether this disk can be written\n")); err != nil {
			return err
		}
		return v.raw.Remove(path)
	})
	if v.afterWrite(err) == nil {
		v.readOnly.Store(nil)
	}
}
