package diskset

import "github.com/cockroachdb/pebble/v2/vfs"

// openAndRead opens a file, reads from it like io.ReaderAt, and closes it.
func openAndRead(fs vfs.FS, path string, data []byte, at int64) (int, error) {
	file, err := fs.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return file.ReadAt(data, at)
}
