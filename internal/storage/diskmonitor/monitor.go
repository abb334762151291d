package diskmonitor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node"
)

const (
	testFile      = "write-test"
	checkInterval = 10 * time.Second
	// diskInterval is how often the node checks its disks. With the peer's reports, an unmounted disk is
	// an alert within a few seconds.
	diskInterval = 2 * time.Second
	// dataDirHeadroom is the space that the pinset, Raft log and tracker may preallocate at once.
	dataDirHeadroom = 128 << 20
	// minFreeToOpen is how much the databases of an IPFS repository may write while opening.
	minFreeToOpen = 16 << 20
	// Space for blocks counts as low when less than 1/lowShare of the capacity is left. That threshold
	// is capped at lowBytes unless ipfs.storage_max is set.
	lowShare = 20
	lowBytes = 4 << 30
)

// Monitor periodically checks the disks of the data directory and the IPFS repository.
type Monitor struct {
	dir        string
	repository string                                // directory of the IPFS repository; empty for an external node
	storageMax uint64                                // ipfs.storage_max; 0 means no limit
	nodeMax    func() uint64                         // Datastore.StorageMax of an external node, else nil
	free       func(context.Context) (uint64, error) // bytes available for new blocks
	used       func(context.Context) (uint64, error) // size of the IPFS repository
	disks      diskNode                              // nil for an external node
	listed     bool                                  // ipfs.disks is set
	space      func(path string) (free, total uint64, err error)
	noInodes   func(path string) bool
	write      func(dir string) error
	probe      func(dir string) error // the write that is timed
	device     func(dir string) (vfs.DeviceID, error)
	read       func() uint64 // see bytesRead; nil in simulation
	health     *sickness.Local
	reserve    *reserve.Reserve // on the disk of dir; may be nil
	alerts     atomic.Pointer[[]api.Condition]
}

// Node is the IPFS node whose space is monitored.
type Node interface {
	Free(context.Context) (uint64, error)
	RepoSize(context.Context) (uint64, error)
}

// diskNode is a node that stores blocks on disks of its own.
type diskNode interface {
	CheckDisks()
	Disks() []api.Disk
}

// New returns a Monitor for the peer in dir; Run starts it. The disk reserve r may be nil.
func New(c config.Config, dir string, n Node, r *reserve.Reserve, health *sickness.Local) *Monitor {
	m := &Monitor{
		dir:        dir,
		storageMax: uint64(c.IPFSStorageMax),
		free:       n.Free,
		used:       n.RepoSize,
		space:      reserve.DiskSpace,
		noInodes:   reserve.OutOfInodes,
		write:      func(dir string) error { return reserve.RetryIfFull(r.Release, func() error { return tryWrite(dir) }) },
		probe:      touch,
		device:     deviceOf,
		read:       bytesRead,
		health:     health,
		reserve:    r,
	}
	if c.IPFSNode == "" {
		m.repository = c.Repository(dir)
	}
	m.disks, _ = n.(diskNode)
	m.listed = m.disks != nil && len(c.IPFSDisks) > 0
	if external, ok := n.(interface{ StorageMax() uint64 }); ok {
		m.nodeMax = external.StorageMax
	}
	return m
}

// MeasureOn makes m ask fs for the free space instead of the operating system, and write nothing. Call it
// before Run.
func (m *Monitor) MeasureOn(fs vfs.FS) {
	m.noInodes, m.write = func(string) bool { return false }, func(string) error { return nil }
	m.read = nil
	m.probe = func(dir string) error { return fs.RemoveAll(fs.PathJoin(dir, testFile)) }
	m.space = func(path string) (free, total uint64, err error) {
		usage, err := fs.GetDiskUsage(path)
		return usage.AvailBytes, usage.TotalBytes, err
	}
}

// ReserveSize returns how many bytes to reserve on the disk of dir. On a tmpfs the reserve would
// consume memory, so there it is 0 unless a non-default size is set.
func ReserveSize(c config.Config, dir string) uint64 {
	if c.DiskReserve == config.New().DiskReserve && reserve.InMemory(dir) {
		return 0
	}
	return uint64(c.DiskReserve)
}

