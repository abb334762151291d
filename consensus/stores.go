package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// OpenStores opens the log and the term-and-vote file in dir, creating them if needed. The caller
// must call closeStores after Run returns; until then, other processes block when they open the
// stores. If the disk is full, writes release diskReserve, which may be nil.
func OpenStores(dir string, diskReserve *reserve.Reserve) (logs raft.LogStore, stable raft.StableStore,
	closeStores func() error, err error) {
	logDir := filepath.Join(dir, "log")
	if err := checkLogPresent(dir, logDir); err != nil {
		return nil, nil, nil, err
	}
	if err := atomicfile.MakeDir(vfs.Default, logDir); err != nil {
		return nil, nil, nil, fmt.Errorf("create Raft log directory: %w", err)
	}
	vote, err := NewStable(diskReserve.On(vfs.Default), filepath.Join(dir, "vote.json"))
	if err != nil {
		return nil, nil, nil, err
	}
	// raft-wal does not close its segment index, so reopening the log in the same process would
	// deadlock on the file lock.
	segments := &metadb.BoltMetaDB{}
	w, err := openLog(logDir, segments, diskReserve)
	if err != nil {
		return nil, nil, nil, errors.Join(fmt.Errorf("open Raft log in %s: %w; %s", logDir, err, remedy(err)), segments.Close())
	}
	if err := checkVoteFile(dir, w); err != nil {
		return nil, nil, nil, errors.Join(err, w.Close(), segments.Close())
	}
	closeStores = func() error {
		if err := errors.Join(w.Close(), segments.Close()); err != nil {
			return fmt.Errorf("close Raft log: %w", err)
		}
		return nil
	}
	return checksumLogs{w}, vote, closeStores, nil
}

// remedy returns the advice for a log that cannot be opened. A full disk corrupts nothing, and
// removing the peer because of it could lose the last copies of some pins.
func remedy(err error) string {
	if reserve.Full(err) {
		return "free some space on that disk or move the peer to a larger one, then restart it; a new log segment needs 64 MiB"
	}
	return rejoinAdvice
}

// openLog opens the log. It recovers from panics, because bbolt memory-maps the segment index and
// panics if the file is corrupt or truncated.
func openLog(dir string, segments *metadb.BoltMetaDB, diskReserve *reserve.Reserve) (w *wal.WAL, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the segment index is corrupt: %v", r)
		}
	}()
	// Without the index, raft-wal would start an empty log and delete the segments.
	if _, err := os.Stat(filepath.Join(dir, metadb.FileName)); errors.Is(err, os.ErrNotExist) {
		if segmentFiles, err := filepath.Glob(filepath.Join(dir, "*.wal")); err != nil || len(segmentFiles) > 0 {
			return nil, errors.Join(fmt.Errorf("the segment index %s is missing", metadb.FileName), err)
		}
	}
	return wal.Open(dir, wal.WithLogger(raftLogger{out: slog.New(slog.DiscardHandler)}),
		wal.WithMetaStore(reserveMetaDB{segments, diskReserve}),
		wal.WithSegmentFiler(segment.NewFiler(dir, segmentVFS{reserveVFS{walfs.New(), diskReserve}})))
}

// checkLogPresent fails if the term-and-vote file exists but the log does not. The log is created first, so
// it was lost or is not mounted, and the peer would vote without entries that it has acknowledged (INV-ACK).
func checkLogPresent(dir, logDir string) error {
	index := filepath.Join(logDir, metadb.FileName)
	if _, err := os.Stat(index); !errors.Is(err, os.ErrNotExist) {
		return nil // opening the log reports other errors
	}
	if _, err := os.Stat(filepath.Join(dir, "vote.json")); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("the Raft log's segment index %s is missing although this peer has run before; "+
		"if it is on another disk, mount that; otherwise %s", index, rejoinAdvice)
}

// checkVoteFile fails if a log or snapshot exists but the term-and-vote file does not. The term is
// written before the first entry, so the file was lost, and the peer could vote twice (INV-TERM).
func checkVoteFile(dir string, logs raft.LogStore) error {
	path := filepath.Join(dir, "vote.json")
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	last, err := logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read last index of the log: %w", err)
	}
	snapshots, err := os.ReadDir(filepath.Join(dir, "snapshots"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("list snapshots: %w", err)
	}
	if last == 0 && len(snapshots) == 0 {
		return nil
	}
	return fmt.Errorf("the vote file %s is missing although the Raft log exists; "+
		"this peer cannot start, because it could vote twice in one term; %s", path, rejoinAdvice)
}

// reserveVFS creates log segments, releasing the reserve if the disk is full. Segments are
// preallocated, so only their creation can run out of space.
type reserveVFS struct {
	types.VFS
	diskReserve *reserve.Reserve
}

func (f reserveVFS) Create(dir, name string, size uint64) (file types.WritableFile, err error) {
	err = reserve.RetryIfFull(f.diskReserve.Release, func() error {
		if file, err = f.VFS.Create(dir, name, size); reserve.Full(err) {
			return errors.Join(err, os.Remove(filepath.Join(dir, name))) // free the partial allocation
		}
		return err
	})
	return file, err
}

// reserveMetaDB writes the segment index, releasing the reserve if the disk is full.
type reserveMetaDB struct {
	*metadb.BoltMetaDB
	diskReserve *reserve.Reserve
}

func (l reserveMetaDB) CommitState(s types.PersistentState) error {
	return reserve.RetryIfFull(l.diskReserve.Release, func() error { return l.BoltMetaDB.CommitState(s) })
}
