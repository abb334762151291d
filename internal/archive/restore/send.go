package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
		r.update(func() {
			r.summary.Bytes += g.bytes
			if space := r.summary.Space; space != nil {
				for _, it := range g.items {
					space.add(it)
				}
			}
		})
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
		if r.done += g.bytes; result.Warning != "" {
			fmt.Fprintln(r.Log, "warning:", result.Warning)
		}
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
	t := transfer{run: r, group: g}
	result, err := t.complete(ctx)
	switch code := api.CodeOf(err); {
	case err == nil:
		r.update(func() { r.summary.Bytes += t.last.bytes })
		return result, r.findDamaged(ctx, g.items, t.last.damage)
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

// transfer is the series of requests with the content of a group.
type transfer struct {
	*run
	group    *group
	last     attempt
	referred uint64 // the most bytes that a request has found in the cluster
	refusals int    // of requests that resumed
	anywhere bool   // the peers that have some of the blocks lack the space for the rest
}

// complete retries for as long as the cluster gains blocks, since a large pin may outlast several failures.
func (t *transfer) complete(ctx context.Context) (api.RestoreResult, error) {
	for {
		before := t.referred
		result, err := t.change(ctx, func() (api.RestoreResult, error) { return t.try(ctx) })
		if err == nil || !isTransient(api.CodeOf(err)) || t.referred == before {
			return result, err
		}
	}
}

// try sends the group, and repeats that at once if a different request may succeed.
func (t *transfer) try(ctx context.Context) (api.RestoreResult, error) {
	for {
		if err := t.prepare(ctx); err != nil {
			return api.RestoreResult{}, err
		}
		result, err := t.last.send(ctx)
		t.referred = max(t.referred, t.last.referred)
		switch code := api.CodeOf(err); {
		case t.group.header.Intact && t.last.damage != nil:
			t.group.header.Intact = false
		case t.last.resumes && (code == api.CodeNotFound || code == api.CodeInvalid):
			t.refusals++
		case code == api.CodeNoSpace && len(t.last.header.Stored) > 0:
			t.anywhere = true
		case t.last.verify || code != api.CodeInvalid:
			return result, err
		}
	}
}

// prepare replaces t.last by the next attempt.
func (t *transfer) prepare(ctx context.Context) (err error) {
	g, repeated := t.group, t.last.group != nil
	// The peer verifies every block. Only if it refuses a request is it worth finding the corrupt ones here.
	t.last = attempt{run: t.run, group: g, header: g.header, verify: repeated || g.bytes > maxUnverified}
	if t.refusals < maxRefusals && (repeated || !g.header.Verify) { // copies that are in doubt are verified first
		err = t.last.probe(ctx)
	}
	if t.anywhere {
		t.last.header.Stored = nil
	}
	return err
}

// attempt is one request with the content of a group.
type attempt struct {
	*run
	group   *group
	header  wire.Header
	verify  bool // corrupt blocks are left out
	resumes bool // it refers to the blocks that the cluster has

	out      wire.Writer
	stall    *time.Timer
	bytes    uint64 // of the blocks sent
	referred uint64 // the bytes of the others
	damage   error  // the first block that could not be read
}

func (a *attempt) send(ctx context.Context) (api.RestoreResult, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := api.Errorf(api.CodeUnavailable, "a request made no progress for %s; check the peers and the target", stallTime)
	a.stall = time.AfterFunc(stallTime, func() { cancel(stalled) })
	defer a.stall.Stop()
	body, to := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		to.CloseWithError(a.write(ctx, to))
	}()
	result, err := a.cluster.RestoreContent(ctx, body)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}
	cancel(nil)
	_ = body.Close()
	<-written
	a.update(func() { a.done -= a.bytes + a.referred }) // the group counts when it is finished
	return result, err
}

func (a *attempt) write(ctx context.Context, to io.Writer) (err error) {
	if a.out, err = wire.NewWriter(to, a.header, a.group.lines().Text()); err != nil {
		return err
	}
	if a.resumes {
		err = a.writeMissing(ctx)
	} else {
		err = a.writeBlocks(ctx, rootsOf(a.group.items))
	}
	if err != nil {
		return err
	}
	return a.out.End()
}

func (a *attempt) writeBlocks(ctx context.Context, roots []archive.Root) error {
	for block, err := range a.snapshot.Blocks(ctx, roots, a.verify) {
		a.stall.Reset(stallTime)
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
		if err := a.out.Block(block.Cid(), block.RawData()); err != nil {
			return err
		}
		size := uint64(len(block.RawData()))
		a.bytes += size
		a.update(func() { a.done += size })
	}
	return nil
}
