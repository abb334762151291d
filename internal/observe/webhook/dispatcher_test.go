package webhook

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

const home = api.DefaultNamespace

func createNamespace(name string) []byte {
	return state.PutNamespaceCommand{Name: name, Mode: state.PutCreate, At: time.Now()}.Encode()
}

func retry(id string) []byte {
	return state.RetryWebhookCommand{Namespace: home, ID: id, At: time.Now()}.Encode()
}

func TestEventsAreSelected(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.apply(createNamespace("a"))
		w.pin(home, 1) // before the webhooks exist
		own, tenant := w.add(api.Webhook{ID: "own"}, &receiver{}), w.add(api.Webhook{ID: "tenant", Namespace: "a"}, &receiver{})
		all := w.add(api.Webhook{ID: "all", AllNamespaces: true}, &receiver{})
		alerts := w.add(api.Webhook{ID: "alerts", Types: []api.EventType{api.EventAlertStarted}}, &receiver{})
		w.pin(home, 2) // read by each endpoint
		w.pass(time.Second)
		w.pin(home, 2) // offered to all endpoints
		w.pin("a", 3)
		w.apply(state.RecordEventsCommand{Events: []api.Event{{Type: api.EventAlertStarted, Time: time.Now(), Alert: "backup"}}}.Encode())
		w.pass(100 * time.Millisecond)
		if w.expect(own, 2, 5)+w.expect(tenant, 6, 8)+w.expect(all, 2, 8) > 0 || len(all.accepted) != 7 {
			t.Error("a message was repeated, or had a type that was not selected")
		}
		if len(alerts.accepted) != 1 || alerts.accepted[0].Data.Alert != "backup" {
			t.Errorf("alerts: %+v", alerts.accepted)
		}
		w.pass(10 * time.Second)
		if s := w.status("own"); s.Delivered != 4 || s.State != api.WebhookActive || s.Cursor != w.LastEvent() {
			t.Errorf("status %+v", s)
		}
		index := w.Applied()
		w.elect()
		if w.pass(time.Hour); w.Applied() != index || w.expect(own, 2, 5) > 0 {
			t.Error("an idle leader wrote to the log or sent a message")
		}
	})
}

// A receiver with a latency of 50 ms gets thousands of messages a second, beside endpoints that hang or are down.
func TestSlowEndpointsDelayNoOther(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		good := w.add(api.Webhook{ID: "good"}, &receiver{latency: 50 * time.Millisecond})
		down := w.add(api.Webhook{ID: "down"}, &receiver{respond: responding(0)})
		w.add(api.Webhook{ID: "hanging"}, &receiver{latency: requestTimeout, respond: responding(0)})
		w.pass(time.Second)
		index := w.Applied()
		w.pin(home, 6000)
		entries := w.Applied() - index
		w.pass(2 * time.Second)
		if w.expect(good, 1, 6000) > 0 || good.busiest > maxConcurrency || len(down.attempts) > 10 {
			t.Errorf("%d concurrent requests; %d to the endpoint that is down", good.busiest, len(down.attempts))
		}
		if commits := w.Applied() - index - entries; commits > 5 {
			t.Errorf("%d log entries record the progress", commits)
		}
		if s := w.dispatcher.Stats(); s.Delivered != 6000 || s.Failed != uint64(len(down.attempts)) || s.States[api.WebhookFailing] != 1 {
			t.Errorf("%+v", s)
		}
	})
}

func TestConcurrencyIsShared(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var all []*receiver
		for i := range 8 {
			// The latencies differ, because endpoints that are idle at the same instant have no share.
			all = append(all, w.add(api.Webhook{ID: fmt.Sprint(i)}, &receiver{latency: 10*time.Second + time.Duration(i)*7*time.Millisecond}))
		}
		w.pin(home, 300)
		w.pass(55 * time.Second)
		total := 0
		for _, r := range all {
			total += r.active
		}
		if total <= sharedConcurrency/2 || total > len(all)*sharedConcurrency/(len(all)-1) {
			t.Errorf("%d requests are in progress", total)
		}
	})
}

