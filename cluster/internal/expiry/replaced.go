package expiry

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	// The pause after a round is replacedIdleFactor times what listing the claims took, and at least replacedPause.
	replacedPause      = 20 * time.Millisecond
	replacedIdleFactor = 30
	replacedRetry      = time.Second // the pause after a failed round
	// replacedPerNamespace is how many replaced claims of one namespace a round checks.
	replacedPerNamespace = 1024
	// recountAfter is how long the number of copies of a replaced claim is remembered. Only its successor is watched.
	recountAfter = time.Minute
)

// Decider commits changes to pins.
type Decider interface {
	// Decide commits the command that next returns, and calls next again if the pin changed meanwhile.
	Decide(ctx context.Context, about api.Cid, next func(context.Context) (agreement.Command, error)) (api.PinResult, error)
}

// Replacer decides when replaced claims are removed (INV-REPLACE), during one leadership term. The caller sets
// all exported fields.
type Replacer struct {
	State   *state.Pinset
	Claims  Claims
	Pins    Decider
	Watcher *watch.Watcher
	Members func() []peer.ID
	Wall    func() time.Time
	Logger  *slog.Logger

	list replacements
}

// Run finishes replacements until ctx is cancelled. A round follows each change of the pinset, and each report
// on a successor.
func (r *Replacer) Run(ctx context.Context) {
	successors := r.Watcher.Subscribe(watch.Options{})
	defer successors.Close()
	for {
		changed, start, more := r.State.Changed(), time.Now(), false
		err := r.refresh(successors)
		pause := max(replacedPause, replacedIdleFactor*time.Since(start))
		if err == nil {
			more, err = r.round(ctx, successors.Take())
		}
		if worker.Report(ctx, err); err != nil {
			r.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot unpin a replaced pin; will retry", "err", err)
			more, pause = true, max(pause, replacedRetry)
		}
		if !backoff.Sleep(ctx, pause) {
			return
		}
		if !more {
			select {
			case <-changed:
			case <-successors.Ready():
			case <-ctx.Done():
				return
			}
		}
	}
}

// refresh lists the replaced claims if the pinset has changed, and watches their successors.
func (r *Replacer) refresh(successors *watch.Subscription) error {
	if r.list.applied == r.State.Applied() {
		return nil
	}
	list, added, err := r.list.relist(r.State)
	if err != nil {
		return err
	}
	for c := range r.list.bySuccessor {
		if list.bySuccessor[c] == nil {
			successors.Remove(c)
		}
	}
	for _, one := range added {
		successors.Add(one.Namespace, one.ReplacedBy.Cid)
		successors.Retry(one.ReplacedBy.Cid) // it may have been watched for long
	}
	r.list = list
	return nil
}

// round finishes the replacements that are ready. more reports that it has left some for the next round.
func (r *Replacer) round(ctx context.Context, updates []watch.Update) (more bool, err error) {
	for _, update := range updates {
		if err := r.observe(update); err != nil {
			return false, err
		}
	}
	if len(r.list.cyclic) > 0 {
		return true, inParallel(ctx, r.list.cyclic, r.keep)
	}
	var orphans []*replacement
	var candidates []candidate
	taken := map[string]int{}
	for _, one := range r.list.all {
		if !one.due || taken[one.Namespace] == replacedPerNamespace {
			more = more || one.due
			continue
		}
		switch next, exists, err := claims.SuccessorOf(r.State, one.Claim); {
		case err != nil:
			return false, err
		case exists && next.Pending: // until its size is stored, which starts a round, it may exceed the quota
			continue
		case exists:
			candidates = append(candidates, candidate{one, next})
		case r.Claims.Restoring(): // the successor may yet arrive
			one.due = false
		default:
			orphans = append(orphans, one)
		}
		taken[one.Namespace]++
	}
	done, err := r.confirm(ctx, candidates)
	if err == nil {
		err = r.retire(ctx, done)
	}
	return more, errors.Join(err, inParallel(ctx, orphans, r.settleOrphan))
}

// observe marks the claims as due whose successor, by a report on its pin, is gone or may have enough copies.
func (r *Replacer) observe(update watch.Update) error {
	for _, one := range r.list.bySuccessor[update.Pin.Cid] {
		next, exists, err := claims.SuccessorOf(r.State, one.Claim)
		if err != nil {
			return err
		}
		have := update.Copies().For(next.Options)
		one.due = !exists || have.MinimumReached() &&
			(have.Complete >= one.needed || next.Revision != one.revision || time.Since(one.checked) >= recountAfter)
	}
	return nil
}

// candidate is a replaced claim whose successor may have enough copies.
type candidate struct {
	*replacement
	next claims.Successor
}

