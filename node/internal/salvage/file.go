package salvage

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// sectorSize is the unit in which a file is read again after an I/O error.
	sectorSize = 4096
	// sectorAttempts is how often the read of a sector must fail before the sector counts as bad.
	sectorAttempts = 3
)

// ReadFile returns the content of a file, with zeros in place of bad sectors. A sector is bad if its
// reads keep failing with an I/O error while other sectors of the file are readable. Any other
// failure may be temporary, and is returned as an error.
func ReadFile(fs vfs.FS, path string) (data []byte, badSectors int, err error) {
	file, err := fs.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, 0, err
	}
	if data = make([]byte, info.Size()); len(data) == 0 {
		return data, 0, nil
	}
	if err = readAt(file, data, 0); errors.Is(err, syscall.EIO) {
		badSectors, err = readSectors(file, data)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("read %s: %w", path, err)
	}
	return data, badSectors, nil
}

func readAt(file io.ReaderAt, to []byte, at int) error {
	n, err := file.ReadAt(to, int64(at))
	switch {
	case n == len(to):
		return nil
	case err == nil:
		return io.ErrUnexpectedEOF
	}
	return err
}

func readSectors(file io.ReaderAt, data []byte) (bad int, err error) {
	sector := func(at int) []byte { return data[at:min(at+sectorSize, len(data))] }
	var pending []int
	for at := 0; at < len(data); at += sectorSize {
		pending = append(pending, at)
	}
	good := -1
	for range sectorAttempts {
		pending = slices.DeleteFunc(pending, func(at int) bool {
			failure := readAt(file, sector(at), at)
			if failure == nil {
				good = at
			} else if !errors.Is(failure, syscall.EIO) {
				err = failure
			}
			return failure == nil
		})
		if err != nil {
			return 0, err
		}
	}
	if good < 0 {
		return 0, syscall.EIO
	}
	for _, at := range pending {
		clear(sector(at))
	}
	return len(pending), readAt(file, sector(good), good) // fails if the entire disk has become unreadable
}
