package gc

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Pinset is this peer's copy of it.
type Pinset interface {
	Applied() uint64
	Get(cid.Cid) (pin api.Pin, exists bool, err error)
	Pins(api.PinFilter) iter.Seq2[api.Pin, error]
	// Changes are those after an index, if that is still known.
	Changes(since uint64) (changes []api.Change, known bool)
}

// Tracker tells how far this peer got with its pins.
type Tracker interface {
	Status(cid.Cid) (api.PinInfoShort, bool, error)
	StatusAll(api.StatusQuery) iter.Seq2[api.PinInfo, error]
}

// Cluster is what the other peers are asked.
type Cluster interface {
	// Barrier returns when the pinset has all that was acknowledged.
	Barrier(context.Context) error
	// StatusOf tells how far the holders of some pins are.
	StatusOf(context.Context, []api.Pin, api.StatusQuery) []api.GlobalPinInfo
}

// Node tells what is in this peer's store. It is asked in the middle of its collection.
type Node interface {
	Has(context.Context, []cid.Cid) ([]bool, error)
	Check(ctx context.Context, pin api.Pin, from uint64, pace func(context.Context, int, uint64) error) (missing cid.Cid, err error)
	Damaged() []cid.Cid
	RepoSize(context.Context) (bytes uint64, err error)
	Free(context.Context) (bytes uint64, err error)
}

// Unpins tells which unpinned roots pending pins may still need. Guard implements it.
type Unpins interface {
	Prepare(context.Context) error
	Unpinned(after uint64) (roots []cid.Cid, through uint64, err error)
}

// Deps are what a List works with.
type Deps struct {
	Self    peer.ID
	Pinset  Pinset
	Tracker Tracker
	Cluster Cluster
	Node    Node
	Unpins  Unpins
	// Later is called when something is kept that becomes garbage without an unpin at this peer.
	Later  func()
	Logger *slog.Logger
}

// barrierTime is longer than raft's longest pause before it sends entries to a follower that was
// away (10.24 s).
const barrierTime = 15 * time.Second

// current returns nil when a peer has heard of all pins that were acknowledged (INV-KEPT). Until
// its node has pinned an add nothing but the pinset keeps the blocks, and a peer that is cut off,
// or has lost its power, has an old one. The error is unavailable.
func current(ctx context.Context, cluster Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, barrierTime)
	defer cancel()
	if err := cluster.Barrier(ctx); err != nil {
		return api.Errorf(api.CodeUnavailable, "this peer may not have heard of the latest pins: %w", err)
	}
	return nil
}

// backlog is how long a pin has waited for its first attempt where a tracker is behind.
const backlog = 10 * time.Minute

// Reached returns nil when this peer has heard of the pins of all adds, and its tracker has come to
// those that are not of the last minutes. A node that keeps nothing but its pins waits for that
// (INV-KEPT). The error is unavailable.
func Reached(ctx context.Context, cluster Cluster, tracker Tracker, now time.Time) error {
	if err := current(ctx, cluster); err != nil {
		return err
	}
	for info, err := range tracker.StatusAll(api.StatusQuery{Filter: api.StatusPinQueued}) {
		if err != nil {
			return err
		}
		if info.AttemptCount == 0 && now.Sub(info.Timestamp) > backlog {
			return api.Errorf(api.CodeUnavailable, "%s has waited for its first attempt since %s", info.Cid, info.Timestamp.Format(time.RFC3339))
		}
	}
	return nil
}

// List serves one collection, and one goroutine at a time.
type List struct {
	deps Deps

	listed bool      // all were
	since  uint64    // the index of the pinset before that
	left   []cid.Cid // were given up then; 'recover' takes them up again without a change of the pinset
	unpins uint64    // the index up to which the first call listed unpinned roots
}

// New makes a List.
func New(deps Deps) *List { return &List{deps: deps} }

