package writeack

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

const (
	longestPoll = 2 * time.Second // the longest pause between two polls
	// progressInterval is how often progress is reported, as in Kubo.
	progressInterval = 500 * time.Millisecond
)

// StallTimeout is how long Await waits while no peer receives a block of the pin. If the context
// has a deadline, it applies only while no holder can store the pin.
const StallTimeout = time.Minute

// ErrUnpinned is wrapped in the error when the pin was removed during the wait.
var ErrUnpinned = errors.New("unpinned by another request")

// Cluster reads and changes pins. If it also implements Allocator, Await replaces the peers that
// fail to store a pin. For a pin in shards, that also needs statusquery.Lister.
type Cluster interface {
	Pin(ctx context.Context, request api.PinRequest) (api.PinResult, error)
	Allocation(ctx context.Context, c api.Cid) (api.Pin, error)
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
}

// Write describes a pin that is committed to the Raft log and whose request is not answered yet.
type Write struct {
	Pin api.Pin
	// Stored are the peers known to have every block on disk, which may not have pinned them yet.
	Stored []peer.ID
	// Failed are the peers that the blocks could not be written to.
	Failed []peer.ID
	// Bytes is the free space that a replacement holder needs, or 0 if unknown.
	Bytes uint64
	// NoRoom means that a disk filled up during the write. The leader has then already chosen every
	// peer with free space, so Await adds another only if one of those fails.
	NoRoom bool
	// NoStallTimeout disables StallTimeout, for content that may appear on the network at any time, while a
	// holder could store it.
	NoStallTimeout bool
	// Progress, unless nil, is called periodically with the most blocks and bytes that any peer has
	// fetched of the pin. An error from it ends the wait.
	Progress func(blocks, bytes uint64) error
}

// Result is the state of a write when its wait ended.
type Result struct {
	Copies        int       // complete copies on reachable holders
	Allocations   []peer.ID // the holders, after any replacement
	Revision      uint64    // revision of the pin, counting only the changes made for this write
	Blocks, Bytes uint64    // progress of the holder that is furthest; 0 if no holder was queried
}

// required returns the number of complete copies without which a write fails: the pin's minimum
// replication factor, and at least one.
func required(options api.PinOptions) int { return max(1, options.ReplicationFactorMin) }

// Await returns when the pin has its api.PinOptions.WantedCopies, or has its minimum and the leader
// knows no other peer that can take a copy. After an error the pin stays in the pinset, unless the cause is ErrUnpinned.
func Await(ctx context.Context, cluster Cluster, write Write) (Result, error) {
	w := newWait(cluster, write)
	if w.result.Copies >= write.Pin.WantedCopies() {
		return w.result, nil
	}
	if _, bounded := ctx.Deadline(); bounded {
		w.NoStallTimeout = true
	}
	longest := longestPoll
	if write.Progress != nil {
		longest = progressInterval
	}
	err := watch.Repeat(ctx, longest, func() (bool, error) { return w.poll(ctx) })
	if err != nil && ctx.Err() != nil {
		err = api.Errorf(api.CodeUnavailable, "%w (%s)", ctx.Err(), w.shortfall())
	}
	return w.result, err
}

// wait is the state of one call of Await.
type wait struct {
	Write
	cluster Cluster
	result  Result

	allocator Allocator // nil: the holders are not changed
	required  int       // copies without which the wait does not succeed

	stored     map[string]bool   // Stored, without the peers that have failed since
	blocks     map[string]uint64 // the highest count that each holder has reported
	progressed time.Time         // when one of those counts last grew
	reported   time.Time         // when Progress was last called
	holders    holders           // summary of the last poll

	failedAt     map[peer.ID]time.Time // when each peer was last seen to be unreachable or failing
	unable       map[peer.ID]bool      // the peers that have reported pin_error; this wait does not choose them again
	stalledSince time.Time             // since when no holder has been fetching a missing copy; zero while one is
	lackingSince time.Time             // since when a shard lacks a copy that repair could make
	stoppedSince time.Time             // since when all holders report too_large; zero: they do not
	blockedSince time.Time             // see blockedFor; zero: a holder can store the pin
	nextRequest  time.Time             // no holders are requested before then
	nextQuery    time.Time             // askLeader does nothing before then
}

func newWait(cluster Cluster, write Write) *wait {
	now := time.Now()
	w := &wait{Write: write, cluster: cluster, progressed: now, reported: now,
		result: Result{Allocations: write.Pin.Allocations, Revision: write.Pin.Revision},
		stored: map[string]bool{}, blocks: map[string]uint64{}, failedAt: map[peer.ID]time.Time{}, unable: map[peer.ID]bool{}}
	w.required = write.Pin.Needed()
	if allocator, ok := cluster.(Allocator); ok { // holders can be added, so require the full minimum even if the pin has fewer holders
		w.allocator, w.required = allocator, required(write.Pin.PinOptions)
	}
	for _, id := range write.Stored {
		if write.Pin.AllocatedTo(id) && layout.Of(write.Pin).StoresBlocks() { // any other peer may delete the blocks at its next GC
			w.stored[id.String()] = true
		}
	}
	for _, id := range write.Failed {
		w.failedAt[id] = now
	}
	w.result.Copies = len(w.stored)
	return w
}

