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
	checkInterval = 10 * time.Second
	// dataDirHeadroom is the space that the pinset, Raft log and tracker may need at once, because they
	// preallocate files.
	dataDirHeadroom = 128 << 20
	// minFreeToOpen is how much the databases of an IPFS repository may write while opening.
	minFreeToOpen = 16 << 20
	// Space for blocks is low below 1/lowShare of the capacity, capped at lowBytes unless
	// ipfs.storage_max is set.
	lowShare = 20
	lowBytes = 4 << 30
)

// Monitor periodically checks the disks of the data directory and the IPFS repository.
type Monitor struct {
	dir        string
	repository string                                // empty for an external node
	storageMax uint64                                // ipfs.storage_max; 0 means no limit
	nodeMax    func() uint64                         // Datastore.StorageMax of an external node, else nil
	free       func(context.Context) (uint64, error) // bytes available for new blocks
	used       func(context.Context) (uint64, error) // size of the IPFS repository
	space      func(path string) (free, total uint64, err error)
	noInodes   func(path string) bool
	write      func(dir string) error
	reserve    *reserve.Reserve // on the disk of dir; may be nil
	alerts     atomic.Pointer[[]api.Condition]
}

func newDisks(o Options, n Node) *Monitor {
	repository := o.Config.Repository(o.Dir)
	if o.Config.IPFSNode != "" {
		repository = ""
	}
	var nodeMax func() uint64
	if external, ok := n.(interface{ StorageMax() uint64 }); ok {
		nodeMax = external.StorageMax
	}
	return &Monitor{dir: o.Dir, repository: repository, nodeMax: nodeMax, storageMax: uint64(o.Config.IPFSStorageMax), free: n.Free, used: n.RepoSize, space: reserve.Room, noInodes: reserve.NoFiles, reserve: o.reserve,
		write: func(dir string) error { return reserve.Again(o.reserve.Give, func() error { return tryWrite(dir) }) }}
}

// ReserveSize returns how many bytes to reserve on the disk of dir. On a tmpfs the reserve would
// consume memory, so there it is 0 unless a non-default size is set.
func (o Options) aside() uint64 {
	if o.Config.DiskReserve == config.New().DiskReserve && reserve.InMemory(o.Dir) {
		return 0
	}
	return uint64(o.Config.DiskReserve)
}

// Preflight returns a warning for each disk that is too full for a new peer in dir to accept blocks.
func Cramped(c config.Config, dir string) []string {
	return preflight(Options{Folder: datadir.Folder{Dir: dir}, Config: c}, reserve.Room)
}

