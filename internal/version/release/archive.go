package release

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// product names the archives, the folder inside them and the Debian package.
const product = "holdfast"

// File is one file of an archive or package.
type File struct {
	Name       string // path inside the archive's folder, with slashes
	Source     string // file to read
	Executable bool
}

// Mode returns the file's permissions, which do not depend on those of the source.
func (f File) Mode() fs.FileMode {
	if f.Executable {
		return 0o755
	}
	return 0o644
}

// Archive is the download for one platform, named and laid out as on dist.ipfs.tech.
type Archive struct {
	Version  string // with the leading v
	Platform Platform
	Time     time.Time // modification time of every file
	Files    []File
}

// Write creates the archive in dir and returns its path. It is a zip file for Windows, and a
// compressed tar file otherwise.
func (a Archive) Write(dir string) (string, error) {
	extension, write := "tar.gz", a.writeTar
	if a.Platform.OS == "windows" {
		extension, write = "zip", a.writeZip
	}
	path := filepath.Join(dir, fmt.Sprintf("%s_%s_%s-%s.%s", product, a.Version, a.Platform.OS, a.Platform.Arch, extension))
	out, err := os.Create(path)
	if err != nil {
		return "", err
	}
	if err := errors.Join(write(out), out.Close()); err != nil {
		return "", errors.Join(fmt.Errorf("write %s: %w", path, err), os.Remove(path))
	}
	return path, nil
}

func (a Archive) writeTar(out io.Writer) error {
	compressed := gzip.NewWriter(out)
	archive := tar.NewWriter(compressed)
	err := a.copyFiles(func(name string, mode fs.FileMode, size int64) (io.Writer, error) {
		return archive, archive.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: int64(mode), Size: size, ModTime: a.Time})
	})
	return errors.Join(err, archive.Close(), compressed.Close())
}

func (a Archive) writeZip(out io.Writer) error {
	archive := zip.NewWriter(out)
	err := a.copyFiles(func(name string, mode fs.FileMode, _ int64) (io.Writer, error) {
		header := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: a.Time.UTC()}
		header.SetMode(mode)
		return archive.CreateHeader(header)
	})
	return errors.Join(err, archive.Close())
}

// copyFiles copies each file, in the order of the names, to the entry that create returns.
func (a Archive) copyFiles(create func(name string, mode fs.FileMode, size int64) (io.Writer, error)) error {
	for _, f := range slices.SortedFunc(slices.Values(a.Files), func(x, y File) int { return strings.Compare(x.Name, y.Name) }) {
		info, err := os.Stat(f.Source)
		if err != nil {
			return err
		}
		entry, err := create(product+"/"+f.Name, f.Mode(), info.Size())
		if err != nil {
			return err
		}
		if err := copyFrom(entry, f.Source); err != nil {
			return err
		}
	}
	return nil
}

func copyFrom(to io.Writer, path string) error {
	from, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, from.Close())
}
