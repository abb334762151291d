package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/storage/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node"
)

const (
	// diskInterval is how often a peer tries its disks.
	diskInterval = 10 * time.Second
	// folderReserve is what pinset, raft log and tracker may need at any moment:
	// Pebble and the log allocate their next files ahead.
	folderReserve = 128 << 20
	// openingRoom is what the databases of an IPFS repository may write before they are open.
	openingRoom = 16 << 20
	// lowShare is which part of the space for blocks is left when there is
	// little, lowBytes how much there is little at most.
	lowShare = 20
	lowBytes = 4 << 30
)

// disks tells what is wrong with the disks below a peer's folder. The raft log
// and the pinset stand on them: a peer that cannot write there must end.
type disks struct {
	dir        string
	repository string                                // "": the node runs elsewhere
	storageMax uint64                                // ipfs.storage_max; 0: none
	nodeMax    func() uint64                         // Datastore.StorageMax of a node that runs elsewhere; else nil
	free       func(context.Context) (uint64, error) // what new blocks may take
	used       func(context.Context) (uint64, error) // what the IPFS repository takes
	room       func(path string) (free, total uint64, err error)
	noFiles    func(path string) bool
	write      func(dir string) error
	reserve    *reserve.Reserve // of the disk below dir; nil: none
	found      atomic.Pointer[[]api.Condition]
}

func newDisks(o Options, n Node) *disks {
	repository := o.Config.Repository(o.Dir)
	if o.Config.IPFSNode != "" {
		repository = ""
	}
	var nodeMax func() uint64
	if external, ok := n.(interface{ StorageMax() uint64 }); ok {
		nodeMax = external.StorageMax
	}
	return &disks{dir: o.Dir, repository: repository, nodeMax: nodeMax, storageMax: uint64(o.Config.IPFSStorageMax), free: n.Free, used: n.RepoSize, room: reserve.Room, noFiles: reserve.NoFiles, reserve: o.reserve,
		write: func(dir string) error { return reserve.Again(o.reserve.Give, func() error { return tryWrite(dir) }) }}
}

// aside is how many bytes of the folder's disk are set aside. On a tmpfs they would be memory
// that the peer lacks, so there it is nothing unless a size other than the default is set.
func (o Options) aside() uint64 {
	if o.Config.DiskReserve == config.New().DiskReserve && reserve.InMemory(o.Dir) {
		return 0
	}
	return uint64(o.Config.DiskReserve)
}

// Cramped says where a peer that is yet to start would have so little space that it took no blocks, or
// stopped soon.
func Cramped(c config.Config, dir string) []string {
	return cramped(Options{Folder: datadir.Folder{Dir: dir}, Config: c}, reserve.Room)
}

func cramped(o Options, room func(path string) (free, total uint64, err error)) (out []string) {
	places := []string{o.Dir}
	if repository := o.Config.Repository(o.Dir); o.Config.IPFSNode == "" && filepath.Dir(repository) != filepath.Clean(o.Dir) {
		blocks, _ := node.DataDirs(repository)
		places = append(places, blocks)
	}
	for _, place := range places {
		free, total, err := room(place)
		if needs := reserve.Before(total, o.aside()); err == nil && free <= needs {
			out = append(out, fmt.Sprintf("%s has %s of space left, and a peer needs %s there before it takes any blocks: make room, or choose a larger disk before you start it", place, humanize.IBytes(free), humanize.IBytes(needs)))
		}
	}
	return out
}

// setAside begins with the reserve of the folder, which is locked, or ends with it.
func (o Options) setAside(logger *slog.Logger) {
	o.reserve.Look()
	if o.reserve != nil {
		return
	}
	if err := reserve.Drop(filepath.Join(o.Dir, datadir.ReserveFile)); err != nil {
		logger.Warn("the disk has less room than it could", "err", err)
	}
}

// Run looks at the disks until ctx ends.
func (k *disks) Run(ctx context.Context) error {
	for {
		found := k.look(ctx)
		k.found.Store(&found)
		if !backoff.Sleep(ctx, diskInterval) {
			return nil
		}
	}
}

// Conditions are what the last look found.
func (k *disks) Conditions() []api.Condition {
	if found := k.found.Load(); found != nil {
		return append([]api.Condition{}, *found...)
	}
	return nil
}

func (k *disks) look(ctx context.Context) []api.Condition {
	ctx, cancel := context.WithTimeout(ctx, diskInterval)
	defer cancel()
	return append(k.lookAtFolder(), k.lookAtBlocks(ctx)...)
}