func TestRetrySchedule(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		r := w.add(api.Webhook{ID: "h"}, &receiver{respond: responding(http.StatusInternalServerError)})
		w.pin(home, 1)
		w.pass(20 * time.Second)
		list, status := w.failures("h"), w.status("h")
		if len(list) != 1 || list[0].Attempts != 2 || list[0].Type != api.EventPinAccepted || !strings.Contains(list[0].Error, "500") ||
			status.State != api.WebhookFailing || status.Retrying != 1 || status.Cursor != w.LastEvent() {
			t.Fatalf("%+v; status %+v", list, status)
		}
		w.locked(func() { w.floor = w.LastEvent() }) // a retry does not need the event log
		w.elect()
		w.pass(90 * time.Hour)
		if len(r.attempts) != len(retryDelays)+1 || len(r.bodies) != 1 {
			t.Fatalf("%d attempts with %d IDs", len(r.attempts), len(r.bodies))
		}
		for i, delay := range retryDelays {
			if got := r.attempts[i+1].Sub(r.attempts[i]); got < delay-time.Second || got > delay+delay/10 {
				t.Errorf("retry %d came after %s, want %s", i+1, got, delay)
			}
		}
		if list, status = w.failures("h"), w.status("h"); !list[0].NextAttempt.IsZero() || status.Abandoned != 1 || status.Retrying != 0 {
			t.Fatalf("%+v; status %+v", list, status)
		}
		w.locked(func() { r.respond = nil })
		w.apply(retry("h"))
		w.pass(2 * time.Second)
		w.expect(r, 1, 1)
		if status = w.status("h"); len(w.failures("h")) != 0 || status.Abandoned != 0 || status.Delivered != 1 || status.State != api.WebhookActive {
			t.Errorf("status %+v", status)
		}
	})
}

func TestEarlyRetriesDoNotLengthenTheDelay(t *testing.T) {
	for age, want := range map[time.Duration]time.Duration{time.Second: 5 * time.Second, time.Minute: 5 * time.Minute, 100 * time.Hour: 24 * time.Hour} {
		if got := retryDelay(20, age); got != want {
			t.Errorf("after %s: %s, want %s", age, got, want)
		}
	}
}

// During an outage the endpoint gets a request a minute. Afterwards it gets everything, without waiting for
// the retry schedule.
func TestOutage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		r := w.add(api.Webhook{ID: "h"}, &receiver{latency: time.Millisecond, respond: responding(0)})
		w.pin(home, 2000)
		w.pass(3 * time.Hour)
		if len(r.attempts) > 200 || w.status("h").Abandoned > 0 {
			t.Errorf("%d attempts; status %+v", len(r.attempts), w.status("h"))
		}
		w.locked(func() { r.respond = nil })
		w.pass(maxPause + 2*time.Second)
		if w.expect(r, 1, 2000) > 0 || len(w.failures("h")) > 0 {
			t.Errorf("messages were repeated, or %d are still listed", len(w.failures("h")))
		}
	})
}

// Messages that the endpoint always rejects fill the failure list, but cannot hold up the others for long.
func TestRejectedMessages(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const rejected = maxRetrying + 200
		r := w.add(api.Webhook{ID: "h"}, &receiver{latency: time.Millisecond, respond: func(m api.WebhookMessage) Result {
			if n, _ := strconv.Atoi(m.Data.Name); n%2 == 0 {
				return responding(http.StatusBadRequest)(m)
			}
			return Result{Status: http.StatusOK}
		}})
		w.pin(home, 2*rejected)
		w.pass(10 * time.Minute)
		s := w.status("h")
		if len(r.accepted) != rejected || s.Retrying > maxRetrying || s.Retrying+s.Abandoned != rejected || s.Abandoned < 200 ||
			len(w.failures("h")) != int(s.Retrying)+maxAbandoned {
			t.Errorf("%d accepted, %d listed; status %+v", len(r.accepted), len(w.failures("h")), s)
		}
	})
}

func TestGoneDisables(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		r := w.add(api.Webhook{ID: "h"}, &receiver{respond: responding(http.StatusGone)})
		w.pin(home, 1)
		w.pass(2 * time.Second)
		w.pin(home, 9)
		w.pass(time.Minute)
		w.elect()
		if w.pass(time.Minute); len(r.attempts) != 1 || w.status("h").State != api.WebhookDisabled {
			t.Fatalf("%d attempts; status %+v", len(r.attempts), w.status("h"))
		}
		w.locked(func() { r.respond = nil })
		w.apply(retry("h"))
		w.pass(2 * time.Second)
		w.expect(r, 1, 10)
	})
}

func TestRetryAfterPauses(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		r := w.add(api.Webhook{ID: "h"}, &receiver{respond: func(api.WebhookMessage) Result {
			return Result{Status: http.StatusTooManyRequests, Problem: "busy", RetryAfter: time.Minute}
		}})
		w.pin(home, 1)
		w.pass(time.Second)
		w.locked(func() { r.respond = nil })
		w.pin(home, 1)
		if w.pass(58 * time.Second); len(r.attempts) != 1 {
			t.Errorf("%d attempts during the pause", len(r.attempts))
		}
		w.pass(2 * time.Second)
		w.expect(r, 1, 2)
	})
}

