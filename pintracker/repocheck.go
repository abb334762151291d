package pintracker

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/scrub"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// errRepoChanged is the reason shown for pins that are requeued because the repository changed. Its
// text is stored in Record.Loss and compared by isRepoChange.
var errRepoChanged = api.Errorf(api.CodeNotFound, repoChangedText).Because(api.ReasonIncomplete)

const repoChangedText = "the IPFS repository was replaced or emptied; fetching the blocks again"

// isRepoChange reports whether a stored Record.Loss is errRepoChanged, in its current wording or
// that of earlier releases.
func isRepoChange(loss string) bool {
	return loss == repoChangedText ||
		loss == "the IPFS repository is another one than it was, or was emptied: its blocks are looked for and fetched again"
}

var errRepoUnverified = api.Errorf(api.CodeUnavailable,
	"this peer has just started and has not yet verified that its IPFS repository still has its pins; try again shortly")

// repoCheck verifies that the records describe the repository that the node has open. No pin is
// reported as pinned until it has done so.
type repoCheck struct {
	pinned     pinnedRecords
	node       Repository
	scrubber   *scrub.Scrubber
	lossSearch *scrub.LossSearch
	losses     func() packloss.Source // may be nil
	logger     *slog.Logger

	verified chan struct{} // closed once the repository is verified
	once     sync.Once     // closes verified
}

// readVerified returns the records from read. It fails if any of them is pinned and the repository
// was not verified before the read, since the record may describe another repository (INV-PINNED).
func (r *repoCheck) readVerified(read func() ([]store.Entry, error)) ([]store.Entry, error) {
	known := false
	select {
	case <-r.verified:
		known = true
	default:
	}
	page, err := read()
	for _, e := range page {
		if !known && (e.Rec.Status == api.StatusPinned || e.Rec.Claims.Deepest() != "") {
			return nil, errRepoUnverified
		}
	}
	return page, err
}

// verify compares the node's repository ID with the stored one. If it differs, all pins are
// requeued before any status is served. It also checks that the node still has its pins, because a
// restored backup has the same ID but lacks some. If that check exceeds startupCheckTime, verify
// returns the key after which it must continue in the background.
func (r *repoCheck) verify(ctx context.Context) (rest *string, err error) {
	id, err := r.node.RepoID(ctx)
	for ; err != nil; id, err = r.node.RepoID(ctx) {
		worker.Report(ctx, fmt.Errorf("read the IPFS repository ID: %w", err))
		r.logger.Warn("cannot read the IPFS repository ID", "err", err, "next_try", nodePollInterval)
		if !backoff.Sleep(ctx, nodePollInterval) {
			return nil, nil
		}
	}
	if r.losses != nil {
		if err := r.lossSearch.Attach(r.losses()); err != nil {
			return nil, err
		}
	}
	records := r.pinned.store
	known, err := records.Meta(store.MetaRepoID)
	if err != nil {
		return nil, err
	}
	// Without a stored ID, the store is new or from a release that kept none. Its blocks are left to
	// the full scrub, so that an upgrade causes no burst of work.
	if known != "" && known != id {
		if err := r.requeueAll(ctx, known, id); err != nil {
			return nil, err
		}
	}
	if rest, err = r.scrubber.CheckPins(ctx, "", time.Now().Add(startupCheckTime)); err != nil || ctx.Err() != nil {
		return nil, err
	}
	if known != id {
		// Store the ID last, so that a crash before this point repeats the check.
		if err := records.SetMeta(store.MetaRepoID, id, true); err != nil {
			return nil, err
		}
	}
	r.once.Do(func() { close(r.verified) })
	return rest, nil
}

// requeueAll requeues all pins after a change of repository.
func (r *repoCheck) requeueAll(ctx context.Context, was, is string) error {
	r.logger.Warn("IPFS repository was rebuilt, replaced or emptied; checking all pins and fetching missing blocks",
		"pins", r.pinned.store.Count(api.StatusPinned), "was", was, "is", is)
	return r.pinned.markAllLost(ctx, errRepoChanged)
}

// neverStored implements trackerseam.Peer.NeverStored.
func (r *repoCheck) neverStored(c cid.Cid) (bool, error) {
	select {
	case <-r.verified:
	default:
		return false, nil // the record may describe an earlier change of the repository
	}
	rec, _, err := r.pinned.store.Get(c.KeyString())
	return rec.NeverStored, err
}

// watch detects a repository that is replaced or emptied while the peer runs, which can happen with
// an external node.
func (r *repoCheck) watch(ctx context.Context) error {
	records := r.pinned.store
	for backoff.Sleep(ctx, nodePollInterval) {
		id, err := r.node.RepoID(ctx)
		if err != nil {
			continue // the node is unavailable or closing
		}
		known, err := records.Meta(store.MetaRepoID)
		if err != nil {
			return err
		}
		if known == id {
			continue
		}
		if err := r.requeueAll(ctx, known, id); err != nil || ctx.Err() != nil {
			return err
		}
		// Store the ID last, as in verify.
		if err := records.SetMeta(store.MetaRepoID, id, true); err != nil {
			return err
		}
		r.pinned.toFetch.wake()
	}
	return nil
}
