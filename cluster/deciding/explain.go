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

	"github.com/holdfast-ipfs/holdfast/api"
)

// Explain says of a pin where it should be and why, and what each peer does about it.
// Any peer can: the leader tells all of them how the others are. Errors: not_found.
func (c *Pins) Explain(ctx context.Context, id api.Cid) (api.Explanation, error) {
	c.agreement.CatchUp(ctx)
	return c.decider.explain(ctx, id)
}

func (c *Decider) explain(ctx context.Context, id api.Cid) (api.Explanation, error) {
	pin, exists, err := c.state.Get(id.Cid)
	if err != nil {
		return api.Explanation{}, err
	}
	if !exists {
		return api.Explanation{}, api.Errorf(api.CodeNotFound, "%s is not part of the pinset; 'cluster-ctl pin add' pins it", id)
	}
	status, err := c.statuses.Status(ctx, id, false)
	if err != nil {
		return api.Explanation{}, err
	}
	peers := c.Peers(nil)
	request := placing(c, pin.Cid, pin.PinOptions, pin.Allocations)
	if told := largest(status); told.betters(size{request.Bytes, request.More}) {
		request.Bytes, request.More = told.bytes, told.more
	}
	reasons, refusal := peers.Explain(request)
	out := api.Explanation{Pin: pin}
	for _, reason := range reasons {
		short := status.PeerMap[reason.Peer.String()]
		held := pin.IsEverywhere() || pin.AllocatedTo(reason.Peer)
		out.Peers = append(out.Peers, api.PeerReason{Peer: reason.Peer, PeerName: c.peers.NameOf(reason.Peer), Tags: reason.Tags,
			Allocated: held, Chosen: reason.Chosen, Why: reason.Text, Score: reason.Score, Does: doing(short, pin.Mode, held, c.wall()), Status: short})
	}
	slices.SortStableFunc(out.Peers, func(a, b api.PeerReason) int {
		return cmp.Or(first(a.Allocated, b.Allocated), first(a.Chosen, b.Chosen), b.Score-a.Score)
	})
	out.Summary = summary(out, refusal)
	out.Former = slices.DeleteFunc(c.state.Former(pin.Cid.Cid), func(f api.FormerHolder) bool { return pin.AllocatedTo(f.Peer) })
	for i := range out.Former {
		out.Former[i].PeerName = c.peers.NameOf(out.Former[i].Peer)
	}
	return out, nil
}

// remedy says what is done about a pin of which so many holders are believed; moving: it is to
// be given to another.
func remedy(pin api.Pin, believed int, moving bool) string {
	switch {
	case pin.IsEverywhere():
		return "every peer holds it already"
	case moving:
		return "another copy is made soon"
	case believed >= pin.ReplicationFactorMax:
		return "another copy is being made"
	}
	return "another copy is made as soon as a peer can take it"
}

func first(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// summary says how a pin is as a whole; refusal is why it cannot be placed now.
func summary(e api.Explanation, refusal error) string {
	holders, whole, moving := 0, 0, false
	var doubts []string
	for _, p := range e.Peers {
		if p.Allocated {
			holders++
			if p.Status.Trusted() == api.StatusPinned {
				whole++
			}
			if p.Status.UnprovenSince != nil {
				doubts = append(doubts, fmt.Sprintf("%s has not shown that it has it since %s", cmp.Or(p.PeerName, p.Peer.String()), p.Status.UnprovenSince.UTC().Format(time.RFC3339)))
			}
		}
		moving = moving || p.Allocated != p.Chosen
	}
	text := fmt.Sprintf("%d of its %s %s %s", whole, english.Plural(holders, "holder", ""), english.PluralWord(whole, "has", "have"), kept(e.Pin.Mode))
	switch {
	case len(doubts) > 0:
		text += "; " + strings.Join(doubts, ", ") + "; " + remedy(e.Pin, holders-len(doubts), moving)
	case refusal != nil:
		text += "; it cannot be placed as it has to be: " + refusal.Error()
	case moving:
		text += "; other holders are better now, and the leader gives it to them within minutes"
	case !e.Pin.IsEverywhere() && holders < e.Pin.ReplicationFactorMax:
		text += fmt.Sprintf("; it should have %d, and gets more holders when there are peers that can take it", e.Pin.ReplicationFactorMax)
	}
	return text
}

// kept is what a holder has that has all that a pin keeps, in words.
func kept(mode api.PinMode) string {
	switch levels := mode.MaxDepth(); {
	case levels == 0:
		return "its one block"
	case levels > 0:
		return fmt.Sprintf("every block down to level %d", levels)
	}
	return "every block"
}

// doing says what a peer does about a pin, in words.
func doing(s api.PinInfoShort, mode api.PinMode, held bool, now time.Time) string {
	text := ""
	switch s.Status {
	case api.StatusPinned:
		if s.UnprovenSince != nil {
			return "says that it has " + kept(mode) + ", and has not shown it since " + s.UnprovenSince.UTC().Format(time.RFC3339)
		}
		return "has " + kept(mode)
	case api.StatusRemote, api.StatusUnpinned, api.StatusUndefined:
		if held && s.Status == api.StatusUndefined { // only members have a status
			return "cannot be asked: it was removed from the cluster"
		}
		if held {
			return "has not begun: it has not heard of the pin yet"
		}
		return "nothing: others hold it"
	case api.StatusClusterError:
		return "does not answer: " + s.Error
	case api.StatusUnpinQueued, api.StatusUnpinning:
		return "is letting go of it"
	case api.StatusUnpinError:
		text = "cannot let go of it"
	case api.StatusPinQueued:
		text = "waits until its turn comes"
	case api.StatusPinning:
		text = "looks for it, and no block has come yet"
		if s.Blocks > 0 {
			text = fmt.Sprintf("fetches it, %s (%s) so far", english.Plural(int(s.Blocks), "block", ""), humanize.IBytes(s.Bytes))
		}
		if s.LastBlockAt != nil {
			text += ", the last " + humanize.RelTime(*s.LastBlockAt, now, "ago", "from now")
		}
	default:
		text = "does not have it whole"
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
		text += "; tries again " + humanize.RelTime(*s.NextAttempt, now, "ago", "from now")
	}
	return text
}
