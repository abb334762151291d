package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/reserve"
)

// spaceAge is how long a measurement of free space is believed; what is
// written meanwhile is subtracted.
const spaceAge = time.Second

// refuseAge is how old a measurement is at most by which a write is refused.
const refuseAge = 20 * time.Millisecond

// demand is what a write of blocks takes of the disk.
type demand struct {
	blocks uint64 // their bytes
	disk   uint64 // what they take until the log is given free
}

// add counts a block. A large one is written once, into a pack. A small one goes to the
// write-ahead log and from there to a table: what was measured a moment ago is used up
// twice as fast.
func (d *demand) add(size int) {
	d.blocks += uint64(size)
	d.disk += uint64(size)
	if size < largeBytes {
		d.disk += uint64(size)
	}
}

// mendShare is the part of the reserve that blocks may take which replace damaged
// ones: what would free space cannot run while a pin has a hole (collecting needs
// to know what the block links to), so that hole must be mended on a full disk too.
const mendShare = 4

// clearingBlocks is the size of what may be written to make room: a folder is split
// into shards beyond 256 KiB.
const clearingBlocks = 1 << 20

// Space knows how many bytes of blocks may still be written.
type Space struct {
	dir     string
	layout  Layout
	max     uint64                  // StorageMax; 0: none
	reserve uint64                  // configured; 0: by the size of the disk
	aside   func(dir string) uint64 // nil: nothing
	usage   func(context.Context) (uint64, error)
	room    func(dir string) (free, total uint64, err error)
	noFiles func(dir string) bool

	mu       sync.Mutex
	enforced bool // not while the node opens: Kubo writes a block or two then
	at       time.Time
	free     uint64
	limit    string // what free is measured against, and what to do
	toMend   uint64 // free for blocks that replace damaged ones
	writing  uint64 // was given, and may not be on the disk yet
	clearing int    // how many are at work who make room
	kept     uint64 // bytes of the disk that toMend is above
}

// NewSpace measures the disks of the repository in dir and what usage says. max is what the repository
// may take, and stays what stays free of the disk; 0: no maximum, and as much as
// the size of the disk asks for. aside says how much more of it is set aside for others
// and happens to be free; nil: nothing. Nothing is refused before Enforce.
func NewSpace(dir string, max, stays uint64, aside func(dir string) uint64, usage func(context.Context) (uint64, error)) *Space {
	return &Space{dir: dir, layout: LayoutOf(dir), room: reserve.Room, max: max, reserve: stays, aside: aside, usage: usage, noFiles: reserve.NoFiles}
}

// measure asks the disk and the repository. The lock is held.
func (s *Space) measure(ctx context.Context) error {
	blocks, err := s.measureDisk(s.layout.Blocks)
	if err != nil {
		return err
	}
	database, err := s.measureDisk(s.layout.Database)
	if err != nil {
		return err
	}
	// The database takes few of the bytes, so its disk counts only when it is full.
	if database.left == 0 && blocks.left > 0 {
		blocks = database
	}
	left, limit, free, kept := blocks.left, blocks.limit, blocks.free, blocks.kept
	if s.max > 0 {
		used, err := s.usage(ctx)
		if err != nil {
			return fmt.Errorf("ask for size of repository: %w", err)
		}
		if under := s.max - min(s.max, used); under < left {
			left, limit = under, "of the "+humanize.IBytes(s.max)+" that the repository may take; unpin something, or raise its maximum (ipfs.storage_max)"
		}
	}
	s.at = time.Now()
	s.free, s.limit, s.toMend, s.kept = left-min(left, s.writing), limit, free-min(free, kept+s.writing), kept
	return nil
}

// diskSpace is what one disk has for blocks.
type diskSpace struct {
	free  uint64 // on the disk
	left  uint64 // of that for new blocks
	kept  uint64 // of that not even for repairs
	limit string // what left is measured against, and what to do
}

func (s *Space) measureDisk(dir string) (diskSpace, error) {
	free, total, err := s.room(dir)
	if err != nil {
		return diskSpace{}, err
	}
	stays := s.reserve
	if stays == 0 {
		stays = reserve.NotForBlocks(total)
	}
	out := diskSpace{free: free, kept: stays - stays/mendShare}
	if s.aside != nil {
		stays += s.aside(dir) // what makes room may take of it
	}
	out.left, out.limit = free-min(free, stays), "above the "+humanize.IBytes(stays)+" of the disk that stay free; free some of the disk below "+dir
	if s.noFiles(dir) {
		out.left, out.limit = 0, "on a disk whose inodes are used up; remove some files of the disk below "+dir
	}
	return out, nil
}

// Free returns the free bytes, at most spaceAge old.
func (s *Space) Free(ctx context.Context) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.refresh(ctx)
	return s.free, err
}

func (s *Space) refresh(ctx context.Context) error {
	if time.Since(s.at) < spaceAge {
		return nil
	}
	return s.measure(ctx)
}

// take admits a write, or returns no_space; written is to be called when it has ended.
// What mends, by writing over damaged blocks, is held to neither the maximum nor all of
// the reserve.
func (s *Space) take(ctx context.Context, d demand, mends bool) (written func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.enforced {
		return func() {}, nil
	}
	if err := s.refresh(ctx); err != nil {
		return nil, err
	}
	mends = mends || s.clearing > 0 && d.blocks <= clearingBlocks
	free, limit := s.left(mends)
	if (free < d.disk || free == 0) && time.Since(s.at) >= refuseAge {
		// What was written since then may have taken less than was subtracted.
		if err := s.measure(ctx); err != nil {
			return nil, err
		}
		free, limit = s.left(mends)
	}
	if free < d.disk || free == 0 {
		twice := ""
		if d.disk > d.blocks {
			twice = fmt.Sprintf(", which need %s, as blocks below %s may be written twice", humanize.IBytes(d.disk), humanize.IBytes(largeBytes))
		}
		return nil, api.Errorf(api.CodeNoSpace, "no space for %s of blocks in %s%s: %s are left %s", humanize.IBytes(d.blocks), s.dir, twice, humanize.IBytes(free), limit)
	}
	s.free -= min(s.free, d.disk)
	s.toMend -= min(s.toMend, d.disk)
	s.writing += d.disk
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.writing -= d.disk
	}, nil
}

// left is what blocks may take, and what that is measured against. The lock is held.
func (s *Space) left(mends bool) (free uint64, limit string) {
	if mends {
		return s.toMend, "above the " + humanize.IBytes(s.kept) + " of the disk that stay free even of blocks that make room or replace damaged ones; free some of the disk"
	}
	return s.free, s.limit
}

// Clear admits small writes to what is kept for mending, until done is called. Who
// takes a file out of a folder writes the folder anew, and only then is there
// anything to collect; and a collection begins with writing what Kubo has in memory
// of its files.
func (s *Space) Clear() (done func()) {
	add := func(n int) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.clearing += n
	}
	add(1)
	return func() { add(-1) }
}

// Enforce begins to refuse.
func (s *Space) Enforce() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.enforced = true
}

// Forget makes the next question measure anew.
func (s *Space) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at = time.Time{}
}

// Full gives a full disk its code.
func Full(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return api.Errorf(api.CodeNoSpace, "the disk is full: %w", err)
	}
	return err
}