// poll queries the holders once and acts on their statuses.
func (w *wait) poll(ctx context.Context) (done bool, err error) {
	info, roots, err := w.status(ctx)
	if err != nil || ctx.Err() != nil { // an ended context makes every holder look unreachable
		return false, err
	}
	reports := copies.In(info)
	before, now := w.holders, w.classify(reports)
	now.roots = roots
	w.holders = now
	// Another holder of the root would not replace a copy of a shard, so that is left to repair.
	shardsLack := now.roots > now.complete
	w.result.Copies, w.result.Blocks, w.result.Bytes = now.complete, now.blocks, now.bytes
	if len(info.Allocations) > 0 {
		w.result.Allocations = info.Allocations
	}
	switch {
	case now.complete >= max(w.required, min(w.Pin.WantedCopies(), reports.Total()+reports.Remote)):
		return true, nil
	case shardsLack && reports.AwaitsReplica() && time.Since(w.progressed) < disagreementWait:
		// The leader has yet to pass a higher replication down to the shards.
	case shardsLack && before.roots > now.complete && // a holder may have finished between the two queries of one poll
		now.complete >= w.required && (now.fetching == 0 || reports.Fetching == 0 && now.complete > reports.Survives()):
		return w.withoutFurtherShards(ctx, reports)
	case now.unpinned:
		return false, api.Errorf(api.CodeConflict, "%s: %w", w.Pin.Cid, ErrUnpinned)
	case now.permanent != nil && before.permanent != nil && now.complete < w.required: // must be seen in two polls, because the first error may predate this write
		return false, now.permanent
	case w.reachesNoHolder() && w.askLeader(ctx):
		return true, nil
	case w.stoppedByQuota():
		return false, api.Errorf(api.CodeOverQuota, "%s was stopped after %s: it is larger than the quota of namespace %s or the peers' "+
			"size limit allows. It stays listed and resumes if there is room; unpin it otherwise", w.Pin.Cid, api.Bytes(now.bytes), w.Pin.Namespace)
	}
	// While no reachable holder is complete, an unreachable one may have the last copy (INV-LAST).
	if now.fetching > 0 || now.complete == 0 || shardsLack {
		w.stalledSince = time.Time{}
	} else if more, err := w.expectsMore(ctx); err != nil {
		return false, err
	} else if !more && now.complete >= w.required && ctx.Err() == nil {
		return true, nil
	}
	if blocked := w.blockedFor(reports); (!w.NoStallTimeout || blocked >= StallTimeout) && time.Since(w.progressed) >= StallTimeout {
		return false, api.Errorf(api.CodeUnavailable, "no holder received a block for %s (%s)", StallTimeout, w.shortfall())
	}
	if w.Progress != nil && time.Since(w.reported) >= progressInterval {
		w.reported = time.Now()
		return false, w.Progress(now.blocks, now.bytes)
	}
	return false, nil
}

// status returns the reports to act on. If a pin in shards has some copies but too few, roots is the number of
// holders that have its root. Unless that exceeds the copies, the reports are those holders' own: the status of such
// a pin shows what its shards lack as a failure or a delay of a holder.
func (w *wait) status(ctx context.Context) (_ api.GlobalPinInfo, roots int, _ error) {
	info, err := w.cluster.Status(watch.Batched(ctx), w.Pin.Cid, false)
	if err != nil || !copies.In(info).OnlyInShards() {
		return info, 0, err
	}
	complete := copies.In(info).Complete
	lister, lists := w.cluster.(statusquery.Lister)
	if !lists || complete == 0 || complete >= w.Pin.WantedCopies() {
		return info, 0, nil
	}
	own, err := statusquery.ListedHoldings(ctx, lister, w.Pin.Cid)
	if roots = copies.In(own).Complete; roots <= complete {
		info = own
	}
	return info, roots, err
}

// stoppedByQuota reports whether every holder of a namespace's pin has stopped at a size limit for
// longer than the leader takes to move the pin or raise its limit. The view of a pin does not show that limit.
func (w *wait) stoppedByQuota() bool {
	h := w.holders
	if w.Pin.Namespace == "" || h.tooLarge == 0 || h.complete+h.fetching+h.failing+h.refusing > h.tooLarge {
		w.stoppedSince = time.Time{}
		return false
	}
	if w.stoppedSince.IsZero() {
		w.stoppedSince = time.Now()
	}
	return time.Since(w.stoppedSince) >= declineWait
}

// blockedFor returns how long the pin has lacked required copies that no reachable holder can store.
func (w *wait) blockedFor(reports copies.Reports) time.Duration {
	unable := reports.Count(copies.Holder.CannotStore)
	if unable == 0 || unable+reports.Possible() < reports.Total() || w.holders.complete >= w.required {
		w.blockedSince = time.Time{}
		return 0
	}
	if w.blockedSince.IsZero() {
		w.blockedSince = time.Now()
	}
	return time.Since(w.blockedSince)
}

// shortfall describes, for an error message, how many copies are complete and why others are not.
func (w *wait) shortfall() string {
	text := fmt.Sprintf("%d of %d copies are complete", w.result.Copies, w.Pin.WantedCopies())
	switch {
	case w.holders.problem != "":
		return text + "; " + w.holders.problem
	case w.result.Copies == 0 && w.holders.blocks > 0:
		return text + "; some of the blocks that it links to were not found"
	}
	return text
}
