package gc

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
)

// Pinset is this peer's copy of the pinset.
type Pinset interface {
	Applied() uint64
	Get(cid.Cid) (pin api.Pin, exists bool, err error)
	ClaimsOn(cid.Cid) ([]api.Claim, error)
	Pins(api.PinFilter) iter.Seq2[api.Pin, error]
	PinOfLayout(layout string) (pin api.Pin, exists bool, err error)
	Shards(layout string) iter.Seq2[api.Pin, error]
	// Changes returns the changes after an index, if they are still known.
	Changes(since uint64) (changes []api.Change, known bool)
	NamespaceChanges(namespace string, since uint64, enough int) ([]api.Change, error)
}

// Tracker reports this peer's pin statuses.
type Tracker interface {
	Status(cid.Cid) (api.PinInfoShort, bool, error)
	StatusAll(api.StatusQuery) iter.Seq2[api.PinInfo, error]
}

// Cluster queries the other peers.
type Cluster interface {
	// Barrier returns once the pinset has every acknowledged write.
	Barrier(context.Context) error
	statusquery.Source
}

// Node is this peer's block store. It is called during the node's own GC.
type Node interface {
	Has(context.Context, []cid.Cid) ([]bool, error)
	Check(ctx context.Context, pin api.Pin, from uint64, pace func(context.Context, int, uint64) error) (missing cid.Cid, err error)
	Damaged() []cid.Cid
	RepoSize(context.Context) (bytes uint64, err error)
	Free(context.Context) (bytes uint64, err error)
}

// Unpins lists the unpinned roots that pending pins may still need, and the incomplete pins. Guard implements it.
type Unpins interface {
	Prepare(context.Context) error
	Unpinned(after uint64) (roots []cid.Cid, through uint64, err error)
	Incomplete() (map[cid.Cid]bool, error)
}

// Deps are the dependencies of Roots.
type Deps struct {
	Self    peer.ID
	Pinset  Pinset
	Tracker Tracker
	Cluster Cluster
	Node    Node
	Unpins  Unpins
	Watch   Watch // nil if the node stores no blocks during its GC
	// OnKept is called when content is kept that can become garbage without a local unpin.
	OnKept func()
	Logger *slog.Logger
}

// barrierTimeout exceeds Raft's longest backoff towards a follower that was away (10.24 s).
const barrierTimeout = 15 * time.Second

// checkCurrent returns nil once the local pinset has every acknowledged pin (INV-KEPT), and
// otherwise CodeUnavailable. Only the pinset protects added blocks until the node pins them, and it
// is stale after a partition or a power loss.
func checkCurrent(ctx context.Context, cluster Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	if err := cluster.Barrier(ctx); err != nil {
		return api.Errorf(api.CodeUnavailable, "this peer's pinset may be out of date: %w", err)
	}
	return nil
}

// maxQueueAge is how long a pin may wait for its first attempt before the tracker counts as behind.
const maxQueueAge = 10 * time.Minute

// CheckCaughtUp returns nil if the local pinset is current and no pin has waited longer than
// maxQueueAge for its first attempt, and otherwise CodeUnavailable. A node that keeps only its own
// pins needs this before GC (INV-KEPT).
func CheckCaughtUp(ctx context.Context, cluster Cluster, tracker Tracker, now time.Time) error {
	if err := checkCurrent(ctx, cluster); err != nil {
		return err
	}
	for info, err := range tracker.StatusAll(api.StatusQuery{Filter: api.StatusPinQueued}) {
		if err != nil {
			return err
		}
		if info.AttemptCount == 0 && now.Sub(info.Timestamp) > maxQueueAge {
			return api.Errorf(api.CodeUnavailable, "%w", alerts.Cause{Cid: info.Cid,
				Detail: fmt.Sprintf("pin %s has been queued on this peer without a fetch attempt since %s", info.Cid, info.Timestamp.Format(time.RFC3339))})
		}
	}
	return nil
}

