package webhook

import (
	"net/http"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestRetriesResumeAfterTheClockIsSetBack(t *testing.T) {
	for _, newLeader := range []bool{false, true} {
		now, refused := time.Unix(2e9, 0), Result{Status: http.StatusInternalServerError, Problem: "refused"}
		ahead, id := now.AddDate(1, 0, 0), api.EventID{Index: 1}
		q := newQueue(api.WebhookStatus{}, nil)
		q.add([]api.Event{{ID: id}}, id)
		d, _ := q.next(ahead, 1)
		if q.finish(d, refused, ahead); newLeader {
			stored, _ := q.progress(false)
			q = newQueue(*stored.Status, stored.Put)
		}
		start := now
		for range 4 {
			if d, _ = q.next(now, 1); d == nil {
				t.Fatalf("new leader %t: no retry at %s", newLeader, now)
			}
			q.finish(d, refused, now)
			now, _ = q.failures.nextRetry()
		}
		if took := now.Sub(start); took < time.Minute || took > time.Hour {
			t.Errorf("new leader %t: four retries take %s, want the usual backoff", newLeader, took)
		}
	}
}
