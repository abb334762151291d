package membership

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// maxPinsInError limits the CIDs listed in an error.
	maxPinsInError = 5
	// copyCheckBatch is the number of pins per status request.
	copyCheckBatch = 1024
	// copyCheckTimeout bounds the check that removing a peer loses no pin's last copy.
	copyCheckTimeout = 20 * time.Second
	// copyCheckPoll is the polling interval while the check waits for other peers.
	copyCheckPoll = 100 * time.Millisecond
	// trackerSyncTimeout bounds the wait for the other peers' trackers to catch up. Peers report every
	// 2 s and are marked down after 8 s.
	trackerSyncTimeout = 10 * time.Second
)

// Statuses fetches pin statuses from the peers.
type Statuses interface {
	StatusOf(ctx context.Context, pins []api.Pin, q api.StatusQuery) []api.GlobalPinInfo
	// StatusesAt streams one peer's statuses.
	StatusesAt(ctx context.Context, member peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error]
	// LastCopies yields the pins of unreachable peers for which no other live peer has a complete copy.
	LastCopies(ctx context.Context, of []peer.ID) iter.Seq2[api.Pin, error]
}

// checkLastCopies rejects the removal of a peer that has a more complete copy of some pin than any
// other holder. A holder that is still fetching has no copy yet. An unreachable peer is assumed to
// have all its pins (INV-LAST).
func (c *Seats) checkLastCopies(ctx context.Context, id peer.ID) error {
	if view, ok := c.deps.Peers.View(id); id != c.cfg.Self && (!ok || view.State != api.PeerUp) {
		return c.checkLastCopiesOffline(ctx, id)
	}
	ctx, cancel := context.WithTimeout(ctx, copyCheckTimeout)
	defer cancel()
	var atRisk []string
	counted := owner.Set{}
	died := false // the peer died during the check
	var noSpare error
	check := func(pins []api.Pin) bool {
		ask := statusquery.Over(c.deps.Statuses)
		rebuildable, _ := layout.Rebuildable(ctx, c.deps.State, ask, pins, id) // fewer, if it fails
		infos := ask.Holdings(ctx, pins...)
		if ctx.Err() != nil {
			return false // the check timed out, so the statuses mean nothing
		}
		for i, info := range infos {
			own := copies.In(info).Holder(id)
			if own.State() == copies.Unreachable {
				died = true
				return false
			}
			searching := own.State() == copies.Fetching && own.Blocks == 0 && !c.deps.Peers.MayHave(id, pins[i])
			if !searching && !rebuildable[pins[i].Cid] && hasBestCopy(info, id, c.deps.State.Version()) && counted.Add(pins[i]) {
				atRisk = append(atRisk, owner.Of(c.deps.State, pins[i]).Cid.String())
			}
		}
		noSpare = c.checkSparePeer(id, pins)
		return len(atRisk) == 0 && noSpare == nil // stop at the first batch that has a pin at risk
	}
	err := inBatches(c.deps.State.Select(ctx, api.PinFilter{Peer: id}), check)
	if err == nil && len(atRisk) == 0 && !died && noSpare == nil {
		err = inBatches(c.movedAway(ctx, id), check)
	}
	switch {
	case died, api.CodeOf(err) == api.CodeUnavailable && ctx.Err() == nil:
		return c.checkLastCopiesOffline(ctx, id)
	case len(atRisk) > 0:
	case noSpare != nil:
		return noSpare
	case errors.Is(context.Cause(ctx), context.DeadlineExceeded):
		return api.Errorf(api.CodeConflict, "%s has too many pins to verify within %s that each has a copy on another peer. "+
			"Drain it first with 'cluster-ctl peers drain --wait %s', or risk losing pins with 'cluster-ctl peers rm --force'",
			id, copyCheckTimeout, id)
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return err
	default:
		return c.checkUnbuiltStripes(id)
	}
	cids := strings.Join(atRisk[:min(len(atRisk), maxPinsInError)], ", ")
	if len(atRisk) > maxPinsInError {
		cids += fmt.Sprintf(" and at least %d more", len(atRisk)-maxPinsInError)
	}
	return api.Errorf(api.CodeConflict, "no other live peer has a complete copy of these pins of %s: %s. "+
		"Drain it first with 'cluster-ctl peers drain --wait %s', or lose them with 'cluster-ctl peers rm --force'", id, cids, id)
}