// Preflight returns a warning for each disk that is too full for a new peer in dir to accept blocks.
func Preflight(c config.Config, dir string) []string {
	return preflight(c, dir, reserve.DiskSpace)
}

func preflight(c config.Config, dir string, space func(path string) (free, total uint64, err error)) (out []string) {
	places := []string{dir}
	if repository := c.Repository(dir); c.IPFSNode == "" && filepath.Dir(repository) != filepath.Clean(dir) {
		blocks, _ := node.DataDirs(repository)
		places = append(places, blocks)
	}
	for _, place := range places {
		free, total, err := space(place)
		if needs := reserve.RequiredFree(total, ReserveSize(c, dir)); err == nil && free <= needs {
			out = append(out, fmt.Sprintf("%s has %s free, but a peer needs %s there before it accepts any blocks: "+
				"free some space or choose a larger disk before you start it", place, humanize.IBytes(free), humanize.IBytes(needs)))
		}
	}
	return out
}

// InitReserve creates the file that reserves disk space for r, or removes it from the data
// directory dir if r is nil. The caller must hold the directory's lock.
func InitReserve(r *reserve.Reserve, dir string, logger *slog.Logger) {
	if r != nil {
		r.Check()
	} else if err := reserve.Drop(filepath.Join(dir, datadir.ReserveFile)); err != nil {
		logger.Warn("cannot remove the unused disk reserve", "err", err)
	}
}

// Run checks the disks until ctx is done.
func (m *Monitor) Run(ctx context.Context) error {
	var disks sync.WaitGroup
	defer disks.Wait()
	disks.Go(func() { // not in check, which may wait for the disk of the data directory
		for m.disks != nil && backoff.Poll(ctx, diskInterval) {
			m.disks.CheckDisks()
		}
	})
	disks.Go(func() { m.timeWrites(ctx) })
	worker.Every(ctx, checkInterval, func(ctx context.Context) error {
		found := m.check(ctx)
		m.alerts.Store(&found)
		return nil // what it finds are alerts
	})
	return nil
}

// Conditions returns the alerts from the last check.
func (m *Monitor) Conditions() []api.Condition {
	if found := m.alerts.Load(); found != nil {
		return append([]api.Condition{}, *found...)
	}
	return nil
}

func (m *Monitor) check(ctx context.Context) []api.Condition {
	ctx, cancel := context.WithTimeout(ctx, checkInterval)
	defer cancel()
	return append(m.checkDataDir(), m.checkBlockSpace(ctx)...)
}

// checkDataDir checks the disk that holds the Raft log and the pinset.
func (m *Monitor) checkDataDir() []api.Condition {
	if err := m.write(m.dir); err != nil {
		return alert(api.AlertFolder, fmt.Sprintf(
			"the data directory is not writable: %v; the peer will stop at its next write", err))
	}
	if full := m.reserve.Conditions(); len(full) > 0 {
		return full
	}
	free, _, err := m.space(m.dir)
	switch {
	case err != nil:
		return alert(api.AlertFolder, "cannot read the free space of the data directory's disk: "+err.Error())
	case free < dataDirHeadroom/2:
		return alert(api.AlertFolder, fmt.Sprintf("the disk of %s is full: %s free for the Raft log and the pinset, plus %s reserved; "+
			"the peer stops when these are used up",
			m.dir, humanize.IBytes(free), humanize.IBytes(m.reserve.Held())))
	}
	return nil
}

// checkBlockSpace checks the space for blocks, which the disk and ipfs.storage_max limit.
func (m *Monitor) checkBlockSpace(ctx context.Context) []api.Condition {
	free, err := m.free(ctx)
	if err != nil {
		return m.checkClosedNode()
	}
	limit, cause, err := m.limit(ctx)
	if err != nil {
		worker.Report(ctx, fmt.Errorf("measure the space for blocks: %w", err))
		return nil
	}
	low := limit / lowShare
	if m.storageMax == 0 {
		low = min(low, lowBytes)
	}
	switch {
	case free == 0:
		return alert(api.AlertDiskFull, "no space left for blocks: "+cause+"; pins and uploads go to other peers that have space")
	case free < low:
		return alert(api.AlertDiskLow, fmt.Sprintf("only %s left for blocks: %s", humanize.IBytes(free), cause))
	}
	return nil
}