// lookAtFolder is about the disk that holds the raft log and the pinset.
func (k *disks) lookAtFolder() []api.Condition {
	if err := k.write(k.dir); err != nil {
		return []api.Condition{{Name: api.AlertFolder, Message: fmt.Sprintf("the peer's folder cannot be written: %v; the peer stops with its next write. Repair the disk, or make room on it", err)}}
	}
	if full := k.reserve.Conditions(); len(full) > 0 {
		return full
	}
	free, _, err := k.room(k.dir)
	switch {
	case err != nil:
		return []api.Condition{{Name: api.AlertFolder, Message: "the disk below the peer's folder cannot be asked for its free space: " + err.Error()}}
	case free < folderReserve/2:
		return []api.Condition{{Name: api.AlertFolder, Message: fmt.Sprintf("the disk below %s is full: %s are left for the raft log and the pinset, and %s are set aside for them; the peer stops when these are used up. Make room, or give it a larger disk", k.dir, humanize.IBytes(free), humanize.IBytes(k.reserve.Held()))}}
	}
	return nil
}

// lookAtBlocks is about the space for blocks, which is limited by the disk and
// by ipfs.storage_max.
func (k *disks) lookAtBlocks(ctx context.Context) []api.Condition {
	free, err := k.free(ctx)
	if err != nil {
		return k.lookAtClosed()
	}
	limit, cause, err := k.limit(ctx)
	if err != nil {
		return nil
	}
	low := limit / lowShare
	if k.storageMax == 0 {
		low = min(low, lowBytes)
	}
	const todo = ". Unpin what is not needed and collect garbage ('cluster-ctl ipfs gc'), raise the limit or give it a larger disk, or add a peer"
	switch {
	case free == 0:
		return []api.Condition{{Name: api.AlertDiskFull, Message: "no space for blocks is left: " + cause + "; pins and uploads go to other peers as far as they have space" + todo}}
	case free < low:
		return []api.Condition{{Name: api.AlertDiskLow, Message: fmt.Sprintf("only %s are left for blocks: %s%s", humanize.IBytes(free), cause, todo)}}
	}
	return nil
}

// lookAtClosed is about the disk of a repository whose node does not work. That is an alert of its
// own, which does not say that the node waits for room to open.
func (k *disks) lookAtClosed() []api.Condition {
	if k.repository == "" {
		return nil
	}
	_, dir := node.DataDirs(k.repository)
	disk, total, err := k.room(dir)
	if err != nil {
		return nil
	}
	cause := ""
	switch {
	case k.noFiles(dir):
		cause = crowded(dir)
	case disk < openingRoom:
		cause = fmt.Sprintf("the disk below %s has %s of %s left", dir, humanize.IBytes(disk), humanize.IBytes(total))
	default:
		return nil
	}
	return []api.Condition{{Name: api.AlertDiskFull, Message: "the IPFS node does not work, and cannot open without room: " + cause + ". It goes on by itself when there is some"}}
}

func crowded(dir string) string {
	return "the disk below " + dir + " takes no more files, for its inodes are used up: remove some files there"
}

// limit is how many bytes of blocks there can be, and what sets the limit.
func (k *disks) limit(ctx context.Context) (uint64, string, error) {
	used, err := k.used(ctx)
	if err != nil {
		return 0, "", err
	}
	if k.nodeMax != nil {
		most := k.nodeMax()
		return most, fmt.Sprintf("the IPFS node, which runs elsewhere, has %s of %s (its Datastore.StorageMax, which Kubo sets to 10 GB by default whatever its disk has; "+
			"to raise it, run 'ipfs config Datastore.StorageMax SIZE' there and restart the node)", humanize.Bytes(used), humanize.Bytes(most)), nil
	}
	dir := k.limitingDir()
	disk, total, err := k.room(dir)
	if err != nil {
		return 0, "", err
	}
	if k.noFiles(dir) {
		return total, crowded(dir), nil
	}
	// The smaller one. What is free is not compared: it leaves out what is being written.
	if k.storageMax > 0 && (used >= k.storageMax || k.storageMax-used <= disk) {
		return k.storageMax, fmt.Sprintf("the repository has %s of %s (ipfs.storage_max)", humanize.IBytes(used), humanize.IBytes(k.storageMax)), nil
	}
	return total, fmt.Sprintf("the disk below %s has %s of %s left, and a part of that is kept in reserve", dir, humanize.IBytes(disk), humanize.IBytes(total)), nil
}

// limitingDir is the directory whose disk limits new blocks: that of the blocks, unless the disk of
// the repository's database is full.
func (k *disks) limitingDir() string {
	blocks, database := node.DataDirs(k.repository)
	free, total, err := k.room(database)
	if err == nil && free <= reserve.NotForBlocks(total)+k.reserve.Missing(database) || k.noFiles(database) {
		return database
	}
	return blocks
}

// tryWrite writes a file and removes it: a file system that turned read-only
// after an error would else be noticed by what it costs.
func tryWrite(dir string) error {
	path := filepath.Join(dir, "write-test")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte("this peer tries whether its folder can be written\n"))
	return errors.Join(err, f.Close(), os.Remove(path))
}