// Roots lists the DAGs that one GC run must keep. It is not safe for concurrent use.
type Roots struct {
	deps         Deps
	spareWatches int // maxSpareWatches

	listed bool   // the first listing has ended
	began  uint64 // pinset index before the first listing
	since  uint64 // pinset index before the last listing that ran to its end
	unpins uint64 // the index up to which that one listed unpinned roots
	// left queues the pins that the first listing found given up; 'cluster-ctl recover' can revive them without a pinset change.
	left []cid.Cid
}

// NewRoots returns a Roots, which lists the DAGs that one GC run must keep.
func NewRoots(deps Deps) *Roots { return &Roots{deps: deps, spareWatches: maxSpareWatches} }

// Each calls keep, until it returns false, with this peer's pins, other peers' pins that may need
// local blocks, and unpinned DAGs that an incomplete pin may link to. The first call scans the
// entire pinset and may be slow. Later calls may block writers, so they contact only the leader and list only
// what changed since the last call that ran to its end, as long as the change feed reaches back that far.
// They include roots that are not stored here, which the caller must follow if they arrive during the run.
func (r *Roots) Each(ctx context.Context, keep func(api.Pin) bool) error {
	if err := checkCurrent(ctx, r.deps.Cluster); err != nil {
		return err
	}
	if !r.listed {
		if err := r.deps.Unpins.Prepare(ctx); err != nil {
			return err
		}
		r.began, r.left = r.deps.Pinset.Applied(), nil
	}
	applied, more := r.deps.Pinset.Applied(), true
	keepWhile := func(pin api.Pin) bool {
		more = more && keep(pin)
		return more
	}
	if err := r.pinned(ctx, keepWhile); err != nil || !more {
		return err
	}
	if r.listed {
		if err := r.revived(keepWhile); err != nil || !more {
			return err
		}
	}
	roots, through, err := r.deps.Unpins.Unpinned(r.unpins) // list these last, to include pins that were unpinned during the listing
	if err != nil {
		return err
	}
	if err := r.unpinned(ctx, roots, keepWhile); err != nil || !more {
		return err
	}
	r.listed, r.since, r.unpins = true, applied, through
	return nil
}

// pinned calls keep for the DAGs that pins need from this peer.
func (r *Roots) pinned(ctx context.Context, keep func(api.Pin) bool) error {
	first := !r.listed
	pins, all := r.pins()
	failed := func(cid.Cid) bool { return true }
	if all { // one listing of statuses is then cheaper than a lookup for each pin
		abandoned, err := givenUp(ctx, r.deps.Tracker)
		if err != nil {
			return err
		}
		failed = func(c cid.Cid) bool { return abandoned[c] }
	}
	others := &sources{deps: r.deps, keep: keep, thorough: first}
	if first {
		incomplete, err := r.deps.Unpins.Incomplete()
		if err != nil {
			return err
		}
		others.arrivals = arrivals{watch: r.deps.Watch, incomplete: incomplete, spare: r.spareWatches}
	}
	for pin, err := range pins {
		more := true
		switch err = cmp.Or(err, ctx.Err()); {
		case err != nil:
		case layout.Of(pin).ShardsHaveAll(): // other blocks stay only while its shards lack some (INV-FORM)
			if more = !pin.AllocatedTo(r.deps.Self) || keep(pin.Stored()); more && (first || pin.Revision > r.began) {
				more, err = others.add(ctx, pin)
			}
		case !pin.AllocatedTo(r.deps.Self):
			if first || pin.Revision > r.began {
				more, err = others.add(ctx, pin)
			}
		case failed(pin.Cid.Cid) && (first || pin.Revision <= r.began): // a later one may have its only copy here
			more, err = r.ownUnlessGivenUp(ctx, pin, others)
		default:
			more, err = r.own(pin, keep)
		}
		if err != nil || !more {
			return err
		}
	}
	return others.flush(ctx)
}

