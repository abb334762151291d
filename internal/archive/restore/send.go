package restore

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
)

const (
	maxRequests = 4
	// stallTime is how long a request may make no progress. It exceeds the time after which the receiving
	// peer gives up on another.
	stallTime = 3 * time.Minute
	// maxUnverified is the size in bytes of the largest request that is cheap enough to repeat for a corrupt block.
	maxUnverified = 256 << 20
)

// restoreGroup sends a group, and notes which of its pins to wait for. An error ends the restore.
func (r *run) restoreGroup(ctx context.Context, g *group) (result api.RestoreResult, err error) {
	switch {
	case g.complete:
		result, err = r.sendRecords(ctx, g.lines())
	case r.DryRun:
		r.update(func() { r.summary.Bytes += g.bytes })
	default:
		result, err = r.sendContent(ctx, g)
	}
	if err != nil {
		return result, err
	}
	failed := map[api.Cid]int{}
	for _, failure := range result.Failed {
		failed[failure.Cid]++
	}
	r.update(func() {
		r.done += g.bytes
		for _, it := range g.items {
			if stored := it.lines.Pins() - failed[it.cid]; stored > 0 {
				r.count(g, it, uint64(stored), &result)
			}
		}
	})
	return result, nil
}

// count notes the outcome of an item, of which stored pins and claims are in the pinset. r.mu must be held.
func (r *run) count(g *group, it *item, stored uint64, result *api.RestoreResult) {
	if it.problem == nil && !g.complete && it.extent.Missing.Defined() {
		it.problem = api.Errorf(api.CodeNotFound, "the snapshot lacks its block %s; its holders search the network for the rest, "+
			"and another snapshot may have it; 'cluster-ctl backup verify' names any lost files", it.extent.Missing)
	}
	if it.problem == nil && !g.complete && it.extent.Largest > wire.MaxBlockBytes {
		it.problem = api.Errorf(api.CodeTooLarge, "it has a block of %d bytes, and peers exchange at most %d; "+
			"import the archive's CAR files into Kubo with 'ipfs dag import --allow-big-block --pin-roots=false' to read it", it.extent.Largest, wire.MaxBlockBytes)
	}
	switch {
	case it.problem != nil:
		result.Failed = append(result.Failed, api.RestoreFailure{Cid: it.cid, Reason: it.problem.Code, Message: it.problem.Error()})
		return
	case g.complete:
		r.summary.Complete += stored
	case r.DryRun:
		r.summary.Pinned += stored
	default:
		it.awaited = stored
	}
	if it.isTree {
		r.summary.Trees++
	}
}

// sendContent sends the pins of a group with their blocks. It sets the problem of the items that the cluster
// refuses, or whose blocks cannot be read.
func (r *run) sendContent(ctx context.Context, g *group) (api.RestoreResult, error) {
	var last attempt
	result, err := r.change(ctx, func() (api.RestoreResult, error) {
		// The peer verifies every block. Only if it refuses a request is it worth finding the corrupt ones here.
		for {
			last = attempt{run: r, group: g, verify: last.group != nil || g.bytes > maxUnverified}
			if result, err := last.send(ctx); g.header.Intact && last.damage != nil {
				g.header.Intact = false
			} else if last.verify || api.CodeOf(err) != api.CodeInvalid {
				return result, err
			}
		}
	})
	switch code := api.CodeOf(err); {
	case err == nil:
		r.update(func() { r.summary.Bytes += last.bytes })
		return result, r.findDamaged(ctx, g.items, last.damage)
	case ctx.Err() == nil && slices.Contains([]api.Code{api.CodeNotEnoughPeers, api.CodeNoSpace, api.CodeUnsupported, api.CodeInvalid}, code):
		for _, it := range g.items {
			it.problem = api.Errorf(code, "it was not restored: %w", err)
		}
		return api.RestoreResult{}, nil
	}
	return result, err
}

// findDamaged sets the problem of those items that have a corrupt or unreadable block. damage is one of them, or nil.
func (r *run) findDamaged(ctx context.Context, items []*item, damage error) error {
	if damage == nil {
		return nil
	}
	if len(items) == 1 {
		items[0].problem = api.Errorf(api.CodeInvalid, "its holders search the network for what the archive cannot supply: %w", damage)
		return nil
	}
	for half := range slices.Chunk(items, (len(items)+1)/2) {
		damage = nil
		for _, err := range r.snapshot.Blocks(ctx, rootsOf(half), true) {
			if damage = err; err != nil {
				break
			}
		}
		if damage != nil && !isDamage(damage) {
			return damage
		}
		if err := r.findDamaged(ctx, half, damage); err != nil {
			return err
		}
	}
	return nil
}

func isDamage(err error) bool { return errors.As(err, new(*archive.BlockError)) }

// attempt is one request with the content of a group.
type attempt struct {
	*run
	group  *group
	verify bool   // corrupt blocks are left out
	bytes  uint64 // of the blocks sent
	damage error  // the first block that could not be read
}

func (a *attempt) send(ctx context.Context) (api.RestoreResult, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := api.Errorf(api.CodeUnavailable, "a request made no progress for %s; check the peers and the target", stallTime)
	stall := time.AfterFunc(stallTime, func() { cancel(stalled) })
	defer stall.Stop()
	body, to := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		to.CloseWithError(a.write(ctx, to, stall))
	}()
	result, err := a.cluster.RestoreContent(ctx, body)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}
	cancel(nil)
	_ = body.Close()
	<-written
	a.update(func() { a.done -= a.bytes }) // the group counts when it is finished
	return result, err
}

func (a *attempt) write(ctx context.Context, to io.Writer, stall *time.Timer) error {
	w, err := wire.NewWriter(to, a.group.header, a.group.lines().Text())
	if err != nil {
		return err
	}
	for block, err := range a.snapshot.Blocks(ctx, rootsOf(a.group.items), a.verify) {
		stall.Reset(stallTime)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case isDamage(err):
			if a.damage = cmp.Or(a.damage, err); a.group.header.Intact { // INV-FORM
				return err
			}
			continue
		case err != nil: // the target has made its own retries
			a.stop(err)
			return err
		case len(block.RawData()) > wire.MaxBlockBytes: // count reports its pins
			continue
		}
		if err := w.Block(block.Cid(), block.RawData()); err != nil {
			return err
		}
		size := uint64(len(block.RawData()))
		a.bytes += size
		a.update(func() { a.done += size })
	}
	return w.End()
}
