package webhook

import (
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
	"github.com/holdfast-ipfs/holdfast/state"
)

// expediteInterval is the least time between two rounds of retries ahead of their schedule.
const expediteInterval = 10 * time.Second

// delivery is one attempt to send a message.
type delivery struct {
	state.WebhookFailure // the message and its earlier attempts, if any

	event *api.Event // set in a first attempt, whose Body the sender fills in
	probe bool       // it began while the circuit breaker was open
}

// queue decides what to send to one webhook and when, and keeps its status. It does no I/O and is not
// safe for concurrent use.
type queue struct {
	status    api.WebhookStatus
	committed api.WebhookStatus // the last status that progress returned
	failures  failureList
	pace      pace

	read   api.EventID // position in the event log
	events []api.Event // selected events up to read that have not been attempted
	taken  api.EventID // position before events[0]

	sending int                    // requests in progress
	first   map[string]api.EventID // the first attempts among them: the position before the event, by message ID

	recovered bool // the circuit breaker closed after the last round of early retries
	expedited time.Time
	latest    time.Time // the latest reading of the clock, or else the last stored failure
}

func newQueue(status api.WebhookStatus, failures []state.WebhookFailure) *queue {
	q := &queue{status: status, committed: status, failures: newFailureList(failures), pace: pace{concurrency: firstConcurrency},
		read: status.Cursor, first: map[string]api.EventID{}}
	for _, f := range q.failures.waiting {
		if f.LastAttempt.After(q.latest) {
			q.latest = f.LastAttempt
		}
	}
	if status.State == api.WebhookFailing {
		q.pace.failures = breakerFailures
	}
	return q
}

// add appends the selected events between the queue's position in the event log and until.
func (q *queue) add(events []api.Event, until api.EventID) {
	if len(q.events) == 0 {
		q.taken = q.read
	}
	for i := range events {
		// An earlier leader may have committed a failure beyond the cursor.
		if len(q.failures.listed) == 0 || !q.failures.listed[messageID(&events[i])] {
			q.events = append(q.events, events[i])
		}
	}
	q.read = until
}

// full reports whether another first attempt could overflow the failure list.
func (q *queue) full() bool { return q.failures.retrying()+len(q.first) >= maxRetrying }

// next returns the delivery to start now, if fewer than limit are in progress. Otherwise it returns nil and
// the time to call it again, which is zero if only an event or a result can change the answer.
func (q *queue) next(now time.Time, limit int) (*delivery, time.Time) {
	q.followClock(now)
	switch {
	case q.status.State == api.WebhookDisabled || q.sending >= min(limit, q.pace.limit()):
		return nil, time.Time{}
	case now.Before(q.pace.resumeAt()):
		return nil, q.pace.resumeAt()
	}
	retryAt, canRetry := q.nextRetry(now)
	canStart := len(q.events) > 0 && !q.full()
	// Probes alternate, so that neither rejected messages nor a backlog use up all of them.
	preferNew := q.pace.open() && q.pace.probes%2 == 0
	d := &delivery{probe: q.pace.open()}
	switch {
	case canRetry && !retryAt.After(now) && !(canStart && preferNew):
		d.WebhookFailure = q.failures.take()
	case canStart:
		event := q.events[0]
		d.event, d.WebhookFailure.WebhookFailure = &event, api.WebhookFailure{ID: messageID(&event), Event: event.ID, Type: event.Type, Cid: event.Cid}
		q.first[d.ID], q.taken = q.taken, event.ID
		if q.events = q.events[1:]; len(q.events) == 0 {
			q.events = nil
		}
	default:
		return nil, retryAt
	}
	q.sending++
	return d, time.Time{}
}

// followClock ends the delays that were counted from a clock that has been set back since.
func (q *queue) followClock(now time.Time) {
	if walltime.Misdated(q.latest, now) {
		q.failures.expedite(now)
		q.pace.probeAt, q.pace.retryAfter, q.expedited = time.Time{}, time.Time{}, time.Time{}
	}
	q.latest = now
}

// nextRetry returns when the next retry is due. Retries run ahead of their schedule after the endpoint has
// recovered, and while they hold up new events.
func (q *queue) nextRetry(now time.Time) (time.Time, bool) {
	at, waiting := q.failures.nextRetry()
	if !q.recovered && (len(q.events) == 0 || q.failures.retrying() < maxRetrying) {
		return at, waiting
	}
	early := q.expedited.Add(expediteInterval)
	if !now.Before(early) {
		q.failures.expedite(now)
		q.recovered, q.expedited = false, now
		return q.failures.nextRetry()
	}
	if early.Before(at) {
		at = early
	}
	return at, waiting
}

// finish records the result of a delivery, and reports whether its message was abandoned.
func (q *queue) finish(d *delivery, result Result, now time.Time) (abandoned bool) {
	q.followClock(now)
	q.sending--
	delete(q.first, d.ID)
	if d.Type == api.EventWebhookGap && d.Attempts == 0 {
		q.status.Gaps, q.status.LastGap = q.status.Gaps+1, now
	}
	next := api.WebhookFailing
	if result.Problem == "" {
		next = api.WebhookActive
		q.status.Delivered, q.status.LastSuccess = q.status.Delivered+1, now
		q.failures.remove(d.ID)
		q.recovered = q.pace.succeeded() || q.recovered
	} else {
		q.status.LastFailure, q.status.LastError = now, result.Problem
		q.pace.failed(d, result, now)
		// Freeing half the list, not one place, keeps rejected messages from holding up every later event.
		makeRoom := len(q.events) > 0 && q.failures.retrying() > maxRetrying/2 && !q.pace.open()
		if abandoned = q.failures.failed(d.WebhookFailure, result.Problem, now, makeRoom); abandoned {
			q.status.Abandoned++
		}
	}
	if result.Status == http.StatusGone {
		next = api.WebhookDisabled
	}
	if q.status.State != api.WebhookDisabled {
		q.status.State = next
	}
	return abandoned
}

// cursor returns the position up to which every event is delivered or in the failure list (INV-CURSOR).
func (q *queue) cursor() api.EventID {
	cursor := q.read
	if len(q.events) > 0 {
		cursor = q.taken
	}
	for _, before := range q.first {
		if before.Compare(cursor) < 0 {
			cursor = before
		}
	}
	return cursor
}

// progress returns the changes since its last result, and false if there are none. If the cursor has only
// passed events that the webhook does not select, that counts as a change only with skipped.
func (q *queue) progress(skipped bool) (state.WebhookProgress, bool) {
	q.status.Retrying = uint64(q.failures.retrying())
	cursor := q.cursor()
	if q.status == q.committed && len(q.failures.changed) == 0 && (!skipped || cursor == q.status.Cursor) {
		return state.WebhookProgress{}, false
	}
	q.status.Cursor = cursor
	q.committed = q.status
	status := q.status
	put, remove := q.failures.takeChanges()
	return state.WebhookProgress{Status: &status, Put: put, Remove: remove}, true
}
