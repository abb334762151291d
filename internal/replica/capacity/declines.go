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
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// checkInterval is how often the pins that do not fit are checked.
	checkInterval = time.Minute
	// resendInterval is how often the leader is asked again to reallocate the pins that this peer gave
	// up. It may have missed the request, or found no other peer at the time.
	resendInterval = 5 * time.Minute
	// maxDeclines limits the reallocation requests per check, and maxFailedDeclines those for which no
	// peer has space: the leader queries other peers for each.
	maxDeclines, maxFailedDeclines = 1024, 64
)

// Deps are the tracker, node and cluster functions that Declines uses. All are required.
type Deps struct {
	Self peer.ID
	Wall func() time.Time // the tracker's clock

	Failed func() iter.Seq2[api.PinInfo, error] // lists the pins that the tracker failed to pin
	Status func(cid.Cid) (info api.PinInfoShort, known bool, _ error)
	Retry  func(cid.Cid) (bool, error)                       // queues an abandoned pin again
	GiveUp func(c cid.Cid, why string) (given bool, _ error) // abandons a pin; its local blocks become garbage

	Free        func(context.Context) (bytes uint64, _ error)
	GCRuns      func() uint64 // counts the node's GC runs; always 0 if unknown
	NoteGarbage func()        // notifies the node that there is garbage

	Decline func(context.Context, api.DeclineRequest) error
	Size    func(context.Context, api.Cid) (bytes uint64) // of a complete copy on any peer; 0 if unknown
}

// Declines asks the leader to reallocate the pins that exceed this peer's free space or its maximum
// pin size. See docs/internals/decisions/capacity.md.
type Declines struct {
	deps   Deps
	queue  chan api.PinInfo
	space  spaceManager
	logger *slog.Logger

	// The leader is asked again to reallocate abandoned pins in rounds, which may span several checks.
	roundStart time.Time // start of the last round
	cursor     string    // last pin sent in the current round; "" between rounds
}

// New returns a Declines, which asks the leader to move pins that do not fit on this peer. It sends
// nothing before Run.
func New(deps Deps, logger *slog.Logger) *Declines {
	return &Declines{deps: deps, queue: make(chan api.PinInfo, 64), logger: logger,
		space: spaceManager{deps: deps, needs: map[cid.Cid]need{}}}
}

// cannotHold reports whether a pin failed because it exceeds this peer's free space or a size limit.
func cannotHold(info api.PinInfoShort) bool {
	return info.Status == api.StatusPinError && (info.ErrorCode == api.CodeNoSpace || info.ErrorCode == api.CodeTooLarge)
}

// Note queues a failed pin for reallocation if it does not fit on this peer. It never blocks: if
// the queue is full, the request follows the pin's next failed attempt or the periodic check.
func (d *Declines) Note(info api.PinInfo) {
	if !cannotHold(info.PinInfoShort) {
		return
	}
	select {
	case d.queue <- info:
	default:
	}
}

// Run asks the leader to reallocate pins that do not fit, drops their partial data, and retries
// them when there is space, until ctx is cancelled.
func (d *Declines) Run(ctx context.Context) error {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for {
		select {
		case info := <-d.queue:
			d.handle(ctx, info)
		case <-ticker.C:
			worker.Report(ctx, d.check(ctx))
		case <-ctx.Done():
			return nil
		}
	}
}

// handle deals with a pin that has just failed. If it exceeds the peer's capacity, the free space is measured at
// once, because a shortage may be over by the next check.
func (d *Declines) handle(ctx context.Context, info api.PinInfo) {
	if info.ErrorCode == api.CodeNoSpace && info.Limit != 0 {
		if free, err := d.deps.Free(ctx); err == nil {
			d.space.needs[info.Cid.Cid] = needAfterRefusal(info, free)
		}
	}
	_ = d.decline(ctx, info) // already logged
}

