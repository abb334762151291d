package deciding

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// Explain reports where a pin should be placed, why, and what each peer is doing about it. Any peer
// can answer, using the leader's last view. Errors: not_found.
func (c *Pins) Explain(ctx context.Context, id api.Cid) (api.Explanation, error) {
	c.agreement.CatchUp(ctx)
	return c.decider.explain(ctx, id)
}

func (c *Decider) explain(ctx context.Context, id api.Cid) (api.Explanation, error) {
	pin, exists, err := c.deps.State.Get(id.Cid)
	if err != nil {
		return api.Explanation{}, err
	}
	if !exists {
		return api.Explanation{}, api.Errorf(api.CodeNotFound, "%s is not part of the pinset; pin it with 'cluster-ctl pin add'", id)
	}
	status, err := c.deps.Statuses.Status(ctx, id, false)
	if err != nil {
		return api.Explanation{}, err
	}
	status = c.ofWholeCopies(ctx, pin, status)
	reports := copies.In(status)
	request := c.requestFor(pin)
	if reported := largest(status); !pin.RootOnly() && reported.improves(pinSize{request.Bytes, request.More}) {
		request.Bytes, request.More = reported.bytes, reported.partial
	}
	peers, full := c.peersAsMoved(pin, reports, &request)
	reasons, placeErr := peers.Explain(request)
	out := api.Explanation{Pin: pin}
	for _, reason := range reasons {
		short := reports.Holder(reason.Peer).PinInfoShort
		held := pin.IsEverywhere() || pin.AllocatedTo(reason.Peer)
		if full[reason.Peer] {
			reason.Text = "kept: it has no space for the pin, and stays a holder until another peer can take it"
		}
		out.Peers = append(out.Peers, api.PeerReason{Peer: reason.Peer, PeerName: c.deps.Peers.NameOf(reason.Peer), Tags: reason.Tags,
			Allocated: held, Chosen: reason.Chosen, Why: reason.Text, Score: reason.Score,
			Does: describeStatus(short, pin.Mode, held, c.deps.Wall()), Status: short})
	}
	slices.SortStableFunc(out.Peers, func(a, b api.PeerReason) int {
		return cmp.Or(trueFirst(a.Allocated, b.Allocated), trueFirst(a.Chosen, b.Chosen), b.Score-a.Score)
	})
	out.Summary = summary(out, placeErr)
	out.Former = slices.DeleteFunc(c.deps.State.Former(pin.Cid.Cid), func(f api.FormerHolder) bool { return pin.AllocatedTo(f.Peer) })
	for i := range out.Former {
		out.Former[i].PeerName = c.deps.Peers.NameOf(out.Former[i].Peer)
	}
	err = c.explainShards(ctx, &out, status.Sharding)
	return out, err
}

// peersAsMoved returns the peers as the leader's next move of a pin sees them: holders that were replaced, and those in
// full, which have no space for it, do not count as replicas. Peers that have declined it do not replace those.
func (c *Decider) peersAsMoved(pin api.Pin, reports copies.Reports, req *allocator.Request) (_ *allocator.Peers, full map[peer.ID]bool) {
	candidates, _ := c.Look(nil)
	replaced, full := c.replacedHolders(pin), map[peer.ID]bool{}
	for i := range candidates {
		switch candidate := &candidates[i]; {
		case slices.Contains(replaced, candidate.ID):
			candidate.Live = false
		case slices.Contains(pin.Allocations, candidate.ID) && lacksSpace(reports.Holder(candidate.ID).PinInfoShort):
			candidate.Leaving, full[candidate.ID] = true, true
		}
	}
	if len(full) > 0 {
		declined := c.formerDecliners(req)
		for i := range candidates {
			if candidate := &candidates[i]; slices.Contains(declined, candidate.ID) {
				candidate.Usable, candidate.Why = false, "it has declined the pin"
			}
		}
	}
	peers, _, _ := c.placeOrOverbook(allocator.NewPeers(candidates, c.cfg.SpreadBy), *req) // the caller gets the error from Explain
	return peers, full
}

func lacksSpace(s api.PinInfoShort) bool {
	return s.Status == api.StatusPinError && s.ErrorCode == api.CodeNoSpace
}

