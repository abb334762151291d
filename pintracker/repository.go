package pintracker

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/scrub"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// errOtherRepository is why what was pinned is so no longer, as users read it.
var errOtherRepository = api.Errorf(api.CodeNotFound, "the IPFS repository is another one than it was, or was emptied: its blocks are looked for and fetched again").
	Because(api.ReasonIncomplete)

var errNotRecognized = api.Errorf(api.CodeUnavailable, "this peer has just started, and has not looked yet whether its IPFS repository still has its pins; ask again in a moment")

// recognition finds out whether the records are about the repository that the
// node has open. Before that nothing is called pinned.
type recognition struct {
	claims   claims
	node     Repository
	scrubber *scrub.Scrubber
	logger   *slog.Logger

	known chan struct{} // closed when they are
	once  sync.Once     // closes it
}

// believe returns the records that read returns. Those that say pinned are an
// error unless the repository was known before they were read: they may be about
// another one (INV-PINNED).
func (r *recognition) believe(read func() ([]store.Entry, error)) ([]store.Entry, error) {
	known := false
	select {
	case <-r.known:
		known = true
	default:
	}
	page, err := read()
	for _, e := range page {
		if !known && e.Rec.Status == api.StatusPinned {
			return nil, errNotRecognized
		}
	}
	return page, err
}

// recognize compares the node's repository with the one that the records are
// about. Of another one, or an emptied one, nothing is known: everything is
// queued again, before anybody is told a status. Of the same one, the node's
// own pins are looked for, as an older copy of it lacks some. That goes on
// beside the rest of the work after a while: from the CID that is returned.
func (r *recognition) recognize(ctx context.Context) (rest *string, err error) {
	id, err := r.node.RepoID(ctx)
	for ; err != nil; id, err = r.node.RepoID(ctx) {
		r.logger.Warn("the IPFS repository cannot be asked for its ID", "err", err, "next_try", lookAgain)
		if !backoff.Sleep(ctx, lookAgain) {
			return nil, nil
		}
	}
	records := r.claims.store
	known, err := records.Text(store.Repository)
	if err != nil {
		return nil, err
	}
	// Without an ID it is a new tracker, or the records are of a release that did not
	// ask. Their blocks are left to the slow scrub, which begins: an upgrade shall not
	// be felt.
	if known != "" && known != id {
		if err := r.exchanged(ctx, known, id); err != nil {
			return nil, err
		}
	}
	if rest, err = r.scrubber.Survey(ctx, "", time.Now().Add(surveyTime)); err != nil || ctx.Err() != nil {
		return nil, err
	}
	if known != id {
		// Behind what was queued above: a crash in between begins anew.
		if err := records.SetText(store.Repository, id, true); err != nil {
			return nil, err
		}
	}
	r.once.Do(func() { close(r.known) })
	return rest, nil
}

// exchanged queues everything again that was pinned in another repository.
func (r *recognition) exchanged(ctx context.Context, was, is string) error {
	r.logger.Error("the IPFS repository is another one than that of these pins; all are looked for and fetched again",
		"pins", r.claims.store.Count(api.StatusPinned), "was", was, "is", is)
	return r.claims.loseAll(ctx, errOtherRepository)
}

// watch notices a repository that is exchanged or emptied while this peer runs, which
// happens to a node that runs elsewhere.
func (r *recognition) watch(ctx context.Context) error {
	records := r.claims.store
	for backoff.Sleep(ctx, lookAgain) {
		id, err := r.node.RepoID(ctx)
		if err != nil {
			continue // it is away, or closes
		}
		known, err := records.Text(store.Repository)
		if err != nil {
			return err
		}
		if known == id {
			continue
		}
		if err := r.exchanged(ctx, known, id); err != nil || ctx.Err() != nil {
			return err
		}
		// Behind what was queued above, as at the start.
		if err := records.SetText(store.Repository, id, true); err != nil {
			return err
		}
		r.claims.toFetch.wake()
	}
	return nil
}
