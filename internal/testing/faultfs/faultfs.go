package faultfs

import (
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Kind is a type of read fault.
type Kind int

const (
	Bit     Kind = iota // one bit is flipped
	Zeros               // a sector is zeroed
	Garbage             // a sector holds random bytes
	EIO                 // the read fails with EIO
	Short               // the read ends early, as if the file were truncated
	EMFILE              // opening fails with EMFILE
)

// Kinds lists all kinds of fault.
var Kinds = []Kind{Bit, Zeros, Garbage, EIO, Short, EMFILE}

func (k Kind) String() string {
	return [...]string{"bit", "zeros", "garbage", "EIO", "short", "EMFILE"}[k]
}

// sector is the unit of corruption in bytes.
const sector = 512

// Plan selects the reads that fail. The zero Plan flips one bit in the first read.
type Plan struct {
	Kind Kind
	// Match selects the affected paths. If it is nil, all are affected.
	Match func(path string) bool
	// After is the number of eligible reads that succeed before the first fault.
	After int
	// Count is the number of faults. Zero means one, and a negative value means no limit.
	Count int
	// Chance, if not zero, is the probability that an eligible read fails.
	Chance float64
	// Lasting makes a fault repeat at the same offset until the file is rewritten, like a bad sector.
	// Otherwise faults are transient.
	Lasting bool
	// Seed seeds the fault positions and Chance.
	Seed uint64
}

// FS is a file system that injects read faults. Writes are passed through.
type FS struct {
	vfs.FS

	mu      sync.Mutex
	plan    *Plan
	rng     *rand.Rand
	reads   int                 // eligible reads since Set
	hits    int                 // faults since Set
	regions map[string][]region // lasting faults by path
}

// region is the faulty part of a file.
type region struct {
	kind     Kind
	from, to int64 // for Short, the file ends at from
	bit      byte
	seed     uint64
}

// New wraps a file system. It injects no faults until Set is called.
func New(fs vfs.FS) *FS { return &FS{FS: fs, regions: map[string][]region{}} }

// Unwrap returns the underlying file system.
func (f *FS) Unwrap() vfs.FS { return f.FS }

// Set replaces the current plan. Earlier lasting faults remain.
func (f *FS) Set(plan Plan) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if plan.Count == 0 {
		plan.Count = 1
	}
	f.plan, f.rng, f.reads, f.hits = &plan, rand.New(rand.NewPCG(plan.Seed, 7)), 0, 0
}

// Heal removes the plan and all lasting faults.
func (f *FS) Heal() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.plan = nil
	clear(f.regions)
}

// Counts returns the number of eligible reads and of injected faults since Set.
func (f *FS) Counts() (reads, hits int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reads, f.hits
}

// due reports whether this read of path should fail. f.mu must be held.
func (f *FS) due(path string, can func(Kind) bool) bool {
	p := f.plan
	if p == nil || !can(p.Kind) || p.Match != nil && !p.Match(path) {
		return false
	}
	f.reads++
	if f.reads <= p.After || p.Count >= 0 && f.hits >= p.Count {
		return false
	}
	if p.Chance != 0 && f.rng.Float64() >= p.Chance {
		return false
	}
	f.hits++
	return true
}

// fail returns EMFILE or EIO, depending on kind, if this operation should fail.
func (f *FS) fail(kind Kind, op, path string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.due(path, func(k Kind) bool { return k == kind }) {
		return nil
	}
	return fmt.Errorf("%s %s: %w", op, path, map[Kind]error{EMFILE: syscall.EMFILE, EIO: syscall.EIO}[kind])
}

// Open opens a file whose reads may fail.
func (f *FS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if err := f.fail(EMFILE, "open", name); err != nil {
		return nil, err
	}
	inner, err := f.FS.Open(name, opts...)
	if err != nil {
		return nil, err
	}
	return &file{File: inner, fs: f, path: name}, nil
}

// OpenReadWrite opens a file whose reads may fail.
func (f *FS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	if err := f.fail(EMFILE, "open", name); err != nil {
		return nil, err
	}
	inner, err := f.FS.OpenReadWrite(name, category, opts...)
	if err != nil {
		return nil, err
	}
	return &file{File: inner, fs: f, path: name}, nil
}

// Create creates a file and clears any lasting faults at its path.
func (f *FS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	inner, err := f.FS.Create(name, category)
	if err != nil {
		return nil, err
	}
	f.forget(name)
	return &file{File: inner, fs: f, path: name}, nil
}

