package blockrepo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// measurementTTL is how long a measurement of free space is reused. Writes in between are
// subtracted from it.
const measurementTTL = time.Second

// maxRefusalAge is how old a measurement of free space may be for a write to be refused without
// measuring again.
const maxRefusalAge = 20 * time.Millisecond

// writeSize is the space that a write of blocks needs.
type writeSize struct {
	blocks uint64 // bytes of block data
	disk   uint64 // bytes on disk until the write-ahead log is recycled
}

// add counts a block. A large block is written once, to a pack. A small one counts twice, because
// it may go through the write-ahead log.
func (d *writeSize) add(size int) {
	d.blocks += uint64(size)
	d.disk += uint64(size)
	if size < largeBlockSize {
		d.disk += uint64(size)
	}
}

// repairShare lets rewrites of corrupt or lost blocks use 1/repairShare of the disk space that is
// kept free. GC cannot run while a pin is incomplete, because it needs the missing block's links,
// so repair must work on a full disk.
const repairShare = 4

// A migration leaves 1/addShare of the disks of ipfs.disks to new content.
const addShare = 4

// maxCleanupWrite is the largest write that AllowCleanup admits. It covers a directory block, which
// is sharded above 256 KiB.
const maxCleanupWrite = 1 << 20

// Space tracks how many bytes of blocks may still be written.
type Space struct {
	dir         string
	layout      Layout
	max         uint64                  // StorageMax; 0 means no limit
	reserve     uint64                  // bytes of the disk to keep free; 0 derives it from the disk's size
	aside       func(dir string) uint64 // may be nil
	usage       func(context.Context) (uint64, error)
	diskUsage   func(dir string) (free, total uint64, err error)
	outOfInodes func(dir string) bool
	packDisks   func() (_ []diskset.Space, retiring uint64) // nil unless new packs go to other disks than layout.Blocks

	mu          sync.Mutex
	enforced    bool // false while the node opens, when Kubo writes a few blocks
	measuredAt  time.Time
	free        uint64
	limit       string // text for no_space errors: which limit determines free, and how to fix it
	repairFree  uint64 // bytes available to repairs
	migrateFree uint64 // bytes available to a migration
	writing     uint64 // bytes admitted but possibly not on disk yet
	cleanups    int    // active AllowCleanup calls
	floor       uint64 // bytes of the disk that not even repairs may use
}

// NewSpace returns the Space of the repository in dir, whose size usage reports. max limits that
// size (0: no limit), and keepFree bytes of the disk stay free (0: derived from the disk's size).
// aside, if not nil, returns further free bytes reserved for other uses. No write is refused until
// Enforce is called.
func NewSpace(dir string, max, keepFree uint64, aside func(dir string) uint64, usage func(context.Context) (uint64, error)) *Space {
	return &Space{dir: dir, layout: LayoutOf(dir), diskUsage: reserve.DiskSpace, max: max, reserve: keepFree, aside: aside, usage: usage,
		outOfInodes: reserve.OutOfInodes}
}

// MeasureOn makes s ask fs for the free space instead of the operating system. Call it before s is used.
func (s *Space) MeasureOn(fs vfs.FS) {
	s.outOfInodes = func(string) bool { return false }
	s.diskUsage = func(dir string) (free, total uint64, err error) {
		usage, err := fs.GetDiskUsage(dir)
		return usage.AvailBytes, usage.TotalBytes, err
	}
}

// measure queries the disks and the repository's size. The caller holds mu.
func (s *Space) measure(ctx context.Context) error {
	blocks, err := s.measureBlocks()
	if err != nil {
		return err
	}
	database, err := s.measureDisk(s.layout.Database, "database")
	if err != nil {
		return err
	}
	migrate := blocks.available - min(blocks.available, blocks.forAdds) // a migration relieves the database's disk
	// The database is small, so its disk matters only when it is full.
	if database.available == 0 && blocks.available > 0 {
		blocks = database
	}
	left, limit, free, kept := blocks.available, blocks.limit, blocks.free, blocks.floor
	if s.max > 0 {
		used, err := s.usage(ctx)
		if err != nil {
			return fmt.Errorf("read repository size: %w", err)
		}
		under := s.max - min(s.max, used)
		if migrate = min(migrate, under); under < left {
			left, limit = under, "of the "+humanize.IBytes(s.max)+" that the repository may use; unpin something, or raise ipfs.storage_max"
		}
	}
	s.measuredAt, s.migrateFree = time.Now(), migrate-min(migrate, s.writing)
	s.free, s.limit, s.repairFree, s.floor = left-min(left, s.writing), limit, free-min(free, kept+s.writing), kept
	return nil
}

// diskSpace is the space on one disk, in bytes.
type diskSpace struct {
	free      uint64 // free on the disk
	available uint64 // available to new blocks
	floor     uint64 // unavailable even to repairs
	forAdds   uint64 // of available, unavailable to a migration
	limit     string // text for no_space errors: which limit determines available, and how to fix it
}

// measureBlocks returns the space for packs. With several disks it is their sum, less what retiring
// disks will move there.
func (s *Space) measureBlocks() (sum diskSpace, _ error) {
	if s.packDisks == nil {
		return s.measureDisk(s.layout.Blocks, "blocks")
	}
	disks, retiring := s.packDisks()
	for _, disk := range disks {
		keepFree := s.keepFree(disk.Total)
		sum.free += disk.Free
		if !disk.Repository { // the space that a migration frees is on another disk
			sum.forAdds += (disk.Total - min(disk.Total, keepFree)) / addShare
		}
		sum.floor += min(disk.Free, keepFree-keepFree/repairShare)
		if disk.Repository && s.aside != nil {
			keepFree += s.aside(s.layout.Database)
		}
		sum.available += disk.Free - min(disk.Free, keepFree)
	}
	sum.available -= min(sum.available, retiring)
	sum.limit = "on the usable disks of ipfs.disks; free some space or add a disk"
	return sum, nil
}

