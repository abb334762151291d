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
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// pinsNamed is how many pins an error names.
	pinsNamed = 5
	// copiesBatch is how many pins the peers are asked about at once.
	copiesBatch = 1024
	// copiesTime is how long who removes a peer waits to hear what is lost with it.
	copiesTime = 20 * time.Second
	// undecidedLook is how often it is looked whether a node that has just gone is back.
	undecidedLook = 100 * time.Millisecond
	// heardTime is how long who removes a peer that is away waits until the others have looked
	// at all pins as they are now. Reports come every 2 s, and who sends none is down after 8 s.
	heardTime = 10 * time.Second
)

// Statuses tells how far the peers got with some pins.
type Statuses interface {
	StatusOf(ctx context.Context, pins []api.Pin, q api.StatusQuery) []api.GlobalPinInfo
	// StatusesAt streams what one peer has or works on.
	StatusesAt(ctx context.Context, member peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error]
	// LastCopies lists the pins of some peers, which cannot be asked, that no other
	// living peer has whole.
	LastCopies(ctx context.Context, of []peer.ID) iter.Seq2[api.Pin, error]
}

// copiesWithout refuses the loss of a peer that has more of some pins than any other
// peer that holds them: who is still fetching has no copy yet. The peers themselves
// say what they have; one that is away may have all that it holds (INV-LAST).
func (c *Seats) copiesWithout(ctx context.Context, id peer.ID) error {
	if view, ok := c.peers.View(id); id != c.cfg.Self && (!ok || view.State != api.PeerUp) {
		return c.copiesAway(ctx, id)
	}
	ctx, cancel := context.WithTimeout(ctx, copiesTime)
	defer cancel()
	var only []string
	silent := false // it has just died
	look := func(pins []api.Pin) bool {
		infos := c.statuses.StatusOf(ctx, pins, api.StatusQuery{})
		if ctx.Err() != nil {
			return false // nobody could answer
		}
		for i, info := range infos {
			if info.PeerMap[id.String()].Status == api.StatusClusterError {
				silent = true
				return false
			}
			own := info.PeerMap[id.String()]
			searching := own.Status == api.StatusPinning && own.Blocks == 0 && !c.peers.MayHave(id, pins[i])
			if !searching && missed(info, id) {
				only = append(only, info.Cid.String())
			}
		}
		return len(only) == 0 // to know some is enough
	}
	err := inBatches(c.state.Select(ctx, api.PinFilter{Peer: id}), look)
	if err == nil && len(only) == 0 && !silent {
		err = inBatches(c.keptBy(ctx, id), look)
	}
	switch {
	case silent, api.CodeOf(err) == api.CodeUnavailable && ctx.Err() == nil:
		return c.copiesAway(ctx, id)
	case len(only) > 0:
	case errors.Is(context.Cause(ctx), context.DeadlineExceeded):
		return api.Errorf(api.CodeConflict, "%s has so many pins that the peers could not say within %s whether others have them all. Drain it first: 'cluster-ctl peers drain --wait %s' (or risk to lose some: 'cluster-ctl peers rm --force')", id, copiesTime, id)
	case ctx.Err() != nil:
		return context.Cause(ctx)
	default:
		return err
	}
	some := strings.Join(only[:min(len(only), pinsNamed)], ", ")
	if len(only) > pinsNamed {
		some += fmt.Sprintf(" and %d more at least", len(only)-pinsNamed)
	}
	return api.Errorf(api.CodeConflict, "no other live peer has a whole copy of pins that %s has: %s. Drain it first: 'cluster-ctl peers drain --wait %s' (or lose them: 'cluster-ctl peers rm --force')", id, some, id)
}

