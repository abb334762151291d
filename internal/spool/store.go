package spool

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Limits bounds the size of spools, in bytes. Zero fields take their default.
type Limits struct {
	Files  int64 // the files of one namespace; default 1 GiB
	Each   int64 // the file of one spool; default a quarter of Files
	Memory int64 // memory of all spools; default 64 MiB
	Small  int64 // memory of one spool before it overflows to a file; default 1 MiB
}

func (l Limits) withDefaults() Limits {
	l.Files = cmp.Or(l.Files, 1<<30)
	l.Each = cmp.Or(l.Each, max(l.Files/4, 1))
	l.Memory = cmp.Or(l.Memory, 64<<20)
	l.Small = cmp.Or(l.Small, 1<<20)
	return l
}

// File is the temporary file of a spool.
type File interface {
	ReadAt(p []byte, off int64) (int, error)
	WriteAt(p []byte, off int64) (int, error)
	Truncate(size int64) error
	Close() error
}

// Store creates spools and enforces their shared limits. If its directory is not writable, spools
// that fit in memory still work.
type Store struct {
	limits Limits
	create func() (File, error) // creates a file that is deleted on Close; nil for memory only
	files  *share.Pool

	mu     sync.Mutex
	memory int64 // bytes reserved in memory
}

// Open returns a store that keeps its files in dir. It creates dir and deletes anything in it, such
// as files left by a crash.
func Open(dir string, limits Limits) (*Store, error) {
	if info, err := os.Lstat(dir); err == nil && !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory, but the peer needs one there to buffer responses; remove it", dir)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the response buffer directory: %w", err)
	}
	left, err := os.ReadDir(dir)
	for _, entry := range left {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())))
	}
	if err != nil {
		return nil, fmt.Errorf("empty the response buffer directory: %w", err)
	}
	return New(func() (File, error) { return createIn(dir) }, limits), nil
}

// New returns a store that gets its files from create. Closing such a file must delete it.
func New(create func() (File, error), limits Limits) *Store {
	limits = limits.withDefaults()
	return &Store{limits: limits, create: create, files: share.NewBytes("buffer for responses that clients have not read", limits.Files)}
}

// InMemory returns a store that uses no files.
func InMemory() *Store { return New(nil, Limits{Small: 64 << 20}) }

// createIn creates a temporary file and unlinks it immediately, if the system allows that.
func createIn(dir string) (File, error) {
	file, err := os.CreateTemp(dir, "answer-*") // created with mode 0600
	if err != nil {
		return nil, err
	}
	if os.Remove(file.Name()) == nil {
		return file, nil
	}
	return removeOnClose{file}, nil
}

// removeOnClose is a file on a system that cannot unlink open files.
type removeOnClose struct{ *os.File }

func (n removeOnClose) Close() error { return errors.Join(n.File.Close(), os.Remove(n.Name())) }

// Used returns the bytes that all spools hold in memory and in files.
func (s *Store) Used() (memory, files int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.memory, s.files.Used()
}

func (s *Store) reserveMemory(n int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.memory+n > s.limits.Memory {
		return false
	}
	s.memory += n
	return true
}

// reserveFile reserves n more bytes for a file of the given size. The error has code too_large if
// this file exceeds its own limit, and is otherwise that of the lease.
func (s *Store) reserveFile(lease *share.Lease, size, n int64) error {
	if s.create == nil {
		return api.Errorf(api.CodeUnavailable, "too many responses are buffered in memory for clients that are not reading; "+
			"try again later, or read the response while sending")
	}
	if size+n > s.limits.Each {
		return api.Errorf(api.CodeTooLarge, "the response exceeds the %s buffer limit for a client that is not reading; "+
			"read the response while sending, or make a smaller request", humanize.IBytes(uint64(s.limits.Each)))
	}
	return lease.Grow(n)
}

func (s *Store) release(memory int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.memory -= memory
}

// diskError wraps a file error with an API error code.
func diskError(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return api.Errorf(api.CodeNoSpace, "cannot buffer the response: this peer's disk is full: %w", err)
	}
	return api.Errorf(api.CodeInternal, "buffer the response in a file: %w", err)
}
