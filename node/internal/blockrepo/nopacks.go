package blockrepo

import (
	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// noPacksFile, in a repository that has no packs yet, keeps large blocks in the database.
const noPacksFile = "holdfast-no-packs"

// AllowPacks sets whether the repository in dir may start to use packs. The choice is stored in the
// repository and takes effect at once, even if it is open.
func AllowPacks(fs vfs.FS, dir string, allow bool) error {
	path := fs.PathJoin(dir, noPacksFile)
	if _, err := fs.Stat(path); allow == (err != nil) {
		return nil // nothing is written, so a full disk does not prevent a start
	}
	if allow {
		return fs.Remove(path)
	}
	if err := atomicfile.MakeDir(fs, dir); err != nil {
		return err
	}
	return atomicfile.Replace(fs, path, nil)
}

// usesPacks reports whether large blocks go to packs.
func (s *hybridStore) usesPacks() bool {
	if s.packs.Load() != nil {
		return true
	}
	_, err := s.fs.Stat(s.fs.PathJoin(s.fs.PathDir(s.path), noPacksFile))
	return oserror.IsNotExist(err)
}
