package node

import (
	"context"
	"errors"

	"github.com/dustin/go-humanize"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// errMayNotFit ends the first traversal of a pin whose root declares more bytes than the repository can hold.
var errMayNotFit = errors.New("the pin may not fit")

// capacityCheck stops the fetch of a pin that would not fit even if the repository held nothing else. A declared size
// counts a repeated block each time, so it only starts a traversal without the leaves, which counts each once.
type capacityCheck struct {
	passed   bool
	declared uint64    // by the root; set if it exceeds the capacity
	usage    repoUsage // set with declared
	leaves   *dag.Estimate
}

// estimating reports whether the current traversal is the one without leaves.
func (c *capacityCheck) estimating() bool { return c.declared > 0 && !c.passed }

// skipLeaves turns the fetch into the traversal without leaves.
func (f *fetch) skipLeaves(ctx context.Context) {
	f.mode = api.ModeDirect // so that it shares no download with a holder that fetches the leaves
	f.capacity.leaves = f.walk.EstimateLeaves(func(c cid.Cid) (int, bool) {
		size, err := f.open.store.GetSize(ctx, blockrepo.Key(c))
		return size, err == nil
	})
}

// checkCapacity precedes each request for blocks, so a pin whose blocks are all local never gets here.
func (f *fetch) checkCapacity(ctx context.Context) error {
	c := f.capacity
	if c.estimating() {
		return f.checkEstimate()
	}
	if c.passed {
		return nil
	}
	root, err := f.open.read(ctx, f.root)
	if err != nil {
		return nil // it has not arrived yet
	}
	declared := dag.DeclaredSize(f.root, root.RawData())
	if usage, exceeded := f.exceedsCapacity(ctx, declared); exceeded {
		c.declared, c.usage = declared, usage
		return errMayNotFit
	}
	c.passed = true
	return nil
}

// exceedsCapacity is false if the capacity is unknown or reduced by an absent disk, if a size limit ends the fetch
// sooner, and for the repair of a pin that was complete.
func (f *fetch) exceedsCapacity(ctx context.Context, size uint64) (usage repoUsage, _ bool) {
	var err error
	if usage.free, err = f.open.space.Free(ctx); err != nil || size <= usage.free || len(f.open.store.Disks().Absent()) > 0 {
		return usage, false
	}
	usage.used, err = f.open.store.DiskUsage(ctx)
	if err != nil || size <= usage.capacity() || f.sizeLimit > 0 && f.sizeLimit <= usage.capacity() {
		return usage, false
	}
	pinned, err := f.open.hasRecord(ctx, f.root, api.ModeRecursive)
	return usage, err == nil && !pinned
}

// checkEstimate returns no_space once the blocks seen exceed the capacity, unless those that are missing fit: the
// database compresses small blocks.
func (f *fetch) checkEstimate() error {
	c := f.capacity
	_, visited := f.walk.Progress()
	total, missing := c.leaves.Bytes()
	if visited+total <= c.usage.capacity() || missing <= c.usage.free {
		return nil
	}
	return api.Errorf(api.CodeNoSpace, "the pin's root declares %s, and this peer can store at most %s; "+
		"pin it with --shard to spread it over several peers", humanize.IBytes(c.declared), humanize.IBytes(c.usage.capacity())).Exceeding(api.LimitOfPeer)
}
