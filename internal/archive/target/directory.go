package target

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math"
	"path"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/archive/ownership"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// temporaryDir holds files that are being written. A killed process leaves them behind; they can be
// listed and deleted like objects.
const temporaryDir = "tmp"

var temporaryPattern = regexp.MustCompile(`^` + temporaryDir + `/[A-Z2-7]{26}$`)

// TemporaryName returns a new name for which IsTemporary holds.
func TemporaryName() string { return path.Join(temporaryDir, rand.Text()[:26]) }

// IsTemporary reports whether an object has the name of a file that a Put has not finished.
func IsTemporary(name string) bool { return temporaryPattern.MatchString(name) }

// copyBuffer is the size of a write where the kernel cannot copy between the files.
const copyBuffer = 256 << 10

type directory struct {
	fs    vfs.FS
	root  string
	limit *limiter
	found atomic.Bool // an object has been read, so the root existed and is not created again

	mu sync.Mutex
	// durable has the directories whose entries this process has synced. They are not created
	// again, so that nothing is written in place of a file system that has been unmounted.
	durable map[string]bool
}

// Directory returns the target at path. The first Put creates the last component of path, but no
// missing parent: that is usually a file system that is not mounted.
func Directory(fs vfs.FS, path string) Target { return newDirectory(fs, path, nil) }

func newDirectory(fs vfs.FS, root string, limit *limiter) *directory {
	return &directory{fs: fs, root: root, limit: limit, durable: map[string]bool{}}
}

func (d *directory) String() string { return d.root }

func (d *directory) path(name string) string { return d.fs.PathJoin(d.root, name) }

func (d *directory) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	if err := checkName(d, name); err != nil {
		return err
	}
	err := d.put(ctx, name, body, size)
	if errors.Is(err, fs.ErrNotExist) {
		// Not wrapped: fs.ErrNotExist means a missing object to callers.
		return failure(d, "write", name, errors.New(err.Error()), "mount the file system, or create the parent directory")
	}
	return d.explain("write", name, err)
}

func (d *directory) put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	for _, dir := range []string{temporaryDir, path.Dir(name)} {
		if err := d.makeDir(dir); err != nil {
			return err
		}
	}
	temporary := d.path(TemporaryName())
	err := d.write(ctx, temporary, body, size)
	if err == nil {
		d.keepOwner(temporary, path.Dir(name))
		err = d.fs.Rename(temporary, d.path(name))
	}
	if err != nil {
		_ = d.fs.Remove(temporary) // best effort, see temporaryDir
		return err
	}
	return d.syncDir(d.path(path.Dir(name)))
}

// keepOwner gives a new file or directory, which is meant for dir, to the user who owns the target.
func (d *directory) keepOwner(created, dir string) {
	if d.fs == vfs.Default && ownership.Applies(d.path(dir)) {
		ownership.Inherit(created)
	}
}

// write creates and syncs a file.
func (d *directory) write(ctx context.Context, path string, body io.ReaderAt, size int64) (err error) {
	file, err := d.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if f, ok := file.(interface{ Chmod(fs.FileMode) error }); ok {
		_ = f.Chmod(0o600) // fails on file systems without modes, such as FAT
	}
	var done int64
	if d.limit == nil {
		done = copyInKernel(ctx, file, body, size)
	}
	if done < size {
		rest := d.limit.reader(ctx, io.NewSectionReader(body, done, size-done))
		n, err := io.CopyBuffer(struct{ io.Writer }{file}, rest, make([]byte, min(size-done, copyBuffer)))
		if err != nil {
			return err
		}
		done += n
	}
	if done != size {
		return errShort(done, size)
	}
	return file.Sync()
}

