//go:build !linux

package diskset

import "github.com/cockroachdb/pebble/v2/vfs"

func readAt(fs vfs.FS, path string, data []byte, at int64) (int, error) {
	return openAndRead(fs, path, data, at)
}
