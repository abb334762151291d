package faultfs

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// Losses lists the ways in which Lose can corrupt a file.
var Losses = []string{"gone", "empty", "first half", "one bit"}

// Lose corrupts a file in one of the ways in Losses. It returns false if the file is empty and so
// cannot be corrupted that way.
func Lose(fs vfs.FS, path, loss string) (lost bool, err error) {
	data, err := atomicfile.Read(fs, path)
	if err != nil {
		return false, err
	}
	switch {
	case loss == "gone":
		return true, fs.Remove(path)
	case len(data) == 0:
		return false, nil
	case loss == "empty":
		data = nil
	case loss == "first half":
		data = data[:len(data)/2]
	case loss == "one bit":
		data[len(data)/2] ^= 4
	default:
		return false, fmt.Errorf("unknown kind of loss %q", loss)
	}
	return true, atomicfile.Create(fs, path, data)
}
