package extract

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Tar unpacks an archive that has one top-level entry, whose name it ignores. A directory must come
// directly before everything in it. Only directories, regular files and symlinks are accepted.
func Tar(ctx context.Context, r io.Reader, to Target) (Result, error) {
	counted := &countingReader{Reader: r}
	in := tar.NewReader(counted)
	top, err := in.Next()
	if err != nil {
		return Result{}, truncated(err)
	}
	kinds := map[byte]fs.FileMode{tar.TypeDir: fs.ModeDir, tar.TypeSymlink: fs.ModeSymlink}
	return save(ctx, to, kinds[top.Typeflag], func(t *tree) error {
		t.top = strings.TrimSuffix(top.Name, "/")
		for header, name := top, stagedName; ctx.Err() == nil; {
			if err := t.add(name, header, in); err != nil {
				return err
			}
			before := counted.bytes
			if header, err = in.Next(); err == io.EOF && counted.bytes-before >= endMarkerBytes {
				_, err := io.Copy(io.Discard, io.LimitReader(r, 1<<20)) // the source reports a failure at its end
				return err
			} else if err != nil {
				return truncated(err)
			}
			if name, err = t.nameOf(header); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}

// endMarkerBytes is the length of the zeros that end an archive. Package tar does not require them.
const endMarkerBytes = 1024

func truncated(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return errors.New("the archive is incomplete")
	}
	return err
}

type countingReader struct {
	io.Reader
	bytes int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.bytes += int64(n)
	return n, err
}

// tree creates the entries of a download in an empty directory.
type tree struct {
	root   *os.Root
	top    string // the archive's name for stagedName
	dir    string // the directory that was created last; empty if there is none
	result Result
	exact  bool        // see Target.IgnoreUmask
	dirs   []directory // each before those inside it
}

// nameOf returns where to create an entry below the top-level one. Its parent must be t.dir or a
// directory above that, so no path leads through a symlink.
func (t *tree) nameOf(header *tar.Header) (string, error) {
	below, inside := strings.CutPrefix(header.Name, t.top+"/")
	if header.Typeflag == tar.TypeDir {
		below = strings.TrimSuffix(below, "/")
	}
	name := stagedName
	for segment := range strings.SplitSeq(below, "/") {
		if err := checkName(segment); err != nil {
			return "", fmt.Errorf("refusing the entry %q: %w", header.Name, err)
		}
		name = filepath.Join(name, segment)
	}
	const separator = string(filepath.Separator)
	if !inside || !strings.HasPrefix(t.dir+separator, filepath.Dir(name)+separator) {
		return "", fmt.Errorf("refusing the entry %q: it is not inside a directory of the download", header.Name)
	}
	return name, nil
}

// add creates one entry. It never replaces another, whose name may differ only in case.
func (t *tree) add(name string, header *tar.Header, content io.Reader) (err error) {
	permissions := fs.FileMode(header.Mode).Perm()
	switch header.Typeflag {
	case tar.TypeDir:
		t.dir, err = name, t.root.Mkdir(name, permissions|0o700) // the owner must be able to fill and remove it
		t.dirs = append(t.dirs, directory{name, permissions, header.ModTime})
	case tar.TypeSymlink:
		if err = t.root.Symlink(header.Linkname, name); err == nil {
			setLinkTime(t.root, name, header.ModTime)
		}
	case tar.TypeReg:
		if err = t.addFile(name, permissions, content); err == nil {
			err = t.root.Chtimes(name, header.ModTime, header.ModTime)
		}
		if err == nil && t.exact {
			err = t.root.Chmod(name, permissions)
		}
	default:
		return fmt.Errorf("refusing the entry %q: it is not a file, directory or symlink", header.Name)
	}
	var failed *fs.PathError
	switch {
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("refusing the entry %q: the download has another of that name", header.Name)
	case errors.As(err, &failed): // its path is the temporary one
		return fmt.Errorf("cannot save %q: %w", header.Name, failed.Err)
	}
	return truncated(err)
}

func (t *tree) addFile(name string, permissions fs.FileMode, content io.Reader) error {
	file, err := t.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, permissions|0o400)
	if err != nil {
		return err
	}
	n, err := io.Copy(struct{ io.Writer }{file}, content) // File.ReadFrom would report a read error as one of the file
	t.result.Files++
	t.result.Bytes += uint64(n)
	if closeErr := file.Close(); err == nil {
		return closeErr
	}
	return err
}
