package pebbledb

import "github.com/cockroachdb/pebble/v2"

// Bytes returns the size of a database on disk. It corrects Pebble v2.1.6, whose DiskSpaceUsage
// omits the blob files that existed at open and underflows when they are deleted.
func Bytes(db *pebble.DB) uint64 {
	m := db.Metrics()
	return m.DiskSpaceUsage() - m.BlobFiles.Local.LiveSize + m.BlobFiles.LiveSize
}
