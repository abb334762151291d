package archive

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/archive/ownership"
)

// maxSlots limits the operations on one archive that share a cache directory at the same time.
const maxSlots = 16

// slot is a directory in the cache that one operation has to itself.
type slot struct {
	dir  string
	lock io.Closer
}

// takeSlot locks the first free slot, and removes the temporary files that a killed process left in it.
func takeSlot(cache, archiveID string) (_ *slot, err error) {
	for i := range maxSlots {
		dir := filepath.Join(cache, cmp.Or(archiveID, "unknown"), strconv.Itoa(i))
		if err := ownership.MkdirAll(dir); err != nil {
			return nil, errCache(err)
		}
		var lock io.Closer
		if lock, err = vfs.Default.Lock(filepath.Join(dir, "lock")); err != nil {
			continue
		}
		s := &slot{dir: dir, lock: lock}
		if err := errors.Join(os.RemoveAll(s.tempDir()), os.Mkdir(s.tempDir(), 0o700)); err != nil {
			return nil, errCache(errors.Join(err, lock.Close()))
		}
		ownership.Inherit(dir)
		return s, nil
	}
	return nil, errCache(err)
}

func (s *slot) tempDir() string { return filepath.Join(s.dir, "tmp") }

// swapOwner records the name of this operation's lock in the target, and returns that of the slot's previous
// user, which has ended.
func (s *slot) swapOwner(lockName string) (previous string, err error) {
	path := filepath.Join(s.dir, "owner")
	old, err := os.ReadFile(path)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = os.WriteFile(path, []byte(lockName), 0o600)
	}
	if err != nil {
		return "", errCache(err)
	}
	ownership.Inherit(path)
	return string(old), nil
}

func (s *slot) release() {
	_ = os.RemoveAll(s.tempDir()) // the next user tries again
	ownership.Inherit(s.dir)
	_ = s.lock.Close()
}

type tempFile struct{ *os.File }

func (s *slot) tempFile() (*tempFile, error) {
	file, err := os.CreateTemp(s.tempDir(), "")
	if err != nil {
		return nil, errCache(err)
	}
	return &tempFile{file}, nil
}

// remove ignores errors: the content is no longer needed, and the slot's release removes the file too.
func (f *tempFile) remove() { _, _ = f.Close(), os.Remove(f.Name()) }
