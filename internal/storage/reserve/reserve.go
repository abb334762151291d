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
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// interval is how often a reserve looks at its disk. That costs microseconds.
	interval = time.Second
	// scarce is how little is free when the reserve is given: not every write that must
	// not fail can ask for it, so some room is to be there before they need it.
	scarce = 8 << 20
	// share is which part of a small disk is set aside at most.
	share = 10
	// soonest and latest are how long no reserve is made after one that could not be made or
	// kept: the pause doubles.
	soonest, latest = 10 * time.Minute, 24 * time.Hour
)

// Least is what the files of a peer may need at any moment: Pebble and the raft log
// allocate their next log files ahead, 18, 9, 9 and 64 MiB.
const Least = 160 << 20

// NotForBlocks is how much of a disk of so many bytes stays free when blocks are refused.
func NotForBlocks(total uint64) uint64 { return min(max(total/100, Least), 2<<30) }

// Before is how much of a disk of so many bytes must be free before a peer takes blocks that has a
// reserve of so many there.
func Before(total, reserve uint64) uint64 { return NotForBlocks(total) + min(reserve, total/share) }

// besides is how much must be free, beyond the reserve, for it to be made. It is less than
// what is left when blocks are refused, or a disk full of blocks would never have a reserve;
// and more than the 3/4 of it that the IPFS node keeps from what replaces damaged blocks and
// makes room, or a peer whose disk was full before it had a reserve could free nothing.
func besides(total uint64) uint64 { return NotForBlocks(total) / 8 * 7 }

// Reserve is a file that takes space and holds nothing. When the disk is full the file
// goes, and what the peer must write has room; when there is space again it comes back.
// A nil Reserve does nothing.
type Reserve struct {
	path   string
	size   uint64
	logger *slog.Logger
	room   func(dir string) (free, total uint64, err error)

	mu     sync.Mutex
	full   bool          // the file was given, and there is no room for a new one yet
	unable bool          // the file system sets no space aside
	made   uint64        // what the file was made for; 0: not by this process
	next   time.Time     // no file is made before
	pause  time.Duration // the last one, until next
}

// New returns a reserve of so many bytes at most, in the file path. The disk is not
// touched before Look or Run. 0 bytes: nil.
func New(path string, size uint64, logger *slog.Logger) *Reserve {
	if size == 0 {
		return nil
	}
	return &Reserve{path: path, size: size, logger: logger, room: Room}
}

// Left is the reserve that a peer which does not run has left in the file path; nil: none.
func Left(path string, logger *slog.Logger) *Reserve { return New(path, held(path), logger) }

// Drop removes what a peer had set aside in the file path, if it did.
func Drop(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("give back what was set aside: %w", err)
	}
	return nil
}

// Full says whether a write failed because the disk is full, or the user's part of it.
func Full(err error) bool { return vfs.IsNoSpaceError(err) || errors.Is(err, syscall.EDQUOT) }

// Room is the free space for this user and the size of the disk below a path, in bytes.
func Room(path string) (free, total uint64, err error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(path, &st); err != nil {
		return 0, 0, fmt.Errorf("ask for the free space of %s: %w", path, err)
	}
	free, total = sizes(&st)
	return free, total, nil
}

// sizes converts block counts to bytes. On FreeBSD Bavail is negative while root uses its reserve.
func sizes(st *syscall.Statfs_t) (free, total uint64) {
	return uint64(max(st.Bavail, 0)) * blockSize(st), st.Blocks * blockSize(st)
}

// leastFiles is how many new files a disk must take to have room: databases make some at any
// moment, and do not survive that they cannot.
const leastFiles = 64

// NoFiles says that the disk below a path takes hardly any new files, whatever space it has: its
// inodes are used up.
func NoFiles(path string) bool {
	var st syscall.Statfs_t
	return syscall.Statfs(path, &st) == nil && st.Files > 0 && st.Ffree < leastFiles // some file systems count none
}

// InMemory says whether a folder is on a tmpfs: what is set aside there is memory.
func InMemory(dir string) bool {
	const tmpfs = 0x01021994 // statfs(2)
	var st syscall.Statfs_t
	return syscall.Statfs(dir, &st) == nil && uint64(st.Type) == tmpfs
}

// Run makes the reserve when there is room for it, and gives it when the disk is full,
// until ctx ends. The file stays: the disk may be full at the next start.
func (r *Reserve) Run(ctx context.Context) error {
	for {
		r.Look()
		if !backoff.Sleep(ctx, interval) {
			return nil
		}
	}
}