// confirm asks the holders of both versions now, and returns the claims that may be removed.
func (r *Replacer) confirm(ctx context.Context, candidates []candidate) (done []*replacement, _ error) {
	if len(candidates) == 0 {
		return nil, nil
	}
	fresh, err := r.ask(ctx, candidates)
	if err != nil {
		return nil, err
	}
	copiesOf := func(claim api.Claim) copies.Summary { return fresh[claim.ID.Cid].Copies().For(claim.Options) }
	var waiting []candidate
	for _, one := range candidates {
		if current, err := r.isCurrent(one); err != nil {
			return nil, err
		} else if !current { // it stays due, and the change starts another round
			continue
		}
		old, next := copiesOf(one.Claim), copiesOf(one.next.Claim)
		one.needed, one.revision, one.checked = next.NeededToReplace(old), one.next.Revision, time.Now()
		if one.due = next.MayReplace(old); one.due {
			done = append(done, one.replacement)
		} else {
			waiting = append(waiting, one)
		}
	}
	stays := func(one candidate) bool {
		kept := r.oldestWaiting(one.replacement)
		return kept == one.replacement || !copiesOf(one.next.Claim).MaySkip(copiesOf(one.Claim), copiesOf(kept.Claim))
	}
	for _, one := range slices.DeleteFunc(waiting, stays) {
		one.due, done = true, append(done, one.replacement)
	}
	return done, nil
}

// ask polls the candidates, their successors and the versions before them.
func (r *Replacer) ask(ctx context.Context, candidates []candidate) (map[api.Cid]watch.Update, error) {
	var cids []api.Cid
	fresh := map[api.Cid]watch.Update{}
	add := func(c api.Cid) {
		if _, listed := fresh[c]; !listed {
			fresh[c], cids = watch.Update{}, append(cids, c)
		}
	}
	for _, one := range candidates {
		add(one.ID.Cid)
	}
	for i := 0; i < len(cids); i++ {
		for _, older := range r.list.bySuccessor[cids[i]] {
			if r.list.after(older) != nil {
				add(older.ID.Cid)
			}
		}
	}
	for _, one := range candidates {
		add(one.next.ID.Cid)
	}
	updates, err := r.Watcher.Fresh(ctx, cids...)
	for i, update := range updates {
		fresh[cids[i]] = update
	}
	return fresh, err
}

// oldestWaiting returns the oldest version that keeps waiting for one, directly or through others, and for at least
// as many copies; or else one itself. That version stays for the holders that are slow or down, so those after it
// need not accumulate. The list must have no cycle.
func (r *Replacer) oldestWaiting(one *replacement) *replacement {
	for _, older := range r.list.bySuccessor[one.ID.Cid] {
		if r.list.after(older) == one && !older.due && older.needed >= one.needed {
			return r.oldestWaiting(older)
		}
	}
	return one
}

// isCurrent reports whether neither pin of a candidate has been written since it was read.
func (r *Replacer) isCurrent(one candidate) (bool, error) {
	old, _, err := r.State.Get(one.ID.Cid.Cid)
	next, _, nextErr := r.State.Get(one.next.ID.Cid.Cid)
	return old.Revision <= r.list.applied && next.Revision == one.next.Revision, errors.Join(err, nextErr)
}

// retire removes claims. First it makes their predecessors wait for the next version that stays, so that a
// leader that is lost in between leaves no claim without its successor.
func (r *Replacer) retire(ctx context.Context, done []*replacement) error {
	leaving := map[*replacement]bool{}
	var predecessors []*replacement
	for _, one := range done {
		leaving[one] = true
		predecessors = append(predecessors, slices.DeleteFunc(slices.Clone(r.list.bySuccessor[one.ID.Cid]),
			func(other *replacement) bool { return r.list.after(other) != one })...)
	}
	staying := func(one *replacement) api.ClaimID {
		for leaving[r.list.after(one)] {
			one = r.list.after(one)
		}
		return one.ReplacedBy
	}
	err := inParallel(ctx, predecessors, func(ctx context.Context, one *replacement) error { return r.redirect(ctx, one, staying(one)) })
	if err != nil {
		return err
	}
	return inParallel(ctx, done, func(ctx context.Context, one *replacement) error {
		claim := one.Claim
		if next := staying(one); next != claim.ReplacedBy {
			claim = claims.WithSuccessor(claim, next)
		}
		_, err := r.Claims.RemoveClaim(ctx, claim, claims.ActionReplaced)
		return err
	})
}

// settleOrphan keeps or removes a claim whose successor is gone.
func (r *Replacer) settleOrphan(ctx context.Context, one *replacement) error {
	if one.Fallback {
		return r.keep(ctx, one)
	}
	_, err := r.Claims.RemoveClaim(ctx, one.Claim, claims.ActionReplaced)
	return err
}

// keep ends a replacement without removing its claim.
func (r *Replacer) keep(ctx context.Context, one *replacement) error {
	return r.redirect(ctx, one, api.ClaimID{})
}

func (r *Replacer) redirect(ctx context.Context, one *replacement, next api.ClaimID) error {
	_, err := r.Pins.Decide(ctx, one.ID.Cid, func(context.Context) (agreement.Command, error) {
		cmd, needed, err := claims.Redirect(r.State, one.Claim, next, r.Members, r.Wall())
		if err == nil && !needed {
			err = agreement.ErrNothingToDo
		}
		return cmd, err
	})
	if errors.Is(err, agreement.ErrNothingToDo) {
		return nil
	}
	return err
}

// inParallel calls do for each replacement, and returns the first error.
func inParallel(ctx context.Context, list []*replacement, do func(context.Context, *replacement) error) error {
	var group errgroup.Group
	group.SetLimit(maxParallel)
	for _, one := range list {
		group.Go(func() error { return do(ctx, one) })
	}
	return group.Wait()
}
