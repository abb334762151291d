package events

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
)

// alertWorld is a new leader with the alerts that it sees and those that are recorded as started.
type alertWorld struct {
	observer *Observer
	alerts   []api.Alert
	recorded []api.Event
	resolved bool
}

func newAlertWorld(recorded ...api.Event) *alertWorld {
	w := &alertWorld{recorded: recorded}
	w.observer = &Observer{Self: "leader", elected: time.Now(), Alerts: func() []api.Alert { return w.alerts },
		Resolved: func(context.Context, string) bool { return w.resolved }}
	return w
}

// expect observes for a period, and checks the type of the first event; "" stands for none.
func (w *alertWorld) expect(t *testing.T, period time.Duration, want api.EventType) {
	t.Helper()
	var got api.EventType
	for end := time.Now().Add(period); got == "" && time.Now().Before(end); time.Sleep(observeInterval) {
		if events := w.observer.alertEvents(t.Context(), w.recorded); len(events) > 0 {
			got = events[0].Type
		}
	}
	if got != want {
		t.Errorf("within %s: event %q, want %q", period, got, want)
	}
}

// The alerts of one round can exceed a log entry. If the round failed for that, so would every later one.
func TestManyLongAlertsAreRecorded(t *testing.T) {
	log, alerts := newLocalLog(t), make([]api.Alert, 600)
	for i := range alerts {
		alerts[i] = api.Alert{Name: api.AlertDamage, Subject: strconv.Itoa(i), Message: strings.Repeat("x", maxMessage)}
	}
	o := &Observer{State: log.Pinset, Log: log, Wall: time.Now, Alerts: func() []api.Alert { return alerts },
		Views: func() []api.PeerView { return nil }, Repairs: func() []Repair { return nil }}
	for range 10 {
		if err := o.round(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	started, _, err := log.Events(api.EventID{}, api.EventFilter{Types: []api.EventType{api.EventAlertStarted}}, 3*len(alerts))
	if err != nil || len(started) != len(alerts) {
		t.Errorf("%d of %d alerts were recorded: %v", len(started), len(alerts), err)
	}
}

func TestStuckAlertSurvivesRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newAlertWorld(api.Event{Alert: api.AlertStuck})
		for range 3 {
			w.expect(t, time.Minute, "")
			w.alerts = []api.Alert{{Name: api.AlertStuck, Peer: "leader"}}
			w.expect(t, 15*time.Second, "")
			w.alerts = nil
		}
		w.expect(t, catalog.ScanDelay+time.Second, api.EventAlertEnded)
	})
}

func TestInheritedAlertEndsOnceResolved(t *testing.T) {
	for _, name := range []string{api.AlertStuck, api.AlertReplicas} {
		synctest.Test(t, func(t *testing.T) {
			w := newAlertWorld(api.Event{Alert: name})
			w.expect(t, 5*time.Second, "")
			w.resolved = true
			w.expect(t, 3*time.Second, api.EventAlertEnded)
		})
	}
}

func TestStartingNodeIsNoAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newAlertWorld()
		starting := []api.Alert{{Name: api.AlertIPFS, Peer: "a", Cause: api.CauseNodeNotOpen}}
		for range 3 {
			w.alerts = starting
			w.expect(t, 8*time.Second, "")
			w.alerts = nil
			w.expect(t, time.Second, "")
		}
		w.alerts = starting
		w.expect(t, alerts.NodeStartDelay+time.Second, api.EventAlertStarted)
		w.alerts = []api.Alert{{Name: api.AlertIPFS, Peer: "b", Cause: api.CauseNodeFailed}}
		w.expect(t, observeInterval, api.EventAlertStarted)
	})
}

func TestMaintenanceAlertContinuesUnderTheNextLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newAlertWorld(api.Event{Alert: api.AlertMaintenance, Subject: "a"})
		w.alerts = []api.Alert{{Name: api.AlertMaintenance, Peer: "leader", Subject: "a"}}
		w.expect(t, time.Minute, "")

		w = newAlertWorld(w.recorded...) // the window ended during the election
		w.expect(t, settleTime+time.Second, api.EventAlertEnded)
	})
}