func preflight(o Options, space func(path string) (free, total uint64, err error)) (out []string) {
	places := []string{o.Dir}
	if repository := o.Config.Repository(o.Dir); o.Config.IPFSNode == "" && filepath.Dir(repository) != filepath.Clean(o.Dir) {
		blocks, _ := node.DataDirs(repository)
		places = append(places, blocks)
	}
	for _, place := range places {
		free, total, err := space(place)
		if needs := reserve.Before(total, o.aside()); err == nil && free <= needs {
			out = append(out, fmt.Sprintf("%s has %s free, but a peer needs %s there before it accepts any blocks: "+
				"free some space or choose a larger disk before you start it", place, humanize.IBytes(free), humanize.IBytes(needs)))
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

// Run checks the disks until ctx is done.
func (k *Monitor) Run(ctx context.Context) error {
	for {
		found := k.check(ctx)
		k.alerts.Store(&found)
		if !backoff.Sleep(ctx, checkInterval) {
			return nil
		}
	}
}

// Conditions returns the alerts from the last check.
func (k *Monitor) Conditions() []api.Condition {
	if found := k.alerts.Load(); found != nil {
		return append([]api.Condition{}, *found...)
	}
	return nil
}

func (k *Monitor) check(ctx context.Context) []api.Condition {
	ctx, cancel := context.WithTimeout(ctx, checkInterval)
	defer cancel()
	return append(k.checkDataDir(), k.checkBlockSpace(ctx)...)
}

// checkDataDir checks the disk that holds the Raft log and the pinset.
func (k *Monitor) checkDataDir() []api.Condition {
	if err := k.write(k.dir); err != nil {
		return []api.Condition{{Name: api.AlertFolder, Message: fmt.Sprintf("the data directory is not writable: %v; the peer will stop at its next write. Repair the disk or free some space", err)}}
	}
	if full := k.reserve.Conditions(); len(full) > 0 {
		return full
	}
	free, _, err := k.space(k.dir)
	switch {
	case err != nil:
		return []api.Condition{{Name: api.AlertFolder, Message: "cannot read the free space of the data directory's disk: " + err.Error()}}
	case free < dataDirHeadroom/2:
		return []api.Condition{{Name: api.AlertFolder, Message: fmt.Sprintf("the disk of %s is full: %s free for the Raft log and the pinset, plus %s reserved; "+
			"the peer stops when these are used up. Free some space or use a larger disk", k.dir, humanize.IBytes(free), humanize.IBytes(k.reserve.Held()))}}
	}
	return nil
}

// checkBlockSpace checks the space for blocks, which the disk and ipfs.storage_max limit.
func (k *Monitor) checkBlockSpace(ctx context.Context) []api.Condition {
	free, err := k.free(ctx)
	if err != nil {
		return k.checkClosedNode()
	}
	limit, cause, err := k.limit(ctx)
	if err != nil {
		return nil
	}
	low := limit / lowShare
	if k.storageMax == 0 {
		low = min(low, lowBytes)
	}
	const todo = ". Unpin unneeded content and run 'cluster-ctl ipfs gc', raise the limit, use a larger disk, or add a peer"
	switch {
	case free == 0:
		return []api.Condition{{Name: api.AlertDiskFull, Message: "no space left for blocks: " + cause + "; pins and uploads go to other peers that have space" + todo}}
	case free < low:
		return []api.Condition{{Name: api.AlertDiskLow, Message: fmt.Sprintf("only %s left for blocks: %s%s", humanize.IBytes(free), cause, todo)}}
	}
	return nil
}

// checkClosedNode reports a full disk that keeps the IPFS node from opening. The alert about the
// failed node does not name that cause.
func (k *Monitor) checkClosedNode() []api.Condition {
	if k.repository == "" {
		return nil
	}
	_, dir := node.DataDirs(k.repository)
	disk, total, err := k.space(dir)
	if err != nil {
		return nil
	}
	cause := ""
	switch {
	case k.noInodes(dir):
		cause = noInodesMessage(dir)
	case disk < minFreeToOpen:
		cause = fmt.Sprintf("the disk of %s has %s of %s free", dir, humanize.IBytes(disk), humanize.IBytes(total))
	default:
		return nil
	}
	return []api.Condition{{Name: api.AlertDiskFull, Message: "the IPFS node cannot open because its disk is full: " + cause + ". It opens automatically once there is space"}}
}

func noInodesMessage(dir string) string {
	return "the disk of " + dir + " has no free inodes: remove some files from it"
}

// limit returns the capacity for blocks in bytes, and a description of what limits it.
func (k *Monitor) limit(ctx context.Context) (uint64, string, error) {
	used, err := k.used(ctx)
	if err != nil {
		return 0, "", err
	}
	if k.nodeMax != nil {
		limit := k.nodeMax()
		return limit, fmt.Sprintf("the external IPFS node uses %s of %s (its Datastore.StorageMax, which Kubo sets to 10 GB by default; "+
			"to raise it, run 'ipfs config Datastore.StorageMax SIZE' there and restart the node)", humanize.Bytes(used), humanize.Bytes(limit)), nil
	}
	dir := k.limitingDir()
	disk, total, err := k.space(dir)
	if err != nil {
		return 0, "", err
	}
	if k.noInodes(dir) {
		return total, noInodesMessage(dir), nil
	}
	// Report the tighter limit. The node's free space is not used here, because it excludes writes in progress.
	if k.storageMax > 0 && (used >= k.storageMax || k.storageMax-used <= disk) {
		return k.storageMax, fmt.Sprintf("the repository uses %s of %s (ipfs.storage_max)", humanize.IBytes(used), humanize.IBytes(k.storageMax)), nil
	}
	return total, fmt.Sprintf("the disk of %s has %s of %s free, part of which is reserved", dir, humanize.IBytes(disk), humanize.IBytes(total)), nil
}

// limitingDir returns the blocks directory, or the database directory if that disk is full.
func (k *Monitor) limitingDir() string {
	blocks, database := node.DataDirs(k.repository)
	free, total, err := k.space(database)
	if err == nil && free <= reserve.NotForBlocks(total)+k.reserve.Missing(database) || k.noInodes(database) {
		return database
	}
	return blocks
}

// tryWrite writes and removes a file, to detect a file system that has become read-only before a
// real write fails.
func tryWrite(dir string) error {
	path := filepath.Join(dir, "write-test")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte("this peer tries whether its folder can be written\n"))
	return errors.Join(err, f.Close(), os.Remove(path))
}