// othersThan returns the other peers that can take a shard, and those that can keep the shards that they have.
func (c *Seats) othersThan(id peer.ID) (usable, live []peer.ID) {
	for _, other := range c.deps.Peers.Members() {
		if view, _ := c.deps.Peers.View(other); other != id && !view.State.Lost() && !c.deps.Peers.Draining(other) {
			if live = append(live, other); view.Report.FreeBytes > 0 {
				usable = append(usable, other)
			}
		}
	}
	return usable, live
}

// checkUnbuiltStripes rejects the removal of a live peer if the stripes of a pin could then not be built.
func (c *Seats) checkUnbuiltStripes(id peer.ID) error {
	usable, _ := c.othersThan(id)
	problem, err := siblings.NoSpareForUnbuilt(c.deps.State.ShardedPins(), len(usable), c.deps.Peers.Now())
	if problem == "" {
		return err
	}
	return api.Errorf(api.CodeConflict, "cannot remove %s: %s. 'cluster-ctl peers rm --force' leaves its stripes unfinished", c.deps.Peers.Called(id), problem)
}

// checkSparePeer rejects the removal of a live peer if the stripe of one of its pins would stay degraded.
func (c *Seats) checkSparePeer(id peer.ID, pins []api.Pin) error {
	usable, live := c.othersThan(id)
	for _, pin := range pins {
		if pin.AllocatedTo(id) && !siblings.Fit(c.deps.State, pin, usable, live) {
			return api.Errorf(api.CodeConflict, "cannot remove %s: %s. 'cluster-ctl peers rm --force' leaves the pin degraded",
				c.deps.Peers.Called(id), siblings.NoSpare(pin, owner.Of(c.deps.State, pin).Cid))
		}
	}
	return nil
}

// checkLastCopiesOffline rejects the removal of an unreachable peer that may have the last copy of some
// pins.
func (c *Seats) checkLastCopiesOffline(ctx context.Context, id peer.ID) error {
	ctx, cancel := context.WithTimeout(ctx, copyCheckTimeout)
	defer cancel()
	for other, ok := c.flappingPeer(id); ok; other, ok = c.flappingPeer(id) {
		if !backoff.Sleep(ctx, copyCheckPoll) {
			return api.Errorf(api.CodeConflict,
				"%s does not answer, and the IPFS node of %s has just stopped responding, so the remaining copies cannot be checked. "+
					"Try again in a moment, or risk losing pins with 'cluster-ctl peers rm --force'",
				c.deps.Peers.Called(id), c.deps.Peers.Called(other))
		}
	}
	for _, err := range c.deps.State.Select(ctx, api.PinFilter{Peer: id}) {
		if err == nil { // the peer has at least one pin, so the other peers' statuses must be current
			err = c.awaitTrackers(ctx, id, c.deps.State.Applied())
		}
		if err != nil {
			return err
		}
		break
	}
	var cids []string
	pins, suffix, counted := 0, "", owner.Set{}
	for pin, err := range c.deps.Statuses.LastCopies(ctx, []peer.ID{id}) {
		switch {
		case err == nil:
		case !errors.Is(context.Cause(ctx), context.DeadlineExceeded):
			return err
		case pins == 0:
			return api.Errorf(api.CodeConflict, "%s has too many pins to verify within %s that each has a copy on another peer. "+
				"Try again later, or risk losing pins with 'cluster-ctl peers rm --force'", c.deps.Peers.Called(id), copyCheckTimeout)
		}
		if err != nil {
			suffix = " or more"
			break
		}
		if !counted.Add(pin) {
			continue
		}
		if pins++; len(cids) < maxPinsInError {
			cids = append(cids, owner.Of(c.deps.State, pin).Cid.String())
		}
	}
	if pins == 0 {
		return nil
	}
	if pins > len(cids) {
		cids = append(cids, "…")
	}
	return api.Errorf(api.CodeConflict, "%s does not answer, and no live peer has a complete copy of %d%s of its pins: %s. "+
		"Restart it, on another machine if necessary, and keep it running until other peers have them, "+
		"or lose them with 'cluster-ctl peers rm --force'",
		c.deps.Peers.Called(id), pins, suffix, strings.Join(cids, ", "))
}