// Look does once what Run does. It is for the start, before anything is written.
func (r *Reserve) Look() {
	if r == nil {
		return
	}
	free, total, err := r.room(filepath.Dir(r.path))
	if err != nil {
		return // whoever needs the disk says so
	}
	if free < scarce {
		r.Give()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	size, has, stays := min(r.size, total/share), held(r.path), besides(total)
	if has > 0 && r.made > 0 {
		has = r.made // some file systems count every replica
	}
	if has > size+size/8 { // the setting is smaller now; file systems round up, but not so much
		if err := Drop(r.path); err != nil {
			r.logger.Warn("more stays set aside than is asked for", "err", err)
			return
		}
		free, has, stays = free+has, 0, scarce // the space was the peer's already
	}
	if has < size && !r.unable {
		if free < size-has+stays || time.Now().Before(r.next) || !r.renew(size, has) {
			return
		}
	}
	if r.full && free >= besides(total) {
		r.full = false
		r.logger.Info("the disk has space again, and some is set aside for the log and the pinset", "size", humanize.IBytes(held(r.path)))
	}
}

// renew makes the file. Where there is no room for more than it had, it has that again. The
// lock is held.
func (r *Reserve) renew(size, had uint64) bool {
	err := r.make(size)
	if err == nil {
		r.made = size
		return true
	}
	r.unable = errors.Is(err, errors.ErrUnsupported)
	r.later()
	if had > 0 && r.make(had) == nil {
		r.made = had
		r.logger.Warn("no more space than before can be set aside for the log and the pinset", "size", humanize.IBytes(had), "asked_for", humanize.IBytes(size), "err", err)
		return false
	}
	r.logger.Warn("no space can be set aside for the log and the pinset: when others fill the disk, the peer stops", "err", err)
	return false
}

// later puts the next try off. The free space does not tell of a quota that is used up:
// a try each second would take what is left of it each time. The lock is held.
func (r *Reserve) later() {
	r.pause = min(2*r.pause, latest)
	if time.Since(r.next) > latest { // the last trouble is long ago, or there was none
		r.pause = soonest
	}
	r.next = time.Now().Add(r.pause)
}

// make writes the file, which says nothing of its size: so who copies the folder does
// not copy it. It is not there unless it is whole. The lock is held.
func (r *Reserve) make(size uint64) error {
	file, err := vfs.Default.Create(r.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if err = errors.Join(file.Preallocate(0, int64(size)), file.Close()); err == nil {
		free, _, problem := r.room(filepath.Dir(r.path))
		switch {
		case problem != nil:
			err = problem
		case free < scarce: // others have written at the same moment
			err = syscall.ENOSPC
		case held(r.path) < size:
			err = fmt.Errorf("this file system does not keep space for a file: %w", errors.ErrUnsupported)
		}
	}
	if err != nil {
		return errors.Join(err, Drop(r.path))
	}
	return nil
}

// held is how much a file takes of its disk.
func held(path string) uint64 {
	var st syscall.Stat_t
	if err := syscall.Stat(path, &st); err != nil {
		return 0
	}
	return uint64(st.Blocks) * 512
}

// Held is how many bytes the reserve has.
func (r *Reserve) Held() uint64 {
	if r == nil {
		return 0
	}
	return held(r.path)
}

// Give frees the space, because something that must be written has no room. Whoever
// calls it writes once more when it returns.
func (r *Reserve) Give() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	has := held(r.path)
	if free, total, err := r.room(filepath.Dir(r.path)); err == nil && has > 0 && free >= besides(total) {
		r.later() // or Look would make it again at once
	}
	err := Drop(r.path)
	if !r.full {
		r.full = true
		r.logger.Error("the disk is full; the log and the pinset take what was set aside for them", "size", humanize.IBytes(has))
	}
	if err != nil {
		r.logger.Error("the log and the pinset have no room", "err", err)
	}
}

// Missing is how many bytes the reserve lacks, if dir is on its disk. They are free
// there, and not for what dir has.
func (r *Reserve) Missing(dir string) uint64 {
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var here, there syscall.Stat_t
	_, total, err := r.room(filepath.Dir(r.path))
	if err = errors.Join(err, syscall.Stat(filepath.Dir(r.path), &here), syscall.Stat(dir, &there)); err != nil || here.Dev != there.Dev || r.unable {
		return 0
	}
	size := min(r.size, total/share)
	return size - min(size, held(r.path))
}

// Conditions tells of a disk that is full.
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
	if free, total, err := r.room(dir); err == nil {
		left = humanize.IBytes(free)
		if free >= besides(total) && time.Now().Before(r.next) {
			return []api.Condition{{Name: api.AlertFolder, Message: fmt.Sprintf("a write below %s found no room, though the disk has %s: the quota of the peer's user may be used up, or the disk's inodes. "+
				"The peer goes on with what it had set aside, and stops when that is used up. Give it more, and restart it; without a restart this alert may stay for a day", dir, left)}}
		}
	}
	return []api.Condition{{Name: api.AlertFolder, Message: fmt.Sprintf("the disk below %s was filled to the last byte, and the peer goes on with what it had set aside, of which %s are left: "+
		"it stops when they are used up. Delete or move what else is on that disk, or unpin and collect garbage ('cluster-ctl ipfs gc')", dir, left)}}
}
