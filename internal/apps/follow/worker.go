package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
	registry "github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// A step that no report of the holders announces is repeated with a delay that grows from firstPoll to maxPoll.
	firstPoll, maxPoll = 50 * time.Millisecond, 5 * time.Second
	// A failed check is repeated with a delay that grows from firstRetry to maxRetry, or to the follow's interval.
	firstRetry, maxRetry = 2 * time.Second, 5 * time.Minute
	// republishInterval is how often signed records are put again. Kubo uses 4 hours.
	republishInterval = time.Hour
	// alertAfter is how long a follow must have been failing to raise the alert.
	alertAfter = time.Hour
	// maxErrorBytes limits the text of a follow's last error.
	maxErrorBytes = 400
)

// auditUser is the user under which the audit log has the changes that follows make.
const auditUser = "(follow)"

// worker keeps one follow up to date on the leader. Only it writes that follow's target and versions.
type worker struct {
	deps            *Deps
	namespace, name string
	lookups         chan struct{} // a semaphore that the namespace's workers share
	wake            chan struct{} // capacity 1; a check was requested
	republish       chan struct{} // capacity 1; the routing system may lack a signed record
	cancel          context.CancelFunc
	done            chan struct{} // closed when run has returned

	// Only run uses these.
	nextCheck   time.Time
	checkErr    error
	poll, retry time.Duration
	fetch       fetchProgress
	awaited     awaited
	refetching  bool
	superseded  siteVersion // the target before the current one, which may still complete

	mu      sync.Mutex
	id      string // of the follow; empty until its record has been read
	health  api.FollowHealth
	checked chan struct{} // if a check was requested, it is closed after the next one
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// requestCheck returns a channel that is closed once a check that starts after this call has been handled.
func (w *worker) requestCheck() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.checked == nil {
		w.checked = make(chan struct{})
	}
	signal(w.wake)
	return w.checked
}

func (w *worker) status() (id string, health api.FollowHealth) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.id, w.health
}

