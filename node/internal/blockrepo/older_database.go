package blockrepo

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// Unreported reports whether the database was found to be older than the packs since the last call of
// Recovery.ReportOlder. GC must remove nothing meanwhile. d may be nil.
func (d *Disks) Unreported() bool {
	return d != nil && d.store.packs.Load() != nil && d.store.packs.Load().Lag() != pack.Current
}

// ReportOlder writes a report if the database was found to be older than the packs, so that ReleaseGC waits
// and Conditions has an alert. The report of a rebuild already covers an empty database. disks may be nil.
func (r *Recovery) ReportOlder(disks *Disks) error {
	if !disks.Unreported() {
		return nil
	}
	return disks.store.packs.Load().ClearLag(func(lag pack.Lag) error {
		if lag == pack.Empty && slices.ContainsFunc(r.current(), func(one report) bool { return !one.Older && !one.PinsRestored }) {
			return nil
		}
		one := report{Time: time.Now(), Cause: "it is older than the packs", Older: true, PinsRepaired: true}
		for slices.ContainsFunc(r.current(), func(other report) bool { return other.asideName() == one.asideName() }) {
			one.Time = one.Time.Add(time.Millisecond)
		}
		one.dir = r.fs.PathJoin(disks.store.path, one.asideName())
		r.logger.Error("the block database is empty or older than the packs; GC waits until this peer has its pins again", "dir", disks.store.path)
		err := atomicfile.MakeDir(r.fs, one.dir)
		if err == nil {
			err = one.write(r.fs)
		}
		if err != nil {
			return fmt.Errorf("record that the block database is older than the packs: %w", err)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.reports = append(r.reports, one)
		return nil
	})
}

// AnyOlder reports whether GC waits because of ReportOlder.
func (r *Recovery) AnyOlder() bool {
	return slices.ContainsFunc(r.current(), func(one report) bool { return one.Older })
}

// Listing is the result of the first check of a peer's pins after ReportOlder. A pin that is not missing in it, and has
// changed since, was complete or did not exist.
type Listing struct {
	Index   uint64    `json:"index"` // of the pinset before the check, or 0 if that is unknown
	Missing []api.Cid `json:"missing_pins"`
}

// SetListing saves a listing with the reports of ReportOlder.
func (r *Recovery) SetListing(listing *Listing) {
	for _, one := range r.current() {
		if !one.Older {
			continue
		}
		one.Listing = listing
		if err := one.write(r.fs); err != nil { // the disk may be full; a restart then only waits for more
			r.logger.Warn("cannot save the list of pins that GC waits for", "err", err)
		}
		r.replace(one)
	}
}

// Listing returns what SetListing saved, or nil if the database has gone back since, so that any pin may be missing.
func (r *Recovery) Listing() (listing *Listing) {
	for _, one := range r.current() {
		if !one.Older {
			continue
		}
		if listing = one.Listing; listing == nil {
			break
		}
	}
	return listing
}

// releaseOlder is ReleaseGC for a report of ReportOlder. It deletes the report, which has no files to keep.
func (r *Recovery) releaseOlder(one report, restored func(before time.Time) error) error {
	if err := restored(time.Time{}); err != nil {
		return api.Errorf(api.CodeUnavailable, "the block database is older than the packs, and blocks that it has forgotten could be removed, so %w; "+
			"stop the peer and put the current database back or, if that is gone, delete %s to end the wait", err, one.dir)
	}
	r.logger.Info("this peer has its pins again, so GC no longer waits", "report", one.dir)
	if err := r.fs.RemoveAll(one.dir); err != nil {
		return fmt.Errorf("delete the report of the older block database: %w", err)
	}
	return atomicfile.SyncDir(r.fs, r.fs.PathDir(one.dir))
}

func (r report) describeOlder() string {
	return fmt.Sprintf("at %s this peer's block database was found to be empty or older than its packs, as if it is not mounted, lost its log "+
		"or is an earlier copy. The packs were indexed, and GC waits until the peer has its pins again, which ends this alert. "+
		"The database may lack small blocks, pins made outside the cluster, the MFS root or IPNS records", r.Time.UTC().Format(time.RFC3339))
}