// makeDir durably creates a directory of the target. It also syncs the entry of one that exists,
// because its creator may have been killed before doing so.
func (d *directory) makeDir(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	at := "."
	for part := range strings.SplitSeq("./"+dir, "/") {
		if at = path.Join(at, part); d.durable[at] {
			continue
		}
		parent := d.fs.PathDir(d.path(at))
		needed := parent
		if at == "." && d.found.Load() {
			needed = d.root
		}
		if _, err := d.fs.Stat(needed); err != nil {
			return err
		}
		_, absent := d.fs.Stat(d.path(at))
		if err := d.fs.MkdirAll(d.path(at), 0o700); err != nil {
			return err
		}
		if absent != nil && at != "." { // a target that root creates stays private to root
			d.keepOwner(d.path(at), path.Dir(at))
		}
		// The parent of the target need not be readable.
		if err := d.syncDir(parent); err != nil && (at != "." || !errors.Is(err, fs.ErrPermission)) {
			return err
		}
		d.durable[at] = true
	}
	return nil
}

// syncDir tolerates file systems that cannot sync a directory, as some network file systems.
func (d *directory) syncDir(dir string) error {
	err := atomicfile.SyncDir(d.fs, dir)
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}

func (d *directory) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := checkRange(d, name, offset, length); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, d.explain("read", name, err)
	}
	file, err := d.fs.Open(d.path(name))
	if err != nil {
		return nil, d.explain("read", name, err)
	}
	d.found.Store(true)
	if length < 0 {
		length = math.MaxInt64 - offset
	}
	content := d.limit.reader(ctx, io.NewSectionReader(file, offset, length))
	return readCloser{Closer: file, Reader: readerFunc(func(p []byte) (int, error) {
		n, err := content.Read(p)
		if err != io.EOF {
			err = d.explain("read", name, err)
		}
		return n, err
	})}, nil
}

func (d *directory) List(ctx context.Context, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if err := checkPrefix(d, prefix); err != nil {
			yield(Object{}, err)
			return
		}
		for dirs := []string{prefix}; len(dirs) > 0; dirs = dirs[1:] {
			objects, below, err := d.entries(ctx, dirs[0])
			if err != nil {
				yield(Object{}, d.explain("list", dirs[0], err))
				return
			}
			for _, object := range objects {
				if !yield(object, nil) {
					return
				}
			}
			dirs = append(dirs, below...)
		}
	}
}

// entries returns the files and the subdirectories of dir, without those that vanish meanwhile.
func (d *directory) entries(ctx context.Context, dir string) (objects []Object, dirs []string, err error) {
	if err := ctx.Err(); err != nil {
		return nil, nil, err
	}
	names, err := d.fs.List(d.path(dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	for _, name := range names {
		name = path.Join(dir, name)
		info, err := d.fs.Stat(d.path(name))
		switch {
		case errors.Is(err, fs.ErrNotExist), name == "lost+found": // only root may read the latter
		case err != nil:
			return nil, nil, err
		case info.IsDir():
			dirs = append(dirs, name)
		default:
			objects = append(objects, Object{Name: name, Size: info.Size(), Modified: info.ModTime()})
		}
	}
	return objects, dirs, nil
}

func (d *directory) Delete(ctx context.Context, name string) error {
	if err := checkName(d, name); err != nil {
		return err
	}
	err := ctx.Err()
	if err == nil {
		err = d.fs.Remove(d.path(name))
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = d.syncDir(d.path(path.Dir(name)))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return d.explain("delete", name, err)
}

// explain adds the target and a remedy to an error, if there is one.
func (d *directory) explain(action, name string, err error) error {
	remedy := "check the disk and its mount"
	switch {
	case err == nil:
		return nil
	case IsFull(err):
		remedy = remedyFull
	case errors.Is(err, fs.ErrPermission):
		remedy = "give this user access to the directory"
	case errors.Is(err, syscall.EROFS):
		err, remedy = fmt.Errorf("%w (%w)", err, fs.ErrPermission), "mount it for writing"
	case errors.Is(err, syscall.ENOTDIR):
		remedy = "give a directory as the target"
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, io.ErrUnexpectedEOF),
		errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		remedy = ""
	}
	return failure(d, action, name, err, remedy)
}
