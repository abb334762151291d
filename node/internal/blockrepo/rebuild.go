package blockrepo

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
)

// A rebuild works within the database's directory, which may be a link or a mount point. The new
// database is in a subdirectory whose name shows the current step, so that a start after a crash
// continues with it.
const (
	buildingDir   = "rebuild-writing"    // incomplete; the old files are untouched
	builtDir      = "rebuild-complete"   // the old files are being moved aside
	installingDir = "rebuild-installing" // its files are being moved up
	// asidePrefix starts the name of a directory with the files of a corrupt database and reportFile.
	asidePrefix = "damaged-"
	asideTime   = "20060102T150405.000Z"
	reportFile  = "rebuild.json"
	lockFile    = "LOCK" // Pebble's
)

const (
	// maxDailyRebuilds limits the rebuilds within a day, because a bad disk also corrupts the new database.
	maxDailyRebuilds = 3
	// rebuildHeadroom is the space that a rebuild needs besides the new database and its compactions.
	rebuildHeadroom = 64 << 20
)

// report is the content of reportFile.
type report struct {
	Time  time.Time `json:"time"`
	Cause string    `json:"cause"`
	// Agreed is Time on the cluster's clock, or a later start of the peer. Recovery.ReleaseGC sets it once.
	Agreed time.Time `json:"agreed_time,omitzero"`
	// Older means that the database was not rebuilt, but found to be older than the packs; see Recovery.ReportOlder.
	Older bool `json:"older_than_packs,omitempty"`
	// Listing limits the pins that GC then waits for; see Recovery.SetListing.
	Listing *Listing `json:"listing,omitempty"`
	// Incomplete names the files that could be read only in part.
	Incomplete []string `json:"incomplete_files,omitempty"`
	// DroppedPins are the pins made outside the cluster whose root block was lost.
	DroppedPins []string `json:"dropped_pins,omitempty"`
	// PinsRepaired and PinsRestored are set by Recovery.RepairPins and Recovery.ReleaseGC.
	PinsRepaired bool `json:"pins_repaired"`
	PinsRestored bool `json:"pins_restored"`

	dir string // holds the report and the corrupt files
}

func (r report) asideName() string { return asidePrefix + r.Time.UTC().Format(asideTime) }

func readReport(fs vfs.FS, dir string) (report, error) {
	r := report{dir: dir}
	data, err := atomicfile.Read(fs, fs.PathJoin(dir, reportFile))
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	return r, err
}

func (r report) write(fs vfs.FS) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return atomicfile.Replace(fs, fs.PathJoin(r.dir, reportFile), append(data, '\n'))
}

// reports returns the reports of the rebuilds whose corrupt files still exist. One that is unreadable
// is replaced by what the directory's name says.
func (d database) reports() (all []report, err error) {
	names, err := d.fs.List(d.dir)
	slices.Sort(names)
	for _, name := range names {
		at, err := time.Parse(asidePrefix+asideTime, name)
		if err != nil {
			continue
		}
		r, err := readReport(d.fs, d.path(name))
		if err != nil || r.Time.IsZero() {
			r = report{Time: at, Cause: "its report is unreadable", PinsRepaired: true, dir: r.dir}
		}
		all = append(all, r)
	}
	return all, err
}

// checkRebuildable returns the reason why the database must not be rebuilt now, or nil.
func (d database) checkRebuildable(now time.Time) error {
	earlier, err := d.reports()
	if err != nil {
		return err
	}
	if earlier = slices.DeleteFunc(earlier, func(r report) bool { return r.Older || walltime.Elapsed(r.Time, now, 24*time.Hour) }); len(earlier) >= maxDailyRebuilds {
		return fmt.Errorf("it was rebuilt %d times within a day, so the disk or the memory is failing; "+
			"replace it, move the directories %s* elsewhere and restart the peer", len(earlier), d.path(asidePrefix))
	}
	files, err := d.dataFiles(tableKind, blobKind, logKind)
	if err != nil {
		return err
	}
	needed := uint64(rebuildHeadroom)
	for _, f := range files {
		if info, err := d.fs.Stat(d.path(f.name)); err == nil { // an open database deletes files
			needed += uint64(info.Size()) * 3 / 2
		}
	}
	if usage, err := d.fs.GetDiskUsage(d.dir); err == nil && usage.AvailBytes < needed {
		return api.Errorf(api.CodeNoSpace, "that needs %s on its disk, which has %s free; free some space and restart the peer",
			humanize.IBytes(needed), humanize.IBytes(usage.AvailBytes))
	}
	return nil
}

// resume completes the replacement of the old files if the new database is complete, and otherwise
// deletes the new one.
func (d database) resume() error {
	names, err := d.fs.List(d.dir)
	if err != nil {
		return err
	}
	switch {
	case slices.Contains(names, installingDir):
	case slices.Contains(names, builtDir):
		if err := d.moveAside(names); err != nil {
			return fmt.Errorf("move the corrupt files aside: %w", err)
		}
	case slices.Contains(names, buildingDir):
		return d.removeSteps()
	default:
		return nil
	}
	built, err := d.fs.List(d.path(installingDir))
	if err == nil {
		err = d.move(built, d.path(installingDir), d.dir)
	}
	if err != nil {
		return fmt.Errorf("install the rebuilt database: %w", err)
	}
	return d.removeSteps()
}

// removeSteps removes the directories of a rebuild, the one of the latest step last.
func (d database) removeSteps() error {
	for _, name := range []string{buildingDir, builtDir, installingDir} {
		if err := errors.Join(d.fs.RemoveAll(d.path(name)), atomicfile.SyncDir(d.fs, d.dir)); err != nil {
			return err
		}
	}
	return nil
}

// moveAside moves the old database's files, given by names, to the directory that the report names.
func (d database) moveAside(names []string) error {
	r, err := readReport(d.fs, d.path(builtDir))
	if err != nil {
		return err
	}
	r.dir = d.path(r.asideName())
	if err := errors.Join(atomicfile.MakeDir(d.fs, r.dir), atomicfile.SyncDir(d.fs, d.dir)); err != nil {
		return err
	}
	if err := r.write(d.fs); err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return name == "lost+found" || strings.HasPrefix(name, asidePrefix) || name == buildingDir || name == builtDir
	})
	if err := d.move(names, d.dir, r.dir); err != nil {
		return err
	}
	return d.advance(builtDir, installingDir)
}

// move moves files durably. It leaves the lock file, which is in use, and the report, which has been copied.
func (d database) move(names []string, from, to string) error {
	for _, name := range names {
		if name == lockFile || name == reportFile {
			continue
		}
		if err := d.fs.Rename(d.fs.PathJoin(from, name), d.fs.PathJoin(to, name)); err != nil {
			return err
		}
	}
	if err := atomicfile.SyncDir(d.fs, to); err != nil {
		return err
	}
	return atomicfile.SyncDir(d.fs, from)
}

// advance begins the next step of a rebuild.
func (d database) advance(from, to string) error {
	if err := d.fs.Rename(d.path(from), d.path(to)); err != nil {
		return err
	}
	return atomicfile.SyncDir(d.fs, d.dir)
}