// ownUnlessGivenUp is own for a pin that this peer may have given up. The first listing treats such a pin like
// those of other peers.
func (r *Roots) ownUnlessGivenUp(ctx context.Context, pin api.Pin, others *sources) (more bool, err error) {
	// The content may have just been added, which only Status takes into account.
	status, _, err := r.deps.Tracker.Status(pin.Cid.Cid)
	if err != nil {
		return false, err
	}
	if !copies.GaveUp(status) {
		return r.own(pin, others.keep)
	}
	if r.listed {
		return true, nil
	}
	r.left = append(r.left, pin.Cid.Cid)
	return others.add(ctx, pin)
}

// revivedTime is how long one listing looks for revived pins. A full disk can leave millions given up.
const revivedTime = 50 * time.Millisecond

// revived calls keep for the pins in left that are no longer given up, and continues where the last call ran out
// of time. A pin that it finds late loses only blocks that were garbage until it was revived: the first listing
// has kept what INV-SOURCE needs, and a fetch protects its own root.
func (r *Roots) revived(keep func(api.Pin) bool) error {
	begun := time.Now()
	for range len(r.left) {
		c := r.left[0]
		status, _, err := r.deps.Tracker.Status(c)
		if err != nil {
			return err
		}
		if copies.GaveUp(status) {
			r.left = append(r.left, c)
		} else if pin, exists, err := r.deps.Pinset.Get(c); err != nil {
			return err
		} else if exists {
			if more, err := r.own(pin, keep); err != nil || !more {
				return err
			}
		}
		if r.left = r.left[1:]; time.Since(begun) >= revivedTime {
			break
		}
	}
	return nil
}

// unpinned calls keep for the unpinned DAGs that an incomplete pin may link to (INV-LINKED). The first listing
// skips those whose roots are not stored here.
func (r *Roots) unpinned(ctx context.Context, roots []cid.Cid, keep func(api.Pin) bool) error {
	for batch := range slices.Chunk(roots, batchSize) {
		has, err := r.deps.Node.Has(ctx, batch)
		if err != nil {
			return fmt.Errorf("look up unpinned roots: %w", err)
		}
		for i, root := range batch {
			if has[i] {
				r.deps.OnKept()
			} else if !r.listed {
				continue
			}
			if !keep(api.Pin{Cid: api.NewCid(root), PinOptions: api.PinOptions{Mode: api.ModeRecursive}}) {
				return nil
			}
		}
	}
	return nil
}

// own keeps a pin of this peer. For an incomplete pin update it also keeps the old version, which
// may be unpinned already and not yet reachable through the new blocks. If the pin is out of space,
// the old version is not kept: it may have been unpinned to free space.
func (r *Roots) own(pin api.Pin, keep func(api.Pin) bool) (more bool, err error) {
	if more = keep(pin); !more || !pin.PinUpdate.Defined() {
		return more, nil
	}
	status, _, err := r.deps.Tracker.Status(pin.Cid.Cid)
	if err != nil || status.Status == api.StatusPinned || status.ErrorCode == api.CodeNoSpace {
		return true, err
	}
	r.deps.OnKept()
	return keep(updateBase(pin)), nil
}

// pins returns the pins that this call must examine, and whether they are the entire pinset.
func (r *Roots) pins() (_ iter.Seq2[api.Pin, error], all bool) {
	pinset := r.deps.Pinset
	if !r.listed {
		return pinset.Pins(api.PinFilter{}), true
	}
	changes, known := pinset.Changes(r.since)
	if !known {
		return pinset.Pins(api.PinFilter{}), true
	}
	return func(yield func(api.Pin, error) bool) {
		for _, change := range changes {
			pin, exists, err := pinset.Get(change.Cid.Cid)
			if (err != nil || exists) && !yield(pin, err) {
				return
			}
		}
	}, false
}

// givenUp returns the pins that this peer lists as given up.
func givenUp(ctx context.Context, tracker Tracker) (map[cid.Cid]bool, error) {
	abandoned := map[cid.Cid]bool{}
	for info, err := range tracker.StatusAll(api.StatusQuery{Filter: api.StatusPinError}) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		if copies.GaveUp(info.PinInfoShort) {
			abandoned[info.Cid.Cid] = true
		}
	}
	return abandoned, nil
}
