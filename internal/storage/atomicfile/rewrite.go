package atomicfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Privacy says who may read a file that Rewrite creates.
type Privacy int

const (
	// Public leaves that to the umask.
	Public Privacy = iota
	// Private allows only the owner.
	Private
	// Secret is Private, and also applies to an existing file that everyone can read, as the umask leaves most.
	Secret
)

// Rewrite sets the content of a user's file. It follows symlinks, and an existing file keeps its mode, owner,
// group and access control list. If write fails, the file is unchanged. The change is atomic, unless the file
// cannot be replaced by its like: a mount point, a device, another user's file, or one in a read-only directory.
func Rewrite(path string, privacy Privacy, write func(*os.File) error) error {
	path, err := Resolve(path)
	if err != nil {
		return err
	}
	old, err := os.Stat(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	draft, beside, err := createDraft(path, old, privacy)
	if err != nil {
		return err
	}
	defer os.Remove(draft.Name()) // these two fail harmlessly after a rename
	defer draft.Close()
	if err := write(draft); err != nil {
		return err
	}
	if old == nil {
		return install(draft, path)
	}
	mode := old.Mode().Perm()
	if privacy == Secret && mode&0o004 != 0 && old.Mode().IsRegular() {
		mode &= 0o700
	}
	if beside && Inherit(draft, path, mode) {
		if err := install(draft, path); !IsMountPoint(err) {
			return err
		}
	}
	if mode != old.Mode().Perm() {
		err = os.Chmod(path, mode)
	}
	if err == nil {
		err = overwritePath(path, draft.Name())
	}
	if beside && errors.Is(err, fs.ErrPermission) { // only the directory is writable
		return install(draft, path)
	}
	return err
}

// RewriteBytes is Rewrite for content that is in memory.
func RewriteBytes(path string, privacy Privacy, data []byte) error {
	return Rewrite(path, privacy, func(file *os.File) error { _, err := file.Write(data); return err })
}

// createDraft creates the temporary file for path, which is described by old if it exists, and reports whether
// they are in one directory.
func createDraft(path string, old fs.FileInfo, privacy Privacy) (draft *os.File, beside bool, err error) {
	mode := fs.FileMode(0o600)
	if old == nil && privacy == Public {
		mode = 0o666
	}
	name := ".holdfast-" + rand.Text()[:10] + temporarySuffix
	if old == nil || old.Mode().IsRegular() {
		draft, err = os.OpenFile(filepath.Join(filepath.Dir(path), name), os.O_RDWR|os.O_CREATE|os.O_EXCL, mode)
		if err == nil {
			return draft, true, nil
		}
		if old == nil || !IsReadOnly(err) {
			return nil, false, &fs.PathError{Op: "create a file in", Path: filepath.Dir(path), Err: errors.Unwrap(err)}
		}
	}
	draft, err = os.CreateTemp("", name)
	return draft, false, err
}

func install(draft *os.File, path string) error {
	if err := errors.Join(draft.Sync(), draft.Close()); err != nil && !errors.Is(err, os.ErrClosed) {
		return err
	}
	if err := os.Rename(draft.Name(), path); err != nil {
		return err
	}
	return SyncDir(vfs.Default, filepath.Dir(path))
}

// IsMountPoint reports whether a rename failed because one of its files is mounted, as Docker does with a single file.
func IsMountPoint(err error) bool { return errors.Is(err, syscall.EBUSY) }

// IsReadOnly reports whether a file could not be created because its directory is not writable.
func IsReadOnly(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)
}

// Inherit gives draft the owner, group and extended attributes of the file at path, and the permissions mode. If
// that is not allowed it returns false, and only the owner of draft can read it.
func Inherit(draft *os.File, path string, mode fs.FileMode) bool {
	old, err := os.Stat(path)
	if draft.Chmod(0o600) != nil { // the file system has no modes, so there are none to keep
		return true
	}
	if err == nil && copyOwner(draft, old) == nil && copyAttributes(draft, path) == nil && draft.Chmod(mode) == nil {
		return true
	}
	_ = draft.Chmod(0o600) // as above
	return false
}

func overwritePath(path, source string) error {
	from, err := os.Open(source)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(Overwrite(to, from), to.Close())
}

// Overwrite copies from into to, which both are at their start. It first writes the part by which the file grows,
// so that a full disk usually leaves the old content.
func Overwrite(to, from *os.File) error {
	old, oldErr := to.Stat()
	source, err := from.Stat()
	if err := errors.Join(oldErr, err); err != nil {
		return err
	}
	if !old.Mode().IsRegular() {
		_, err := io.Copy(to, from)
		return err
	}
	shared := min(old.Size(), source.Size())
	if _, err := io.Copy(io.NewOffsetWriter(to, shared), io.NewSectionReader(from, shared, source.Size()-shared)); err != nil {
		return errors.Join(err, to.Truncate(old.Size()))
	}
	if _, err := io.CopyN(to, from, shared); err != nil {
		return err
	}
	return errors.Join(to.Truncate(source.Size()), to.Sync())
}

// Resolve follows the symlinks of path to a file that need not exist yet.
func Resolve(path string) (string, error) {
	const maxLinks = 40 // as on Linux
	switch info, err := os.Stat(path); {
	case err == nil && !info.Mode().IsRegular():
		return path, nil // a link such as /dev/stdout may lead to something without a name
	case errors.Is(err, fs.ErrPermission):
		return "", err // Linux refuses to follow another user's link in a directory such as /tmp
	}
	at := path
	for range maxLinks {
		dir, name := filepath.Split(at)
		dir, err := filepath.EvalSymlinks(dir + ".")
		if err != nil {
			return "", err
		}
		at = filepath.Join(dir, name)
		if info, err := os.Lstat(at); err != nil || info.Mode()&os.ModeSymlink == 0 {
			return at, nil
		}
		if at, err = os.Readlink(at); err != nil {
			return "", err
		}
		if !filepath.IsAbs(at) {
			at = dir + string(filepath.Separator) + at // Join would drop "link/.." without following the link
		}
	}
	return "", fmt.Errorf("the symlinks of %s form a loop; name another file", path)
}
