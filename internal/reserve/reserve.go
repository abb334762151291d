package reserve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// interval is how often the free space is checked, which takes microseconds.
	interval = time.Second
	// lowSpace is the free space below which the reserve is released. Not every critical write can
	// release it on demand, so it is released just before the disk is full.
	lowSpace = 8 << 20
	// The reserve takes at most 1/diskFraction of the disk.
	diskFraction = 10
	// minBackoff and maxBackoff bound the exponential backoff after a reserve could not be created or kept.
	minBackoff, maxBackoff = 10 * time.Minute, 24 * time.Hour
)

// MinFree is the space that a peer's databases may need at any moment. Pebble and the Raft log
// preallocate their next log files: 18, 9, 9 and 64 MiB.
const MinFree = 160 << 20

// Headroom returns the free space at which a disk of size total stops accepting blocks.
func Headroom(total uint64) uint64 { return min(max(total/100, MinFree), 2<<30) }

// RequiredFree returns the free space that a peer needs, on a disk of size total, to create its
// reserve and accept blocks.
func RequiredFree(total, reserve uint64) uint64 {
	return Headroom(total) + min(reserve, total/diskFraction)
}

// createMargin returns the space that must remain free after the reserve is created. It is below
// Headroom; otherwise a disk full of blocks would never get a reserve. It is above 3/4 of Headroom,
// the level down to which the IPFS node may write for repair and GC; otherwise a peer with a full
// disk could not free anything.
func createMargin(total uint64) uint64 { return Headroom(total) / 8 * 7 }

// Reserve is a preallocated, empty file. It is deleted when the disk is full and recreated when
// there is space again. A nil Reserve does nothing.
type Reserve struct {
	path      string
	size      uint64
	logger    *slog.Logger
	diskSpace func(dir string) (free, total uint64, err error)

	mu          sync.Mutex
	full        bool          // the file was released and has not been recreated
	unsupported bool          // the file system cannot preallocate
	createdSize uint64        // size that this process allocated, or 0
	retryAt     time.Time     // earliest time to create the file
	resizeErr   error         // of the last attempt
	delay       time.Duration // current backoff delay, doubled after each failure
}

// New returns a reserve of up to size bytes at path, or nil if size is 0. It does not access the
// disk until Check or Run.
func New(path string, size uint64, logger *slog.Logger) *Reserve {
	if size == 0 {
		return nil
	}
	return &Reserve{path: path, size: size, logger: logger, diskSpace: DiskSpace}
}

// Existing returns the reserve that a stopped peer left at path, or nil if there is none.
func Existing(path string, logger *slog.Logger) *Reserve { return New(path, allocated(path), logger) }

// Drop removes the reserve file at path, if it exists.
func Drop(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove disk reserve file: %w", err)
	}
	return nil
}

// Full reports whether err means that the disk is full or the user's quota is exceeded.
func Full(err error) bool { return vfs.IsNoSpaceError(err) || errors.Is(err, syscall.EDQUOT) }

// DiskSpace returns the bytes available to this user and the total size of the file system at path.
func DiskSpace(path string) (free, total uint64, err error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(path, &st); err != nil {
		return 0, 0, fmt.Errorf("get free space of %s: %w", path, err)
	}
	free, total = sizes(&st)
	return free, total, nil
}

// sizes returns the free and total bytes. On FreeBSD Bavail is negative while root uses the space
// set aside for it.
func sizes(st *syscall.Statfs_t) (free, total uint64) {
	return uint64(max(st.Bavail, 0)) * blockSize(st), st.Blocks * blockSize(st)
}

// minFreeInodes is the number of free inodes below which a disk counts as full. The databases
// create files at any time and fail if they cannot.
const minFreeInodes = 64

// OutOfInodes reports whether the file system at path has almost no free inodes.
func OutOfInodes(path string) bool {
	var st syscall.Statfs_t
	return syscall.Statfs(path, &st) == nil && st.Files > 0 && st.Ffree < minFreeInodes // some file systems report no inodes
}

// InMemory reports whether dir is on a tmpfs, where a reserve would consume memory.
func InMemory(dir string) bool {
	const tmpfs = 0x01021994 // statfs(2)
	var st syscall.Statfs_t
	return syscall.Statfs(dir, &st) == nil && uint64(st.Type) == tmpfs
}

// Run calls Check every second until ctx is done. It leaves the file in place, because the disk may
// be full at the next start.
func (r *Reserve) Run(ctx context.Context) error {
	worker.Every(ctx, interval, func(context.Context) error { return r.Check() })
	return nil
}