func TestGapIsReported(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.depose()
		r := w.add(api.Webhook{ID: "h"}, &receiver{})
		after := w.LastEvent()
		w.pin(home, 5)
		w.floor = w.LastEvent()
		w.pin(home, 2)
		w.elect()
		w.pass(time.Second)
		w.expect(r, 6, 7)
		at := slices.IndexFunc(r.accepted, func(m api.WebhookMessage) bool { return m.Type == api.EventWebhookGap })
		if at < 0 || r.accepted[at].Data.ID != w.floor || !strings.Contains(r.accepted[at].Data.Message, after.String()) {
			t.Errorf("messages: %+v", r.accepted)
		}
		if s := w.status("h"); s.Gaps != 1 || s.LastGap.IsZero() || w.dispatcher.Stats().Gaps != 1 {
			t.Errorf("status %+v", s)
		}
	})
}

// The cursor passes the events that a webhook does not select, so their removal from the log is no gap.
func TestSkippedEventsLeaveNoGap(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		r := w.add(api.Webhook{ID: "h", Types: []api.EventType{api.EventPinFailed}}, &receiver{})
		w.pass(time.Second)
		w.pin(home, 1000)
		w.pass(skipCommits * commitInterval)
		w.locked(func() { w.floor = w.LastEvent() })
		w.elect()
		if w.pass(time.Minute); len(r.attempts) > 0 {
			t.Errorf("messages: %+v", r.accepted)
		}
	})
}

func TestRemovedNamespaceGetsNoEventsOfItsSuccessor(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.apply(createNamespace("a"))
		r := w.add(api.Webhook{ID: "h", Namespace: "a"}, &receiver{})
		w.pass(time.Second)
		w.apply(state.RemoveNamespaceCommand{Name: "a", At: time.Now()}.Encode(), createNamespace("a"))
		w.pin("a", 1)
		if w.pass(time.Minute); len(r.attempts) > 0 || len(w.dispatcher.running()) > 0 {
			t.Errorf("messages: %+v", r.accepted)
		}
	})
}

// INV-CURSOR: no event is lost while leaders change, commits fail and the receiver fails, all at random.
func TestRandomFaults(t *testing.T) {
	for seed := range uint64(5) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				random, faults := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
				r := w.add(api.Webhook{ID: "h"}, &receiver{})
				for range 40 {
					w.locked(func() {
						failing := []float64{0, 0, 0.3, 1}[random.IntN(4)]
						r.latency, w.logErr = time.Duration(random.IntN(1500))*time.Millisecond, nil
						r.respond = func(m api.WebhookMessage) Result {
							if faults.Float64() < failing {
								return responding(http.StatusBadGateway)(m)
							}
							return Result{Status: http.StatusOK}
						}
						if random.IntN(5) == 0 {
							w.logErr = api.ErrUnknownOutcome
						}
					})
					w.pin(home, random.IntN(100))
					w.pass(time.Duration(random.IntN(4000)) * time.Millisecond)
					if fault := random.IntN(10); fault < 3 {
						w.elect()
					} else if fault == 3 {
						w.apply(retry("h"))
					}
				}
				w.locked(func() { r.respond, w.logErr = nil, nil })
				w.pass(time.Hour)
				w.expect(r, 1, w.pins)
				if s := w.status("h"); s.Retrying != 0 || len(w.failures("h")) > 0 || s.Cursor != w.LastEvent() {
					t.Errorf("status %+v", s)
				}
			})
		})
	}
}

func TestLargeProgressIsSplit(t *testing.T) {
	large := state.WebhookProgress{ID: "large", Status: &api.WebhookStatus{}, Remove: []string{"old"}}
	for i := range maxRetrying {
		large.Put = append(large.Put, state.WebhookFailure{WebhookFailure: api.WebhookFailure{ID: fmt.Sprint(i)}, Body: bytes.Repeat([]byte("x"), 8<<10)})
	}
	stored, statuses := 0, 0
	for _, command := range packProgress([]state.WebhookProgress{large, {ID: "small", Status: &api.WebhookStatus{}}}) {
		if size := len(command.Encode()); size > 512<<10 {
			t.Errorf("a command has %d bytes", size)
		}
		for _, p := range command.Webhooks {
			if stored += len(p.Put) + len(p.Remove); p.Status != nil {
				if statuses++; stored != maxRetrying+1 {
					t.Errorf("the status of %s follows only %d changes", p.ID, stored)
				}
			}
		}
	}
	if statuses != 2 {
		t.Errorf("%d statuses", statuses)
	}
}