// run works until ctx is cancelled or the follow no longer exists.
func (w *worker) run(ctx context.Context) {
	ctx = api.WithCaller(ctx, api.Caller{Namespace: w.namespace, User: auditUser})
	w.awaited.reports = w.deps.Watcher.Subscribe(watch.Options{})
	defer w.awaited.reports.Close()
	var republisher sync.WaitGroup
	republisher.Go(func() { w.keepRecords(ctx) })
	defer republisher.Wait()
	defer w.cancel()
	for ctx.Err() == nil {
		r, err := w.deps.load(w.namespace, w.name)
		if errors.Is(err, api.ErrNotFound) {
			return
		}
		wait := maxRetry
		if err == nil {
			wait = w.round(ctx, r)
		} else {
			registry.Report(ctx, fmt.Errorf("read the follow of %s: %w", w.name, err))
			w.deps.Logger.Error("cannot read a follow", "namespace", w.namespace, "err", err)
		}
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
		case <-w.wake:
		case <-w.awaited.reports.Ready():
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// round checks the name if that is due, updates the pins, and returns how long to wait.
func (w *worker) round(ctx context.Context, r *record) time.Duration {
	w.mu.Lock()
	if w.id != r.ID {
		w.id, w.health = r.ID, r.health()
	}
	requested := w.checked
	w.checked = nil
	w.mu.Unlock()
	if r.Removing {
		if err := w.remove(ctx, r); err != nil {
			w.report(ctx, err, false)
			return maxPoll
		}
		return 0
	}
	if w.pauseIfSuspended() {
		if requested != nil {
			close(requested)
		}
		return maxPoll
	}
	due := requested != nil || !time.Now().Before(w.nextCheck)
	if due {
		r, w.checkErr = w.check(ctx, r)
		if _, err := w.deps.load(w.namespace, w.name); errors.Is(err, api.ErrNotFound) { // removed by force during the lookup
			return 0
		}
	}
	poll, err := w.reconcile(ctx, r)
	if errors.Is(err, api.ErrConflict) { // the pin got other holders meanwhile
		poll, err = true, nil
	}
	if due && err != nil && w.checkErr == nil && !r.Pinset && r.Target != r.Complete.Cid && r.Target != r.Shared.Cid {
		w.shareTarget(ctx, r)
	}
	w.report(ctx, cmp.Or(w.checkErr, err), due)
	if requested != nil {
		close(requested)
	}
	return w.schedule(r.spec().Interval(), due, poll, w.checkErr != nil || err != nil && !poll && !w.awaited.cid.Defined())
}

// schedule sets the time of the next check, and returns the time until the next round.
func (w *worker) schedule(interval time.Duration, checked, poll, failed bool) time.Duration {
	if checked {
		w.nextCheck = time.Now().Add(interval)
	}
	if !failed {
		w.retry = 0
	} else if checked || w.retry == 0 {
		w.retry = min(max(2*w.retry, firstRetry), maxRetry, interval)
		w.nextCheck = time.Now().Add(w.retry)
	}
	if !poll {
		w.poll = 0
		return time.Until(w.nextCheck)
	}
	w.poll = min(max(w.poll*3/2, firstPoll), maxPoll)
	return min(w.poll, time.Until(w.nextCheck))
}

// check resolves the name and stores what has changed. It returns the stored record, even with an error.
func (w *worker) check(ctx context.Context, r *record) (*record, error) {
	select {
	case w.lookups <- struct{}{}:
	case <-ctx.Done():
		return r, ctx.Err()
	}
	begun := w.deps.Wall().UTC()
	found, err := w.deps.resolve(ctx, r)
	<-w.lookups
	result := found.finding(begun, err)
	for _, earlier := range []time.Time{r.Resolved, r.Complete.Resolved, r.Shared.Resolved} {
		result.orderAfter(earlier)
	}
	if err != nil {
		_, _ = w.deps.update(ctx, w.namespace, w.name, func(r *record) { r.note(result) }) // repeated with the failed check
		signal(w.republish)
		return r, err
	}
	if found.target != r.Target {
		w.superseded = r.targetVersion()
	}
	next, err := w.deps.update(ctx, w.namespace, w.name, func(r *record) {
		if r.Path, r.Keys, r.Alias = found.path, found.keys, found.alias; r.Target != found.target {
			r.Target, r.Seen, r.SyncedAt, w.poll = found.target, w.deps.now(), time.Time{}, 0
			r.Resolved = result.Resolved
		}
		r.note(result)
	})
	if err != nil {
		return r, err
	}
	if !slices.EqualFunc(r.Keys, next.Keys, func(a, b signedRecord) bool { return slices.Equal(a.Data, b.Data) }) {
		signal(w.republish)
	}
	return next, nil
}

// report records the outcome of a round. It writes to the log only when the alert starts and ends.
func (w *worker) report(ctx context.Context, failure error, checked bool) {
	if ctx.Err() != nil {
		return
	}
	_, before := w.status()
	now, health := w.deps.now(), api.FollowHealth{LastCheck: before.LastCheck, Refetching: w.refetching}
	if checked {
		health.LastCheck = now
	}
	if failure != nil {
		health.FailingSince, health.LastError = cmp.Or(before.FailingSince, now), errorText(w.namespace, failure)
		if before.LastError == "" {
			w.deps.Logger.Warn("a follow is failing; its versions stay pinned", "namespace", w.namespace, "name", w.name, "err", failure)
		}
	}
	w.mu.Lock()
	w.health = health
	w.mu.Unlock()
	_, err := w.deps.update(ctx, w.namespace, w.name, func(r *record) {
		if failure == nil || r.FailingSince.IsZero() && walltime.Elapsed(health.FailingSince, now, alertAfter) {
			r.FailingSince, r.LastError = health.FailingSince, health.LastError
		}
	})
	if err != nil { // the next round tries again
		w.deps.Logger.Debug("cannot store the health of a follow", "namespace", w.namespace, "name", w.name, "err", err)
	}
}

// keepRecords puts the signed records of the follow at once, on request and periodically, until ctx is cancelled.
func (w *worker) keepRecords(ctx context.Context) {
	for {
		wait := maxRetry
		if r, err := w.deps.load(w.namespace, w.name); err == nil && w.deps.putRecords(ctx, r) {
			wait = republishInterval
		}
		if !backoff.Sleep(ctx, time.Second) { // merges frequent requests
			return
		}
		select {
		case <-time.After(wait):
		case <-w.republish:
		case <-ctx.Done():
			return
		}
	}
}

// errorText shortens a long error in the middle, because it starts with the cause and ends with the remedy.
func errorText(namespace string, err error) string {
	const gap = " ... "
	text, half := serverpath.Hide(err.Error()), (maxErrorBytes-len(gap))/2
	if namespace != api.DefaultNamespace {
		text = serverpath.Filter{}.Hide(text)
	}
	if len(text) > maxErrorBytes {
		text = text[:half] + gap + text[len(text)-half:]
	}
	return strings.ToValidUTF8(text, "")
}