// Each calls keep, until that returns false, with the pins that this peer shall hold, with
// those of others that may need what lies here, and with what was unpinned after the horizon of
// the Guard. The first call goes through all of them, and may
// take long. Writers wait for later calls, so these ask nobody but the leader, and leave out what
// the first one had and has not changed since, as long as the pinset knows which that is.
func (l *List) Each(ctx context.Context, keep func(api.Pin) bool) error {
	if err := current(ctx, l.deps.Cluster); err != nil {
		return err
	}
	if !l.listed {
		if err := l.deps.Unpins.Prepare(ctx); err != nil {
			return err
		}
	}
	hopeless, err := givenUp(l.deps.Tracker)
	if err != nil {
		return err
	}
	first := !l.listed
	others := &sources{deps: l.deps, keep: keep, thorough: first}
	for pin, err := range l.pins() {
		more := true
		switch {
		case err != nil:
		case !pin.AllocatedTo(l.deps.Self):
			if first || pin.Revision > l.since {
				more, err = others.add(ctx, pin)
			}
		case !hopeless[pin.Cid.Cid]:
			more, err = l.own(pin, keep)
		case first:
			l.left = append(l.left, pin.Cid.Cid)
			more, err = others.add(ctx, pin)
		}
		if err != nil || !more {
			return err
		}
	}
	if err := others.flush(ctx); err != nil {
		return err
	}
	return l.unpinned(ctx, first, keep) // last, so that it covers what was unpinned during the listing
}

// unpinned keeps the DAGs that were unpinned after the horizon, if their roots are here (INV-LINKED).
func (l *List) unpinned(ctx context.Context, first bool, keep func(api.Pin) bool) error {
	roots, through, err := l.deps.Unpins.Unpinned(l.unpins)
	if err != nil {
		return err
	}
	if first {
		l.unpins = through
	}
	for some := range slices.Chunk(roots, askAtOnce) {
		has, err := l.deps.Node.Has(ctx, some)
		if err != nil {
			return fmt.Errorf("look for unpinned roots: %w", err)
		}
		for i, root := range some {
			if !has[i] {
				continue
			}
			if l.deps.Later(); !keep(api.Pin{Cid: api.NewCid(root), PinOptions: api.PinOptions{Mode: api.ModeRecursive}}) {
				return nil
			}
		}
	}
	return nil
}

// own keeps a pin of this peer's, and what it is an update of until it is whole: that may be unpinned
// already, and the new blocks that lead to its parts may not have come. For one that lacks room it
// may have been unpinned on purpose.
func (l *List) own(pin api.Pin, keep func(api.Pin) bool) (more bool, err error) {
	if more = keep(pin); !more || !pin.PinUpdate.Defined() {
		return more, nil
	}
	status, _, err := l.deps.Tracker.Status(pin.Cid.Cid)
	if err != nil || status.Status == api.StatusPinned || status.ErrorCode == api.CodeNoSpace {
		return true, err
	}
	l.deps.Later()
	return keep(former(pin)), nil
}

// pins are those that a call has to look at.
func (l *List) pins() iter.Seq2[api.Pin, error] {
	pinset := l.deps.Pinset
	if !l.listed {
		l.listed, l.since = true, pinset.Applied()
		return pinset.Pins(api.PinFilter{})
	}
	changes, known := pinset.Changes(l.since)
	if !known {
		return pinset.Pins(api.PinFilter{})
	}
	cids := slices.Clone(l.left)
	for _, change := range changes {
		cids = append(cids, change.Cid.Cid)
	}
	return func(yield func(api.Pin, error) bool) {
		for _, c := range cids {
			pin, exists, err := pinset.Get(c)
			if (err != nil || exists) && !yield(pin, err) {
				return
			}
		}
	}
}

// isGivenUp says that a peer does not try to fetch a pin any more, because that is too large for it
// or for its disk. One that was whole there, and has lost something, may be all there is of it.
func isGivenUp(info api.PinInfoShort) bool {
	return info.Status == api.StatusPinError && (info.ErrorCode == api.CodeTooLarge && info.Reason != api.ReasonIncomplete || info.ErrorCode == api.CodeNoSpace && info.NextAttempt == nil)
}

// givenUp are such pins of this peer. They count like those of others.
func givenUp(here Tracker) (map[cid.Cid]bool, error) {
	hopeless := map[cid.Cid]bool{}
	for info, err := range here.StatusAll(api.StatusQuery{Filter: api.StatusPinError}) {
		if err != nil {
			return nil, err
		}
		if !isGivenUp(info.PinInfoShort) {
			continue
		}
		// Somebody may have added it just now, which the status of one pin considers.
		now, _, err := here.Status(info.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if isGivenUp(now) {
			hopeless[info.Cid.Cid] = true
		}
	}
	return hopeless, nil
}
