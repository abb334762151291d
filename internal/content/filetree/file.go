package filetree

import (
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// File is an open file that remembers what was read from it.
type File struct {
	file *os.File
	read prefix
	size int64 // when it was opened; -1 if it is not a regular file
	end  int64 // where reading stops, once it has grown; 0 until then
}

// prefix identifies the beginning of a file.
type prefix struct {
	size int64
	sum  uint32
}

// Name returns the path of the file.
func (f *File) Name() string { return f.file.Name() }

// Stat describes the file as it is now.
func (f *File) Stat() (fs.FileInfo, error) { return f.file.Stat() }

// Read follows a growing file only once, because its writer may be faster than the upload.
func (f *File) Read(p []byte) (int, error) {
	if f.end == 0 && f.size >= 0 && f.read.size > f.size {
		if now, err := f.Stat(); err == nil && now.Size() > f.size { // the files in /proc have more than their size
			f.end = now.Size()
		}
	}
	if f.end > 0 {
		if f.read.size >= f.end {
			return 0, io.EOF
		}
		p = p[:min(int64(len(p)), f.end-f.read.size)]
	}
	n, err := f.file.Read(p)
	f.read = prefix{f.read.size + int64(n), crc32.Update(f.read.sum, castagnoli, p[:n])}
	return n, err
}

// check fails with ErrChanged unless a file still begins with p.
func (p prefix) check(file *os.File) error {
	sum := crc32.New(castagnoli)
	n, err := io.CopyBuffer(sum, io.NewSectionReader(file, 0, p.size), make([]byte, chunkSize))
	if err != nil {
		return ReadError(err)
	}
	if (prefix{n, sum.Sum32()}) != p {
		return changed(file.Name())
	}
	return nil
}

func changed(at string) error { return ReadError(fmt.Errorf("%q %w", at, ErrChanged)) }