// flappingPeer returns a peer other than id whose IPFS node has just stopped answering. Within
// seconds it either recovers or counts as lost.
func (c *Seats) flappingPeer(id peer.ID) (other peer.ID, ok bool) {
	for _, member := range c.deps.Peers.Members() {
		if view, known := c.deps.Peers.View(member); member != id && known && view.Report.NodeAway && !view.State.Lost() {
			return member, true
		}
	}
	return "", false
}

// awaitTrackers waits until the trackers of all live peers except id have processed the log up to
// index. Before that their statuses can mislead: a pin changed from direct to recursive looks
// complete, and a new pin is not listed as missing.
//
// A timeout is a conflict, not unavailable, which would leave the caller unsure whether the peer
// was removed.
func (c *Seats) awaitTrackers(ctx context.Context, id peer.ID, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, trackerSyncTimeout)
	defer cancel()
	for {
		other, ok := c.laggingPeer(id, index)
		if !ok {
			return nil
		}
		if !backoff.Sleep(ctx, copyCheckPoll) {
			return api.Errorf(api.CodeConflict,
				"%s does not answer, and %s has not processed the latest pinset changes, so the remaining copies cannot be checked. "+
					"Try again in a moment, or risk losing pins with 'cluster-ctl peers rm --force'",
				c.deps.Peers.Called(id), c.deps.Peers.Called(other))
		}
	}
}

// laggingPeer returns a live peer other than id whose tracker has not reached index.
func (c *Seats) laggingPeer(id peer.ID, index uint64) (other peer.ID, ok bool) {
	for _, member := range c.deps.Peers.Members() {
		view, _ := c.deps.Peers.View(member)
		processed := view.Report.Applied
		if view.Report.Looked != nil {
			processed = min(processed, *view.Report.Looked)
		}
		if member != id && !view.State.Lost() && processed < index {
			return member, true
		}
	}
	return "", false
}

// inBatches calls check with batches of pins until it returns false.
func inBatches(pins iter.Seq2[api.Pin, error], check func([]api.Pin) bool) error {
	var batch []api.Pin
	for pin, err := range pins {
		if err != nil {
			return err
		}
		if batch = append(batch, pin); len(batch) == copyCheckBatch {
			if !check(batch) {
				return nil
			}
			batch = nil
		}
	}
	check(batch)
	return nil
}

// movedAway yields the pins that were moved off a peer and that it keeps until the new holders have them.
func (c *Seats) movedAway(ctx context.Context, id peer.ID) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		leaving := api.StatusQuery{Filter: api.StatusUnpinQueued | api.StatusUnpinning | api.StatusUnpinError}
		for info, err := range c.deps.Statuses.StatusesAt(ctx, id, leaving) {
			var pin api.Pin
			exists := false
			if err == nil {
				pin, exists, err = c.deps.State.Get(info.Cid.Cid)
			}
			if err != nil {
				yield(api.Pin{}, err)
				return
			}
			if exists && !pin.AllocatedTo(id) && !yield(pin, nil) {
				return
			}
		}
	}
}

// hasBestCopy reports whether peer id has more blocks of a pin than any other holder.
func hasBestCopy(info api.GlobalPinInfo, id peer.ID, version uint32) bool {
	reports := copies.In(info)
	own := reports.Holder(id)
	complete := own.MayBeComplete() ||
		own.AttemptCount == 0 && own.Status.Match(api.StatusPinQueued|api.StatusPinning) // not attempted yet, so assume complete
	if !complete && own.Blocks == 0 {
		return false
	}
	// A peer that abandoned a pin may keep an earlier, shallower one. It is sure to list that only for tenants.
	garbage := own.Abandoned() && (len(own.Shallow) > 0 || info.Namespace != "" && version >= api.IsolationSince)
	if garbage && (api.PinInfoShort{}).HasShallowCopiesOf(own.PinInfoShort) && reports.Remote > 0 {
		return false // a peer that holds nothing has all that is worth keeping
	}
	return !reports.Any(func(other copies.Holder) bool {
		if other.Peer == own.Peer || other.State() == copies.Unproven {
			return false
		}
		return other.Complete() || !complete && other.HasShallowCopiesOf(own.PinInfoShort) && (garbage || other.Blocks >= own.Blocks)
	})
}