// checkClosedNode reports a full disk that keeps the IPFS node from opening. The alert about the
// failed node does not name that cause.
func (m *Monitor) checkClosedNode() []api.Condition {
	if m.repository == "" {
		return nil
	}
	_, dir := node.DataDirs(m.repository)
	disk, total, err := m.space(dir)
	if err != nil {
		return nil
	}
	cause := ""
	switch {
	case m.noInodes(dir):
		cause = noInodesMessage(dir)
	case disk < minFreeToOpen:
		cause = fmt.Sprintf("the disk of %s has %s of %s free", dir, humanize.IBytes(disk), humanize.IBytes(total))
	default:
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertDiskFull, Detail: "the IPFS node cannot open because its disk is full: " + cause,
		Remedy: "It opens automatically once you free some space on that disk."})
}

func noInodesMessage(dir string) string {
	return "the disk of " + dir + " has no free inodes: remove some files from it"
}

// limit returns the capacity for blocks in bytes, and a description of what limits it.
func (m *Monitor) limit(ctx context.Context) (uint64, string, error) {
	used, err := m.used(ctx)
	if err != nil {
		return 0, "", err
	}
	if m.nodeMax != nil {
		limit := m.nodeMax()
		return limit, fmt.Sprintf("the external IPFS node uses %s of %s (its Datastore.StorageMax, which Kubo sets to 10 GB by default; "+
			"to raise it, run 'ipfs config Datastore.StorageMax SIZE' there and restart the node)", humanize.Bytes(used), humanize.Bytes(limit)), nil
	}
	dir, database := m.limitingDir()
	disk, total, err := m.space(dir)
	if err != nil {
		return 0, "", err
	}
	where := "the disk of " + dir + " has"
	if m.listed && !database {
		where = "the usable disks of ipfs.disks have"
		disk, total = sumListed(m.disks.Disks())
	}
	if m.noInodes(dir) {
		return total, noInodesMessage(dir), nil
	}
	// Report the tighter limit. The node's free space is not used here, because it excludes writes in progress.
	if m.storageMax > 0 && (used >= m.storageMax || m.storageMax-used <= disk) {
		return m.storageMax, fmt.Sprintf("the repository uses %s of %s (ipfs.storage_max)", humanize.IBytes(used), humanize.IBytes(m.storageMax)), nil
	}
	return total, fmt.Sprintf("%s %s of %s free, part of which is reserved", where, humanize.IBytes(disk), humanize.IBytes(total)), nil
}

// sumListed adds up the disks that get new packs.
func sumListed(disks []api.Disk) (free, total uint64) {
	for _, d := range disks {
		if d.State == api.DiskOK && !d.Repository {
			free, total = free+d.FreeBytes, total+d.TotalBytes
		}
	}
	return free, total
}

// limitingDir returns the blocks directory, or the database directory if that disk is full.
func (m *Monitor) limitingDir() (dir string, isDatabase bool) {
	blocks, database := node.DataDirs(m.repository)
	free, total, err := m.space(database)
	if err == nil && free <= reserve.Headroom(total)+m.reserve.Missing(database) || m.noInodes(database) {
		return database, true
	}
	return blocks, false
}

// tryWrite writes and removes a file, to detect a read-only file system before a real write fails.
func tryWrite(dir string) error {
	path := filepath.Join(dir, testFile)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte("this peer tries whether its folder can be written\n"))
	return errors.Join(err, f.Close(), os.Remove(path))
}

func alert(name, detail string) []api.Condition {
	return alerts.Raise(api.Condition{Name: name, Detail: detail})
}
