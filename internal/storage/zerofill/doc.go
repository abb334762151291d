// Package zerofill writes zeros ahead of a write-ahead log that is synced in small steps.
//
// Syncing a file that has grown, even into preallocated space, commits the file system's journal. That
// takes a second seek and flush, and waits for other files. An fdatasync of overwritten blocks does not.
package zerofill