// remedy describes the repair of a pin that has the given number of trusted holders. moving means
// that a new holder has been chosen.
func remedy(pin api.Pin, trusted int, moving bool) string {
	switch {
	case pin.IsEverywhere():
		return "every peer holds it already"
	case moving:
		return "another copy will be made soon"
	case trusted >= pin.ReplicationFactorMax:
		return "another copy is being made"
	}
	return "another copy will be made as soon as a peer can take it"
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// summary describes a pin's overall state. placeErr is why it cannot be placed now, or nil.
func summary(e api.Explanation, placeErr error) string {
	holders, complete, moving := 0, 0, false
	var doubts []string
	for _, p := range e.Peers {
		if p.Allocated {
			holders++
			if p.Status.Trusted() == api.StatusPinned {
				complete++
			}
			if p.Status.UnprovenSince != nil {
				doubts = append(doubts, fmt.Sprintf("%s has been failing storage proofs since %s",
					cmp.Or(p.PeerName, p.Peer.String()), p.Status.UnprovenSince.UTC().Format(time.RFC3339)))
			}
		}
		moving = moving || p.Allocated != p.Chosen
	}
	text := fmt.Sprintf("%d of its %s %s %s", complete, english.Plural(holders, "holder", ""),
		english.PluralWord(complete, "has", "have"), describeMode(e.Pin.Mode))
	if e.Pin.RootOnly() {
		text = "its root has " + english.Plural(holders, "holder", "")
	}
	switch {
	case len(doubts) > 0:
		text += "; " + strings.Join(doubts, ", ") + "; " + remedy(e.Pin, holders-len(doubts), moving)
	case placeErr != nil:
		text += "; it cannot be placed as required: " + placeErr.Error()
	case moving:
		text += "; better holders are available, and the leader will move it within minutes"
	case !e.Pin.IsEverywhere() && slices.ContainsFunc(e.Peers, func(p api.PeerReason) bool { return p.Allocated && lacksSpace(p.Status) }):
		text += "; a holder has no space for it, and no other peer can take its replica now"
	case !e.Pin.IsEverywhere() && holders < e.Pin.ReplicationFactorMax:
		text += fmt.Sprintf("; it should have %d holders and will get more when peers can take it", e.Pin.ReplicationFactorMax)
	}
	return text
}

// describeMode describes the blocks of a complete copy in the given mode.
func describeMode(mode api.PinMode) string {
	switch levels := mode.MaxDepth(); {
	case levels == 0:
		return "its one block"
	case levels > 0:
		return fmt.Sprintf("every block down to depth %d", levels)
	}
	return "every block"
}

// describeStatus describes what a peer is doing about a pin.
func describeStatus(s api.PinInfoShort, mode api.PinMode, held bool, now time.Time) string {
	text := ""
	switch s.Status {
	case api.StatusPinned:
		if s.UnprovenSince != nil {
			return "claims to have " + describeMode(mode) + ", but has been failing storage proofs since " +
				s.UnprovenSince.UTC().Format(time.RFC3339)
		}
		return "has " + describeMode(mode)
	case api.StatusRemote, api.StatusUnpinned, api.StatusUndefined:
		if held && s.Status == api.StatusUndefined { // only members have a status
			return "unknown: the peer was removed from the cluster"
		}
		if held {
			return "not started: the peer has not seen the pin yet"
		}
		return "nothing: other peers hold it"
	case api.StatusClusterError:
		return "does not answer: " + s.Error
	case api.StatusUnpinQueued, api.StatusUnpinning:
		return "is unpinning it"
	case api.StatusUnpinError:
		text = "failed to unpin it"
	case api.StatusPinQueued:
		text = "has it queued"
	case api.StatusPinning:
		text = "is searching for it; no block has arrived yet"
		if s.Blocks > 0 {
			text = fmt.Sprintf("is fetching it, %s (%s) so far", english.Plural(int(s.Blocks), "block", ""), humanize.IBytes(s.Bytes))
		}
		if s.LastBlockAt != nil {
			text += ", the last " + humanize.RelTime(*s.LastBlockAt, now, "ago", "from now")
		}
	default:
		text = "has no complete copy"
	}
	if s.AttemptCount > 0 && s.Error != "" {
		text += fmt.Sprintf(", after %s", english.Plural(s.AttemptCount, "attempt", ""))
	}
	if s.Error != "" {
		text += ": " + s.Error
	}
	if s.Reason != "" {
		text += " (" + string(s.Reason) + ")"
	}
	if s.NextAttempt != nil {
		text += "; next attempt " + humanize.RelTime(*s.NextAttempt, now, "ago", "from now")
	}
	return text
}
