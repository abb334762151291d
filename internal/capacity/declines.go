package capacity

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// lookAtRoom is how often this peer looks at the pins that find no space.
	lookAtRoom = time.Minute
	// declineAgain is how often the leader is told again of what this peer has given up. It may
	// not have heard of it, or have found no other peer then.
	declineAgain = 5 * time.Minute
	// declinesMost are told in one look at most, and vainDeclines of those for which there is
	// no room anywhere: the leader asks other peers about each.
	declinesMost, vainDeclines = 1024, 64
)

// Deps are what a peer's tracker, node and cluster do for Declines. All have to be there.
type Deps struct {
	Self peer.ID
	Wall func() time.Time // the clock of the tracker

	Failed func() iter.Seq2[api.PinInfo, error] // what the tracker has failed to pin
	Status func(cid.Cid) (info api.PinInfoShort, known bool, _ error)
	Retry  func(cid.Cid) (bool, error)                       // makes a pin due that was given up
	GiveUp func(c cid.Cid, why string) (given bool, _ error) // what is here of a pin is garbage from then on

	Free        func(context.Context) (bytes uint64, _ error)
	Collections func() uint64 // of garbage that the node has done; always 0: it does not say
	Littered    func()        // tells the node that there is garbage

	Decline func(context.Context, api.DeclineRequest) error
	Size    func(context.Context, api.Cid) (bytes uint64) // of a pin that some peer has whole; 0: none says so
}

// Declines are the pins for which this peer has no space, or that are larger than it
// fetches, so that the leader places them elsewhere. See docs/internals/decisions/capacity.md.
type Declines struct {
	deps   Deps
	queue  chan api.PinInfo
	room   room
	logger *slog.Logger

	// The leader is told of all that was given up in rounds.
	round time.Time // when the last one began
	told  string    // the last pin of the round under way; "": there is none
}

// New makes them; nothing is told before Run.
func New(deps Deps, logger *slog.Logger) *Declines {
	return &Declines{deps: deps, queue: make(chan api.PinInfo, 64), logger: logger, room: room{deps: deps, needs: map[cid.Cid]need{}}}
}

// cannotHold says whether a peer has failed at a pin because of its size.
func cannotHold(info api.PinInfoShort) bool {
	return info.Status == api.StatusPinError && (info.ErrorCode == api.CodeNoSpace || info.ErrorCode == api.CodeTooLarge)
}

// Note takes in what the tracker failed at. Events are not to block: a decline that is
// dropped is repeated with the next attempt, or by look where there is none.
func (d *Declines) Note(info api.PinInfo) {
	if !cannotHold(info.PinInfoShort) {
		return
	}
	select {
	case d.queue <- info:
	default:
	}
}

// Run tells the leader until ctx ends, and gives up pins or takes them up.
func (d *Declines) Run(ctx context.Context) error {
	again := time.NewTicker(lookAtRoom)
	defer again.Stop()
	for {
		select {
		case info := <-d.queue:
			_ = d.tell(ctx, info) // it was logged
		case <-again.C:
			d.look(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

// look goes through all that this peer cannot hold.
func (d *Declines) look(ctx context.Context) {
	free, err := d.deps.Free(ctx)
	if err != nil {
		return // the node does not work, which is an alert
	}
	var parts, idle []api.PinInfo // with a part here that waits for space; not tried by the clock
	for info, err := range d.deps.Failed() {
		switch {
		case err != nil:
			d.logger.Warn("pins that this peer cannot hold not listed", "err", err)
			return
		case !cannotHold(info.PinInfoShort):
		case info.NextAttempt == nil:
			idle = append(idle, info)
		case info.Bytes > 0:
			parts = append(parts, info)
		}
	}
	d.room.see(free, len(parts) > 0)
	given, err := d.room.giveUpOne(parts)
	if err == nil {
		err = d.room.takeUp(ctx, idle, free)
	}
	if err != nil {
		d.logger.Warn("pins that find no space are left as they are", "err", err)
	}
	if given != nil {
		_ = d.again(ctx, *given)
	}
	d.repeat(ctx, idle)
}

// repeat tells the leader again of what is not tried any more: of some in each look, so that
// thousands of them do not keep it busy.
func (d *Declines) repeat(ctx context.Context, idle []api.PinInfo) {
	if d.told == "" {
		if time.Since(d.round) < declineAgain {
			return
		}
		d.round = time.Now()
	}
	slices.SortFunc(idle, func(a, b api.PinInfo) int { return strings.Compare(a.Cid.KeyString(), b.Cid.KeyString()) })
	told, vain := 0, 0
	for _, info := range idle {
		if info.Cid.KeyString() <= d.told {
			continue
		}
		if told == declinesMost || vain == vainDeclines || ctx.Err() != nil {
			return
		}
		told, d.told = told+1, info.Cid.KeyString()
		if err := d.again(ctx, info); err != nil {
			if vain++; !noRoom(err) {
				return // the leader does not answer, and may when this peer looks next
			}
		}
	}
	d.told = ""
}

// again tells the leader of a pin that was given up, and has its status say what became of it.
func (d *Declines) again(ctx context.Context, info api.PinInfo) error {
	err := d.tell(ctx, info)
	if noRoom(err) && info.ErrorCode == api.CodeNoSpace {
		if _, failed := d.deps.GiveUp(info.Cid.Cid, fmt.Sprintf("no peer has room for it: %v%s", err, triedAgain)); failed != nil {
			d.logger.Warn("the reason why a pin is given up is not kept", "cid", info.Cid, "err", failed)
		}
	}
	return err
}

// noRoom says whether the leader knows of no peer that could take a pin.
func noRoom(err error) bool {
	code := api.CodeOf(err)
	return code == api.CodeNoSpace || code == api.CodeNotEnoughPeers
}

// tell asks the leader to place a pin elsewhere, if this peer still cannot hold it: it may have
// it whole by now, and the leader takes its word.
func (d *Declines) tell(ctx context.Context, info api.PinInfo) error {
	if now, known, err := d.deps.Status(info.Cid.Cid); err != nil || !known || !cannotHold(now) {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	err := d.deps.Decline(bounded, api.DeclineRequest{Cid: info.Cid, Peer: d.deps.Self, Reason: info.Error, Bytes: info.Bytes})
	if err != nil && !noRoom(err) { // else its status says so
		d.logger.Warn("replica not moved away from this peer, which cannot hold it", "cid", info.Cid, "err", err)
	}
	return err
}
