package handover

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// followInterval is how often imported pins that are not complete yet are checked.
	followInterval = time.Second
	// feedBatch is the number of pinset changes read at a time.
	feedBatch = 4096
)

// FollowImports hands over the node's pins as they enter the pinset, through any peer or command,
// until ctx is cancelled. Otherwise the node's own pin would keep the blocks after the cluster
// moved or removed the pin, and the next import from this node would bring it back.
//
// A node pin counts as imported while the pinset has a pin that keeps at least as much and has
// neither an expiry nor a size limit. It is dropped once the cluster's copies are complete, or when
// the cluster's pin is removed.
func (h *Brought) FollowImports(ctx context.Context, logger *slog.Logger) error {
	deps := h.deps
	deps.KeepsWanted = false // this handover is automatic, so be stricter: wait until the node has a cluster-owned pin
	f := follower{Brought: New(deps), imported: map[cid.Cid]bool{}}
	tick := time.NewTicker(followInterval)
	defer tick.Stop()
	for due := true; ctx.Err() == nil; {
		changed := h.deps.State.Changed()
		err := f.catchUp(ctx)
		if err == nil && due {
			due, err = f.dropComplete(ctx)
		}
		worker.Report(ctx, err)
		switch {
		case err != nil:
			logger.Debug("cannot hand over the IPFS node's pins; will retry", "err", err)
			changed = nil
		case len(f.pins) == 0:
			<-ctx.Done()
		case due:
			continue
		}
		select {
		case <-changed:
		case <-tick.C:
			due = true
		case <-ctx.Done():
		}
	}
	return nil
}

// follower is the state of FollowImports.
type follower struct {
	*Brought
	pins     map[cid.Cid]api.PinMode // the node's pins; nil until read
	imported map[cid.Cid]bool        // the node's pins that are also in the pinset
	queue    []cid.Cid               // imported pins that this round has yet to check
	index    uint64                  // log index up to which imported is current
	current  bool                    // false if a full comparison is needed
}

// catchUp compares the node's pins with what has changed in the pinset.
func (f *follower) catchUp(ctx context.Context) error {
	if !f.current {
		return f.compareAll(ctx)
	}
	for {
		changes, err := f.deps.State.SomeChanges(f.index, feedBatch)
		if err != nil {
			f.current = false
			return err
		}
		if len(changes) == 0 {
			return nil
		}
		cids := make([]cid.Cid, len(changes))
		for i, change := range changes {
			cids[i] = change.Cid.Cid
		}
		if err := f.compare(ctx, cids); err != nil {
			return err
		}
		f.index = changes[len(changes)-1].Index
	}
}

func (f *follower) compareAll(ctx context.Context) error {
	if f.pins == nil {
		pins := map[cid.Cid]api.PinMode{}
		for pin, err := range f.deps.Node.UserPins(ctx) {
			if err != nil {
				return err
			}
			if mode, twice := pins[pin.Cid.Cid]; !twice || pin.Mode.Covers(mode) {
				pins[pin.Cid.Cid] = pin.Mode
			}
		}
		f.pins = pins
	}
	if err := f.deps.Agreement.Barrier(ctx); err != nil { // a starting peer replays old log entries, whose pins may since have been removed
		return err
	}
	f.index = f.deps.State.Applied()
	err := f.compare(ctx, slices.Collect(maps.Keys(f.pins)))
	f.current = err == nil
	return err
}

// compare updates imported for cids, and drops node pins whose cluster pin was removed.
func (f *follower) compare(ctx context.Context, cids []cid.Cid) error {
	var unpinned []cid.Cid
	for _, c := range cids {
		mode, onNode := f.pins[c]
		if !onNode {
			continue
		}
		switch pin, exists, err := f.deps.State.Get(c); {
		case err != nil:
			return err
		case !exists && f.imported[c]:
			unpinned = append(unpinned, c)
		case exists && trash.Is(pin.Namespace): // the node's pin goes when the entry does
		case exists && pin.Mode.Covers(mode) && pin.ExpireAt.IsZero() && pin.MaxSize == 0:
			f.imported[c] = true
		default:
			delete(f.imported, c)
		}
	}
	return f.drop(ctx, unpinned)
}

// dropComplete checks a batch of imported pins and removes the node's own pin of those that the
// cluster now keeps. It reports whether to continue at once.
func (f *follower) dropComplete(ctx context.Context) (more bool, err error) {
	if len(f.queue) == 0 {
		f.queue = slices.Collect(maps.Keys(f.imported))
	}
	var next []api.NodePin
	for ; len(f.queue) > 0 && len(next) < batchSize; f.queue = f.queue[1:] {
		if c := f.queue[0]; f.imported[c] {
			next = append(next, api.NodePin{Cid: api.NewCid(c), Mode: f.pins[c]})
		}
	}
	complete, err := f.keptOf(ctx, next)
	if err != nil {
		return false, err
	}
	return len(complete) > 0, f.drop(ctx, complete)
}

func (f *follower) drop(ctx context.Context, cids []cid.Cid) error {
	for part := range slices.Chunk(cids, batchSize) {
		if _, err := f.deps.Node.DropUserPins(ctx, part); err != nil {
			return err
		}
		for _, c := range part {
			delete(f.pins, c)
			delete(f.imported, c)
		}
	}
	return nil
}