// check goes through the pins that do not fit on this peer: it may abandon a partly fetched one,
// retries abandoned ones that fit now, and asks the leader again to reallocate the rest.
func (d *Declines) check(ctx context.Context) error {
	free, err := d.deps.Free(ctx)
	if err != nil {
		return err // not logged: a failing node has its own alert
	}
	var partial, idle []api.PinInfo // partial: partly fetched and waiting for space; idle: abandoned, with no attempt scheduled
	for info, err := range d.deps.Failed() {
		switch {
		case err != nil:
			d.logger.Warn("cannot list the pins that do not fit on this peer", "err", err)
			return err
		case !cannotHold(info.PinInfoShort):
		case info.NextAttempt == nil:
			idle = append(idle, info)
		case info.Bytes > 0 && info.Form == "":
			partial = append(partial, info)
		}
	}
	d.space.observe(free, len(partial) > 0)
	given, err := d.space.abandonLargest(partial)
	if err == nil {
		err = d.space.retryAbandoned(ctx, idle, free)
	}
	if err != nil {
		d.logger.Warn("cannot abandon or retry the pins that do not fit", "err", err)
	}
	if given != nil {
		_ = d.declineAbandoned(ctx, *given)
	}
	d.resend(ctx, idle)
	return err
}

// resend asks the leader again to reallocate the abandoned pins, a limited number per check so as
// not to overload it.
func (d *Declines) resend(ctx context.Context, idle []api.PinInfo) {
	if d.cursor == "" {
		if time.Since(d.roundStart) < resendInterval {
			return
		}
		d.roundStart = time.Now()
	}
	slices.SortFunc(idle, func(a, b api.PinInfo) int { return strings.Compare(a.Cid.KeyString(), b.Cid.KeyString()) })
	sent, failures := 0, 0
	for _, info := range idle {
		if info.Cid.KeyString() <= d.cursor {
			continue
		}
		if sent == maxDeclines || failures == maxFailedDeclines || ctx.Err() != nil {
			return
		}
		sent, d.cursor = sent+1, info.Cid.KeyString()
		if err := d.declineAbandoned(ctx, info); err != nil {
			if failures++; !noPeerFits(err) {
				return // the leader is unavailable; continue at the next check
			}
		}
	}
	d.cursor = ""
}

// declineAbandoned asks the leader to reallocate a pin that this peer gave up and, if no peer has
// space, records that in the pin's status.
func (d *Declines) declineAbandoned(ctx context.Context, info api.PinInfo) error {
	err := d.decline(ctx, info)
	if noPeerFits(err) && info.ErrorCode == api.CodeNoSpace && info.Limit == 0 { // otherwise its error says more
		reason := fmt.Sprintf("no peer has enough free space for the pin: %v%s; --shard would spread it over several peers", err, retryNote)
		if _, failed := d.deps.GiveUp(info.Cid.Cid, reason); failed != nil {
			d.logger.Warn("cannot record why a pin was abandoned", "cid", info.Cid, "err", failed)
		}
	}
	return err
}

// noPeerFits reports whether err says that the leader found no peer for a pin.
func noPeerFits(err error) bool {
	code := api.CodeOf(err)
	return code == api.CodeNoSpace || code == api.CodeNotEnoughPeers
}

// decline asks the leader to reallocate a pin. It first checks that the pin still does not fit: it
// may be complete by now, and the leader does not verify the request.
func (d *Declines) decline(ctx context.Context, info api.PinInfo) error {
	if now, known, err := d.deps.Status(info.Cid.Cid); err != nil || !known || !cannotHold(now) {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	err := d.deps.Decline(bounded, api.DeclineRequest{Cid: info.Cid, Peer: d.deps.Self, Reason: info.Error, Bytes: info.Bytes})
	if err != nil && !noPeerFits(err) { // if no peer has space, the pin's status shows that instead
		worker.Report(ctx, fmt.Errorf("decline %s: %w", info.Cid, err))
		d.logger.Warn("cannot reallocate a pin that does not fit on this peer", "cid", info.Cid, "err", err)
	}
	return err
}