// ReuseForWrite reuses a file and clears the lasting faults of both paths.
func (f *FS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	inner, err := f.FS.ReuseForWrite(from, to, category)
	if err != nil {
		return nil, err
	}
	f.forget(from)
	f.forget(to)
	return &file{File: inner, fs: f, path: to}, nil
}

// OpenDir implements vfs.FS.
func (f *FS) OpenDir(name string) (vfs.File, error) {
	if err := f.fail(EMFILE, "open", name); err != nil {
		return nil, err
	}
	return f.FS.OpenDir(name)
}

// List implements vfs.FS.
func (f *FS) List(dir string) ([]string, error) {
	if err := f.fail(EMFILE, "open", dir); err != nil {
		return nil, err
	}
	if err := f.fail(EIO, "list", dir); err != nil {
		return nil, err
	}
	return f.FS.List(dir)
}

// Stat implements vfs.FS.
func (f *FS) Stat(name string) (vfs.FileInfo, error) {
	if err := f.fail(EIO, "stat", name); err != nil {
		return nil, err
	}
	return f.FS.Stat(name)
}

// Rename renames a file and keeps its lasting faults.
func (f *FS) Rename(from, to string) error {
	if err := f.FS.Rename(from, to); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.regions, to)
	if regions, ok := f.regions[from]; ok {
		f.regions[to] = regions
		delete(f.regions, from)
	}
	return nil
}

// Link links a file. The link has the same lasting faults.
func (f *FS) Link(from, to string) error {
	if err := f.FS.Link(from, to); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if regions, ok := f.regions[from]; ok {
		f.regions[to] = regions
	}
	return nil
}

// Remove removes a file and its lasting faults.
func (f *FS) Remove(name string) error {
	if err := f.FS.Remove(name); err != nil {
		return err
	}
	f.forget(name)
	return nil
}

func (f *FS) forget(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.regions, name)
}

// inject applies faults to a read of n bytes at offset at, and returns the new count and error.
func (f *FS) inject(path string, data []byte, at int64, n int, err error) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if n > 0 && f.due(path, func(k Kind) bool { return k != EMFILE }) {
		s := f.pickRegion(at, n)
		if f.plan.Lasting {
			f.regions[path] = append(f.regions[path], s)
		} else {
			n, err = s.apply(data[:n], at, err)
		}
	}
	for _, s := range f.regions[path] {
		if n > 0 {
			n, err = s.apply(data[:n], at, err)
		}
	}
	return n, err
}

// pickRegion chooses the position of a fault within a read of n bytes.
func (f *FS) pickRegion(at int64, n int) region {
	where := at + f.rng.Int64N(int64(n))
	s := region{kind: f.plan.Kind, from: where, to: where + 1, bit: 1 << f.rng.IntN(8), seed: f.rng.Uint64()}
	switch s.kind {
	case Zeros, Garbage, EIO:
		s.from = where / sector * sector
		s.to = s.from + sector
	}
	return s
}

// apply corrupts the part of data, read at offset at, that overlaps the region.
func (s region) apply(data []byte, at int64, err error) (int, error) {
	n := len(data)
	from, to := max(s.from, at), min(s.to, at+int64(n))
	if s.kind == Short {
		to = at + int64(n)
	}
	if from >= to {
		return n, err
	}
	switch part := data[from-at : to-at]; s.kind {
	case Bit:
		part[0] ^= s.bit
	case Zeros:
		clear(part)
	case Garbage:
		// Produce the same garbage on every read.
		rng := rand.New(rand.NewPCG(s.seed, uint64(from)))
		for i := range part {
			part[i] ^= byte(1 + rng.IntN(255))
		}
	case EIO:
		return 0, syscall.EIO
	case Short:
		return int(from - at), io.EOF
	}
	return n, err
}

// file is an open file that injects faults.
type file struct {
	vfs.File
	fs   *FS
	path string

	mu sync.Mutex
	at int64 // offset of the next Read
}

func (f *file) Read(data []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n, err := f.File.Read(data)
	n, err = f.fs.inject(f.path, data, f.at, n, err)
	f.at += int64(n)
	return n, err
}

func (f *file) ReadAt(data []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(data, at)
	return f.fs.inject(f.path, data, at, n, err)
}

// EachRead calls try with a plan for every kind of fault, 20 seeds and each read position, until
// try reports that the fault was not reached.
func EachRead(try func(Plan) (reached bool)) {
	for _, kind := range Kinds {
		for seed := range uint64(20) {
			for n := 0; n < 100 && try(Plan{Kind: kind, After: n, Seed: seed}); n++ {
			}
		}
	}
}
