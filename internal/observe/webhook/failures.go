package webhook

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/state"
)

// Limits of the failure list of one webhook.
const (
	maxRetrying  = 1000 // when this many messages wait for a retry, further events wait in the event log
	maxAbandoned = 100  // older abandoned messages are only counted
)

// retryDelays are the delays after the first, second and further failed attempts: those that the Standard
// Webhooks specification suggests, and one of 30 s for a receiver that is restarting.
var retryDelays = [...]time.Duration{5 * time.Second, 30 * time.Second, 5 * time.Minute, 30 * time.Minute,
	2 * time.Hour, 5 * time.Hour, 10 * time.Hour, 14 * time.Hour, 20 * time.Hour, 24 * time.Hour}

// retryDelay returns the delay after a failed attempt of a message whose first attempt was age ago. Retries
// ahead of their schedule do not advance it, so a short outage never causes a long delay.
func retryDelay(attempts uint32, age time.Duration) time.Duration {
	step := 0
	for ; step < min(int(attempts), len(retryDelays))-1 && age >= retryDelays[step]; step++ {
		age -= retryDelays[step]
	}
	return retryDelays[step]
}

// retryPeriod is the least time for which a message is retried, unless its place in the list is needed.
const retryPeriod = 72 * time.Hour

// failureList holds the messages that an endpoint has not accepted, and the changes to commit.
type failureList struct {
	waiting   []state.WebhookFailure // by NextAttempt; without those that are being sent
	abandoned []string               // IDs, oldest first
	listed    map[string]bool        // IDs of all messages in the list

	changed map[string]*state.WebhookFailure // by ID; nil marks a removed message
}

func newFailureList(stored []state.WebhookFailure) failureList {
	l := failureList{listed: map[string]bool{}, changed: map[string]*state.WebhookFailure{}}
	for _, f := range stored {
		if l.listed[f.ID] = true; f.NextAttempt.IsZero() {
			l.abandoned = append(l.abandoned, f.ID)
		} else {
			l.schedule(f)
		}
	}
	return l
}

// retrying returns the number of messages that are being retried or will be.
func (l *failureList) retrying() int { return len(l.listed) - len(l.abandoned) }

func (l *failureList) schedule(f state.WebhookFailure) {
	at, _ := slices.BinarySearchFunc(l.waiting, f.NextAttempt, func(other state.WebhookFailure, t time.Time) int {
		if other.NextAttempt.After(t) {
			return 1
		}
		return -1
	})
	l.waiting = slices.Insert(l.waiting, at, f)
}

// nextRetry returns when the next retry is due, or false if none is waiting.
func (l *failureList) nextRetry() (time.Time, bool) {
	if len(l.waiting) == 0 {
		return time.Time{}, false
	}
	return l.waiting[0].NextAttempt, true
}

// take returns the message of the next retry. The caller must pass it to remove or failed.
func (l *failureList) take() state.WebhookFailure {
	f := l.waiting[0]
	l.waiting[0], l.waiting = state.WebhookFailure{}, l.waiting[1:]
	return f
}

// expedite makes every retry due. That is not committed: the attempts will be.
func (l *failureList) expedite(now time.Time) {
	for i := range l.waiting {
		if l.waiting[i].NextAttempt.After(now) {
			l.waiting[i].NextAttempt = now
		}
	}
}

// remove removes a message that is not waiting, if it is listed.
func (l *failureList) remove(id string) {
	if l.listed[id] {
		delete(l.listed, id)
		l.changed[id] = nil
	}
}

// failed records a failed attempt, and schedules the next one or abandons the message. makeRoom
// abandons it after its last retry even if retryPeriod has not passed.
func (l *failureList) failed(f state.WebhookFailure, problem string, now time.Time, makeRoom bool) (abandoned bool) {
	if f.Attempts++; f.Attempts == 1 || f.FirstAttempt.After(now) {
		f.FirstAttempt = now
	}
	f.LastAttempt, f.Error, f.NextAttempt = now, problem, time.Time{}
	l.listed[f.ID], l.changed[f.ID] = true, &f
	if int(f.Attempts) > len(retryDelays) && (makeRoom || now.Sub(f.FirstAttempt) >= retryPeriod) {
		for l.abandoned = append(l.abandoned, f.ID); len(l.abandoned) > maxAbandoned; l.abandoned = l.abandoned[1:] {
			l.remove(l.abandoned[0])
		}
		return true
	}
	delay := retryDelay(f.Attempts, now.Sub(f.FirstAttempt))
	f.NextAttempt = now.Add(delay + rand.N(delay/10)) // the jitter spreads the retries of messages that failed together
	l.schedule(f)
	return false
}

// takeChanges returns the changes since the last call.
func (l *failureList) takeChanges() (put []state.WebhookFailure, remove []string) {
	for _, id := range slices.Sorted(maps.Keys(l.changed)) {
		if f := l.changed[id]; f != nil {
			put = append(put, *f)
		} else {
			remove = append(remove, id)
		}
	}
	clear(l.changed)
	return put, remove
}
