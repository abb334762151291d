package pebbledb

import "github.com/cockroachdb/pebble/v2"

// Bytes is what a database takes on the disk. Pebble (v2.1.6) counts the files of
// values that it keeps apart from the moment of opening on: those that were there are
// missing, and when they go the sum is below zero.
func Bytes(db *pebble.DB) uint64 {
	m := db.Metrics()
	return m.DiskSpaceUsage() - m.BlobFiles.Local.LiveSize + m.BlobFiles.LiveSize
}