// Check creates the reserve if there is space for it, or releases it if the disk is full. Call it
// at startup before anything is written.
func (r *Reserve) Check() error {
	if r == nil {
		return nil
	}
	free, total, err := r.diskSpace(filepath.Dir(r.path))
	if err != nil {
		return err // other users of the disk log this error
	}
	if free < lowSpace {
		r.Release()
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	size, has, margin := min(r.size, total/diskFraction), allocated(r.path), createMargin(total)
	if has > 0 && r.createdSize > 0 {
		has = r.createdSize // trust the size that was allocated: some file systems report their redundant copies too
	}
	if has > size+size/8 { // the setting was lowered; the file system's rounding could not explain this much excess
		if err := Drop(r.path); err != nil {
			r.logger.Warn("cannot shrink the disk reserve", "err", err)
			return err
		}
		free, has, margin = free+has, 0, lowSpace // the freed space was already reserved, so recreate the file without the usual margin
	}
	if has < size && !r.unsupported {
		if free < size-has+margin || time.Now().Before(r.retryAt) || !r.resizeLocked(size, has) {
			return r.resizeErr
		}
	}
	if r.full && free >= createMargin(total) {
		r.full = false
		r.logger.Info("the disk has free space again; the disk reserve is restored", "size", humanize.IBytes(allocated(r.path)))
	}
	return nil
}

// resizeLocked recreates the file with the given size and reports whether that worked. If not, it
// tries to restore the previous size. r.mu must be held.
func (r *Reserve) resizeLocked(size, had uint64) bool {
	err := r.allocateLocked(size)
	if r.resizeErr = err; err == nil {
		r.createdSize = size
		return true
	}
	r.unsupported = errors.Is(err, errors.ErrUnsupported)
	r.backOffLocked()
	if had > 0 && r.allocateLocked(had) == nil {
		r.createdSize = had
		r.logger.Warn("cannot grow the disk reserve; keeping its previous size",
			"size", humanize.IBytes(had), "asked_for", humanize.IBytes(size), "err", err)
		return false
	}
	r.logger.Warn("cannot create the disk reserve; the peer will stop if the disk fills up", "err", err)
	return false
}

// backOffLocked delays the next attempt to create the file. Free space does not reflect quotas, so
// an attempt every second would keep using up the rest of a quota. r.mu must be held.
func (r *Reserve) backOffLocked() {
	r.delay = min(2*r.delay, maxBackoff)
	if time.Since(r.retryAt) > maxBackoff { // no recent failure
		r.delay = minBackoff
	}
	r.retryAt = time.Now().Add(r.delay)
}

// allocateLocked creates the file, or removes it on failure. The file's length stays 0, so copying
// the directory does not copy the reserve. r.mu must be held.
func (r *Reserve) allocateLocked(size uint64) error {
	file, err := vfs.Default.Create(r.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if err = errors.Join(file.Preallocate(0, int64(size)), file.Close()); err == nil {
		free, _, problem := r.diskSpace(filepath.Dir(r.path))
		switch {
		case problem != nil:
			err = problem
		case free < lowSpace: // another writer used the space at the same time
			err = syscall.ENOSPC
		case allocated(r.path) < size:
			err = fmt.Errorf("the file system does not support preallocation: %w", errors.ErrUnsupported)
		}
	}
	if err != nil {
		return errors.Join(err, Drop(r.path))
	}
	return nil
}

// allocated returns the disk space allocated to a file.
func allocated(path string) uint64 {
	var st syscall.Stat_t
	if err := syscall.Stat(path, &st); err != nil {
		return 0
	}
	return uint64(st.Blocks) * 512
}

// Held returns the bytes of disk space that the reserve file currently occupies.
func (r *Reserve) Held() uint64 {
	if r == nil {
		return 0
	}
	return allocated(r.path)
}

// Release frees the reserve after a critical write found the disk full. The caller then retries the write.
func (r *Reserve) Release() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	has := allocated(r.path)
	if free, total, err := r.diskSpace(filepath.Dir(r.path)); err == nil && has > 0 && free >= createMargin(total) {
		r.backOffLocked() // otherwise Check would recreate it immediately
	}
	err := Drop(r.path)
	if !r.full {
		r.full = true
		r.logger.Error("the disk is full; released the disk reserve for the Raft log and the pinset", "size", humanize.IBytes(has))
	}
	if err != nil {
		r.logger.Error("cannot release the disk reserve; the Raft log and the pinset have no space", "err", err)
	}
}

// Missing returns how many more bytes the reserve file will take to reach its full size, or 0 if
// dir is on another disk. The caller must not count them as free space.
func (r *Reserve) Missing(dir string) uint64 {
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var here, there syscall.Stat_t
	_, total, err := r.diskSpace(filepath.Dir(r.path))
	err = errors.Join(err, syscall.Stat(filepath.Dir(r.path), &here), syscall.Stat(dir, &there))
	if err != nil || here.Dev != there.Dev || r.unsupported {
		return 0
	}
	size := min(r.size, total/diskFraction)
	return size - min(size, allocated(r.path))
}

// Conditions returns a disk-full alert from when the reserve file is deleted until it is recreated.
func (r *Reserve) Conditions() []api.Condition {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.full {
		return nil
	}
	dir := filepath.Dir(r.path)
	left := "an unknown number of bytes"
	if free, total, err := r.diskSpace(dir); err == nil {
		left = humanize.IBytes(free)
		if free >= createMargin(total) && time.Now().Before(r.retryAt) {
			return alerts.Raise(api.Condition{Name: api.AlertFolder, Detail: fmt.Sprintf(
				"a write under %s ran out of space although %s is free: the user's quota or the disk's inodes may be used up. "+
					"The peer is running on its disk reserve and stops when that is gone", dir, left),
				Remedy: "Raise the limit and restart the peer; without a restart this alert may stay for a day."})
		}
	}
	return alerts.Raise(api.Condition{Name: api.AlertFolder, Detail: fmt.Sprintf(
		"the disk of %s is full. The peer is running on its disk reserve (%s left) and stops when that is gone", dir, left),
		Remedy: "Delete or move other files on that disk, or unpin content and run 'cluster-ctl ipfs gc'."})
}