// keepFree returns how many bytes of a disk of the given size new blocks may not use.
func (s *Space) keepFree(total uint64) uint64 { return cmp.Or(s.reserve, reserve.Headroom(total)) }

// measureDisk names the disk by its role and not by a path, because customers see the errors.
func (s *Space) measureDisk(dir, role string) (diskSpace, error) {
	free, total, err := s.diskUsage(dir)
	if err != nil {
		return diskSpace{}, err
	}
	keepFree := s.keepFree(total)
	out := diskSpace{free: free, floor: keepFree - keepFree/repairShare}
	if s.aside != nil {
		keepFree += s.aside(dir) // repairs and cleanup may still use the bytes set aside
	}
	out.available = free - min(free, keepFree)
	out.limit = "above the " + humanize.IBytes(keepFree) + " of the disk that must stay free; free some space on the disk of the IPFS " + role
	if s.outOfInodes(dir) {
		out.available, out.limit = 0, "on a disk that is out of inodes; remove some files from the disk of the IPFS "+role
	}
	return out, nil
}

// Free returns the bytes available to new blocks, measured at most measurementTTL ago.
func (s *Space) Free(ctx context.Context) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.refresh(ctx)
	return s.free, err
}

// onDisks measures the free bytes of the packs' disks, whatever the limits. It returns 0 after an error.
func (s *Space) onDisks() uint64 {
	blocks, _ := s.measureBlocks()
	return blocks.free
}

// forMigration is Free for blocks that move from the database to packs.
func (s *Space) forMigration(ctx context.Context) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.refresh(ctx)
	return s.migrateFree, err
}

func (s *Space) refresh(ctx context.Context) error {
	if time.Since(s.measuredAt) < measurementTTL {
		return nil
	}
	return s.measure(ctx)
}

// admit reserves space for a write, or returns no_space. Call written when the write has ended. A
// repair, which overwrites corrupt blocks, may exceed StorageMax and use part of the space kept free.
func (s *Space) admit(ctx context.Context, d writeSize, repair bool) (written func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.enforced {
		return func() {}, nil
	}
	if err := s.refresh(ctx); err != nil {
		return nil, err
	}
	repair = repair || s.cleanups > 0 && d.blocks <= maxCleanupWrite
	free, limit := s.available(repair)
	if (free < d.disk || free == 0) && time.Since(s.measuredAt) >= maxRefusalAge {
		// Recent writes may have used less space than was subtracted.
		if err := s.measure(ctx); err != nil {
			return nil, err
		}
		free, limit = s.available(repair)
	}
	if free < d.disk || free == 0 {
		if s.noUsableDisk() {
			return nil, api.Errorf(api.CodeNoSpace, "no space for %s of blocks: no disk of ipfs.disks is usable for new blocks; "+
				"see 'cluster-ctl disks ls'", humanize.IBytes(d.blocks))
		}
		twice := ""
		if humanize.IBytes(d.disk) != humanize.IBytes(d.blocks) {
			twice = fmt.Sprintf(", which need %s because blocks below %s may be written twice",
				humanize.IBytes(d.disk), humanize.IBytes(largeBlockSize))
		}
		if s.packDisks != nil {
			return nil, api.Errorf(api.CodeNoSpace, "no space for %s of blocks%s: %s are left %s (see 'cluster-ctl disks ls')",
				humanize.IBytes(d.blocks), twice, humanize.IBytes(free), limit)
		}
		return nil, api.Errorf(api.CodeNoSpace, "no space for %s of blocks%s: %s are left %s",
			humanize.IBytes(d.blocks), twice, humanize.IBytes(free), limit)
	}
	s.free -= min(s.free, d.disk)
	s.repairFree -= min(s.repairFree, d.disk)
	s.writing += d.disk
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.writing -= d.disk
	}, nil
}

// noUsableDisk reports whether ipfs.disks is set and none of its disks accepts packs.
func (s *Space) noUsableDisk() bool {
	if s.packDisks == nil {
		return false
	}
	disks, _ := s.packDisks()
	return len(disks) == 0
}

// available returns the bytes that a write may use and a description of the limit. The caller holds mu.
func (s *Space) available(repair bool) (free uint64, limit string) {
	if repair {
		return s.repairFree, "above the " + humanize.IBytes(s.floor) +
			" of the disk that even repairs and cleanup must leave free; free some space on the disk"
	}
	return s.free, s.limit
}

// AllowCleanup lets small writes use the disk space reserved for repairs until done is called.
// Freeing space needs them: removing a file from MFS rewrites its directory, and GC starts by
// flushing MFS.
func (s *Space) AllowCleanup() (done func()) {
	add := func(n int) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.cleanups += n
	}
	add(1)
	return func() { add(-1) }
}

// Enforce starts to refuse writes that exceed the limits.
func (s *Space) Enforce() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.enforced = true
}

// Invalidate makes the next call measure the free space again instead of using the cached value.
func (s *Space) Invalidate() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.measuredAt = time.Time{}
}

// WrapDiskFull gives ENOSPC and EDQUOT errors the code no_space, and returns other errors unchanged.
func WrapDiskFull(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return api.Errorf(api.CodeNoSpace, "the disk is full: %w", err)
	}
	return err
}