// copiesAway refuses the loss of a peer that does not answer, and may come back with
// the last copies of some pins.
func (c *Seats) copiesAway(ctx context.Context, id peer.ID) error {
	ctx, cancel := context.WithTimeout(ctx, copiesTime)
	defer cancel()
	for other, is := c.undecided(id); is; other, is = c.undecided(id) {
		if !backoff.Sleep(ctx, undecidedLook) {
			return api.Errorf(api.CodeConflict, "%s does not answer, and the IPFS node of %s comes and goes, so nobody knows which pins they have whole: try again in a moment (or risk to lose some: 'cluster-ctl peers rm --force')",
				c.peers.Called(id), c.peers.Called(other))
		}
	}
	for _, err := range c.state.Select(ctx, api.PinFilter{Peer: id}) {
		if err == nil { // it has pins
			err = othersHeard(ctx, c.peers, id, c.state.Applied())
		}
		if err != nil {
			return err
		}
		break
	}
	var some []string
	pins, least := 0, ""
	for pin, err := range c.statuses.LastCopies(ctx, []peer.ID{id}) {
		switch {
		case err == nil:
		case !errors.Is(context.Cause(ctx), context.DeadlineExceeded):
			return err
		case pins == 0:
			return api.Errorf(api.CodeConflict, "%s has so many pins that the others could not say within %s whether they have them all. Try again later (or risk to lose some: 'cluster-ctl peers rm --force')", c.peers.Called(id), copiesTime)
		}
		if err != nil {
			least = " at least"
			break
		}
		if pins++; len(some) < pinsNamed {
			some = append(some, pin.Cid.String())
		}
	}
	if pins == 0 {
		return nil
	}
	if pins > len(some) {
		some = append(some, "…")
	}
	return api.Errorf(api.CodeConflict, "%s does not answer, and no live peer has a whole copy of %d%s of its pins: %s. Start it again, on another machine if need be, and leave it running until others have them (or lose them: 'cluster-ctl peers rm --force')",
		c.peers.Called(id), pins, least, strings.Join(some, ", "))
}

// undecided is a peer other than one whose IPFS node has just stopped to answer. Within
// seconds it is back, or counts as lost.
func (c *Seats) undecided(id peer.ID) (other peer.ID, is bool) {
	for _, member := range c.peers.Members() {
		if view, known := c.peers.View(member); member != id && known && view.Report.NodeAway && !view.State.Lost() {
			return member, true
		}
	}
	return "", false
}

// othersHeard returns once all living peers but one have looked at the pins as an index of the log has them.
// Before, what one of them lists may be what it had to keep earlier: a pin that was direct is
// whole to it, and one that is new is nothing that it lacks. conflict: one does not get there
// in time. It is not unavailable, after which who asked would not know whether the peer was removed.
func othersHeard(ctx context.Context, among *peers.Peers, id peer.ID, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, heardTime)
	defer cancel()
	for {
		other, is := behind(among, id, index)
		if !is {
			return nil
		}
		if !backoff.Sleep(ctx, undecidedLook) {
			return api.Errorf(api.CodeConflict, "%s does not answer, and %s has not looked at the latest changes of the pinset yet, so nobody knows which pins it has whole: try again in a moment (or risk to lose some: 'cluster-ctl peers rm --force')",
				among.Called(id), among.Called(other))
		}
	}
}

// behind is a living peer other than one that has not looked at all pins up to an index of the log.
func behind(among *peers.Peers, id peer.ID, index uint64) (other peer.ID, is bool) {
	for _, member := range among.Members() {
		view, _ := among.View(member)
		looked := view.Report.Applied
		if view.Report.Looked != nil {
			looked = min(looked, *view.Report.Looked)
		}
		if member != id && !view.State.Lost() && looked < index {
			return member, true
		}
	}
	return "", false
}

// inBatches calls look with some pins at a time, as long as it wants more.
func inBatches(pins iter.Seq2[api.Pin, error], look func([]api.Pin) bool) error {
	var batch []api.Pin
	for pin, err := range pins {
		if err != nil {
			return err
		}
		if batch = append(batch, pin); len(batch) == copiesBatch {
			if !look(batch) {
				return nil
			}
			batch = nil
		}
	}
	look(batch)
	return nil
}

// keptBy lists the pins that moved away from a peer, which keeps them until others
// have them.
func (c *Seats) keptBy(ctx context.Context, id peer.ID) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		leaving := api.StatusQuery{Filter: api.StatusUnpinQueued | api.StatusUnpinning | api.StatusUnpinError}
		for info, err := range c.statuses.StatusesAt(ctx, id, leaving) {
			var pin api.Pin
			exists := false
			if err == nil {
				pin, exists, err = c.state.Get(info.Cid.Cid)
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

// missed says whether a peer has more of a pin than any other that holds it.
func missed(info api.GlobalPinInfo, id peer.ID) bool {
	own := info.PeerMap[id.String()]
	whole := own.Status == api.StatusPinned || own.Status == api.StatusClusterError || // it may be
		own.AttemptCount == 0 && own.Status.Match(api.StatusPinQueued|api.StatusPinning) // it has not looked yet
	if !whole && own.Blocks == 0 {
		return false
	}
	for name, other := range info.PeerMap {
		switch {
		case name == id.String():
		case other.Trusted() == api.StatusPinned, !whole && other.Blocks >= own.Blocks:
			return false
		}
	}
	return true
}
