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

// Unpins lists the unpinned roots that pending pins may still need. Guard implements it.
type Unpins interface {
	Prepare(context.Context) error
	Unpinned(after uint64) (roots []cid.Cid, through uint64, err error)
}

// Deps are the dependencies of Roots.
type Deps struct {
	Self    peer.ID
	Pinset  Pinset
	Tracker Tracker
	Cluster Cluster
	Node    Node
	Unpins  Unpins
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
	deps Deps

	listed bool      // the first, complete listing has started
	since  uint64    // pinset index before that listing
	left   []cid.Cid // pins that this peer had given up then; 'cluster-ctl recover' can revive them without a pinset change
	unpins uint64    // the index up to which the first call listed unpinned roots
}

// NewRoots returns a Roots, which lists the DAGs that one GC run must keep.
func NewRoots(deps Deps) *Roots { return &Roots{deps: deps} }

// Each calls keep, until it returns false, with this peer's pins, other peers' pins that may need
// local blocks, and unpinned DAGs that an incomplete pin may link to. The first call scans the
// entire pinset and may be slow. Later calls block writers, so they contact only the leader and
// list only what changed since, as long as the change feed reaches back that far.
func (r *Roots) Each(ctx context.Context, keep func(api.Pin) bool) error {
	if err := checkCurrent(ctx, r.deps.Cluster); err != nil {
		return err
	}
	if !r.listed {
		if err := r.deps.Unpins.Prepare(ctx); err != nil {
			return err
		}
	}
	abandoned, err := givenUp(r.deps.Tracker)
	if err != nil {
		return err
	}
	first := !r.listed
	others := &sources{deps: r.deps, keep: keep, thorough: first}
	for pin, err := range r.pins() {
		more := true
		switch {
		case err != nil:
		case layout.Of(pin).ShardsHaveAll(): // other blocks stay only while its shards lack some (INV-FORM)
			if more = !pin.AllocatedTo(r.deps.Self) || keep(pin.Stored()); more && (first || pin.Revision > r.since) {
				more, err = others.add(ctx, pin)
			}
		case !pin.AllocatedTo(r.deps.Self):
			if first || pin.Revision > r.since {
				more, err = others.add(ctx, pin)
			}
		case !abandoned[pin.Cid.Cid]:
			more, err = r.own(pin, keep)
		case first:
			r.left = append(r.left, pin.Cid.Cid)
			more, err = others.add(ctx, pin)
		}
		if err != nil || !more {
			return err
		}
	}
	if err := others.flush(ctx); err != nil {
		return err
	}
	return r.unpinned(ctx, first, keep) // list these last, to include pins that were unpinned during the listing
}

// unpinned calls keep for the unpinned DAGs that an incomplete pin may link to, if their roots are
// stored here (INV-LINKED).
func (r *Roots) unpinned(ctx context.Context, first bool, keep func(api.Pin) bool) error {
	roots, through, err := r.deps.Unpins.Unpinned(r.unpins)
	if err != nil {
		return err
	}
	if first {
		r.unpins = through
	}
	for batch := range slices.Chunk(roots, batchSize) {
		has, err := r.deps.Node.Has(ctx, batch)
		if err != nil {
			return fmt.Errorf("look up unpinned roots: %w", err)
		}
		for i, root := range batch {
			if !has[i] {
				continue
			}
			if r.deps.OnKept(); !keep(api.Pin{Cid: api.NewCid(root), PinOptions: api.PinOptions{Mode: api.ModeRecursive}}) {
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

// pins returns the pins that this call must examine.
func (r *Roots) pins() iter.Seq2[api.Pin, error] {
	pinset := r.deps.Pinset
	if !r.listed {
		r.listed, r.since = true, pinset.Applied()
		return pinset.Pins(api.PinFilter{})
	}
	changes, known := pinset.Changes(r.since)
	if !known {
		return pinset.Pins(api.PinFilter{})
	}
	cids := slices.Clone(r.left)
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

// givenUp returns the pins that this peer has given up. They are treated like other peers' pins.
func givenUp(tracker Tracker) (map[cid.Cid]bool, error) {
	abandoned := map[cid.Cid]bool{}
	for info, err := range tracker.StatusAll(api.StatusQuery{Filter: api.StatusPinError}) {
		if err != nil {
			return nil, err
		}
		if !copies.GaveUp(info.PinInfoShort) {
			continue
		}
		// The content may have just been added, which only Status takes into account.
		now, _, err := tracker.Status(info.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if copies.GaveUp(now) {
			abandoned[info.Cid.Cid] = true
		}
	}
	return abandoned, nil
}
