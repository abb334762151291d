// Package archive writes, checks, prunes and reads content backups. An archive is a set of immutable files
// in a directory or bucket: blocks in CAR files, and snapshots that name an export of the pinset.
// docs/reference/backup-format.md specifies it.
//
// A snapshot is written after everything that it needs, and removed before it. So every pin that a snapshot
// calls complete can be restored from the target alone, wherever a writer stops (INV-BACKUP).
package archive
