package dirsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// comparedVersions is how many of the newest versions are searched for blocks.
	comparedVersions = 3
	// reportWait is how long one comparison waits for holders, which report a pin only after its upload has returned.
	reportWait = 5 * time.Second
	// verifyRetries is how often a step is repeated before it goes on without holders that do not answer.
	verifyRetries = 2
)

// compare marks the blocks that the caller's complete pins have, and returns the pin whose holders the new version should get.
func (r *run) compare(ctx context.Context, pins []api.SyncVersion) (base api.Cid, err error) {
	for i := range r.tree.blocks {
		r.tree.blocks[i].present = false
	}
	candidates, err := r.candidates(ctx, pins)
	if err != nil {
		return base, err
	}
	var visited dag.Set
	deadline := time.Now().Add(reportWait)
	for _, pin := range candidates {
		if r.tree.find(r.tree.root).present {
			break
		}
		complete, err := r.hasCopy(ctx, pin.Cid, deadline)
		if err != nil {
			return base, err
		}
		if !complete {
			r.warn(fmt.Sprintf("%s has no complete copy on a reachable peer, so its blocks are not reused", pin.Cid))
			continue
		}
		if base = cmp.Or(base, pin.Cid); r.distrusted[pin.Cid] {
			continue
		}
		r.compared = append(r.compared, pin.Cid)
		before := r.tree.countPresent()
		switch err := r.descend(ctx, pin, &visited); {
		case api.CodeOf(err) == api.CodeGone, errors.Is(err, api.ErrNotFound) && r.failures > 1: // at first, an older peer is as likely
			r.warn(fmt.Sprintf("cannot reuse all blocks of %s: %v", pin.Cid, err))
		case err != nil:
			return base, err
		}
		if r.tree.countPresent() > before {
			if err := r.verify(ctx, pin.Cid); err != nil {
				return base, err
			}
		}
		if r.distrusted[pin.Cid] {
			return r.compare(ctx, pins)
		}
	}
	return base, nil
}

// verify distrusts a pin of which no holder has an intact copy, if Options.Verify asks for that.
func (r *run) verify(ctx context.Context, c api.Cid) error {
	if !r.Verify || r.DryRun || r.verified[c] {
		return nil
	}
	pin := r.pin()
	pin.Verify = true
	check, err := r.cluster.SyncCheck(ctx, pin, c, 0)
	switch code := api.CodeOf(err); {
	case ctx.Err() != nil:
	case code == api.CodeUnsupported:
		r.warn("the peer runs an earlier release, so the reused blocks were not verified")
		return nil
	case errors.Is(err, context.DeadlineExceeded), code == api.CodeUnknownOutcome: // a proxy's 504
		r.warn(fmt.Sprintf("the reused blocks of %s were not verified in time; raise --timeout, or the read timeout of the proxy", c))
		err = nil
	case code == api.CodeUnavailable && r.failures >= verifyRetries:
		r.warn(fmt.Sprintf("the reused blocks of %s were not verified: %v", c, err))
		err = nil
	}
	if r.verified[c] = err == nil; check.Damaged {
		r.distrusted[c] = true
		r.warn(fmt.Sprintf("%s has no intact copy, so its blocks are sent again", c))
	}
	return err
}

// hasCopy reports whether a pin has a complete copy. While a holder has it queued or is fetching it, it waits until the deadline.
func (r *run) hasCopy(ctx context.Context, pin api.Cid, deadline time.Time) (bool, error) {
	for pause := backoff.New(20*time.Millisecond, 500*time.Millisecond); ; {
		info, err := r.cluster.Status(ctx, pin, false)
		if reports := copies.In(info); err != nil || reports.HasCopy() || reports.Waiting+reports.Fetching == 0 || time.Now().After(deadline) {
			return reports.HasCopy(), err
		}
		if !pause.Wait(ctx) {
			return false, ctx.Err()
		}
	}
}

// candidates returns the pins to compare with, the most useful first.
func (r *run) candidates(ctx context.Context, pins []api.SyncVersion) (out []api.SyncVersion, _ error) {
	same, err := r.cluster.Allocation(ctx, api.NewCid(r.tree.root))
	if err != nil && !errors.Is(err, api.ErrNotFound) {
		return nil, err
	}
	if err == nil && same.Mode == api.ModeRecursive {
		out = append(out, api.SyncVersion{Cid: same.Cid})
	}
	if len(pins) == 0 || pins[0].Part { // the content may have been uploaded with 'add' so far
		var newest api.Pin
		for pin, err := range r.cluster.Allocations(ctx, api.PinFilter{Name: r.Params.Name}) {
			if err != nil {
				return nil, err
			}
			if pin.Mode == api.ModeRecursive && pin.Timestamp.After(newest.Timestamp) {
				newest = pin
			}
		}
		if newest.Cid.Defined() {
			out = append(out, api.SyncVersion{Cid: newest.Cid})
		}
	}
	for i, pin := range pins {
		if pin.Part || i < comparedVersions {
			out = append(out, pin)
		}
	}
	return out, nil
}

// descend walks a pin from its root, and stops at each block that the tree has too.
func (r *run) descend(ctx context.Context, pin api.SyncVersion, visited *dag.Set) error {
	if shared, err := r.tree.markPresent(pin.Cid.Cid); shared || err != nil {
		return err
	}
	for pending := []string{"/"}; len(pending) > 0; {
		var batch []string
		pending, batch = takeBatch(pending)
		for parent, err := range r.cluster.SyncLinks(ctx, pin.Cid, batch) {
			if err != nil {
				return err
			}
			for i, link := range parent.Links {
				shared, err := r.tree.markPresent(link.Cid.Cid)
				if err != nil {
					return err
				}
				if !shared && !pin.Part && !r.tree.looksLikeLeaf(link) && visited.Visit(link.Cid.Cid) {
					pending = append(pending, path.Join(parent.Position, strconv.Itoa(i)))
				}
			}
		}
	}
	return nil
}

// takeBatch splits off the last positions, as many as fit in a request. Going deep first keeps the rest short.
func takeBatch(positions []string) (rest, batch []string) {
	first := len(positions) - 1
	for size := len(positions[first]); first > 0; first-- {
		if size += 1 + len(positions[first-1]); size > ops.MaxSyncPositionBytes {
			break
		}
	}
	return positions[:first], slices.Clone(positions[first:])
}

// looksLikeLeaf spares the peer from reading the old content of a small file that has changed. A wrong guess
// can cost the upload of link.Size bytes.
func (t *tree) looksLikeLeaf(link api.BlockLink) bool {
	return link.Leaf || link.Size <= 2*t.largestLeaf && t.hasName(nameKind{link.Name, true}) && !t.hasName(nameKind{link.Name, false})
}
