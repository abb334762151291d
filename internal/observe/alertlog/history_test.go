package alertlog

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

var (
	self  = decode("12D3KooWGHTKzeT4KaLGLrbKKyT8zKrBPXAUBRzCAN6ZMDMo4M6M")
	other = decode("12D3KooWH3uVF6wv47WnArKHk5p6cvgCJEb74UTmxztmQDc298L3")
)

func decode(text string) peer.ID {
	id, err := peer.Decode(text)
	if err != nil {
		panic(err)
	}
	return id
}

// scene is a History with controllable alerts.
type scene struct {
	alerts  []api.Alert
	ongoing []api.Event
	path    string
	*History
}

func newScene(t *testing.T) *scene {
	s := &scene{path: filepath.Join(t.TempDir(), "alerts.json")}
	s.restart()
	return s
}

func (s *scene) restart() {
	s.History = Open(s.path, Deps{Self: self, Alerts: func() []api.Alert { return s.alerts }, Wall: time.Now,
		Ongoing: func() ([]api.Event, error) { return s.ongoing, nil }, Logger: slog.New(slog.DiscardHandler)})
}

func alert(name string, of peer.ID) api.Alert {
	return api.Alert{Name: name, Peer: of, TriggeredAt: time.Now()}
}

// advance sets the active alerts and lets time pass.
func (s *scene) advance(d time.Duration, alerts ...api.Alert) {
	s.alerts = alerts
	for range d / pollInterval {
		time.Sleep(pollInterval)
		s.poll()
	}
}

func (s *scene) text() string {
	var out []string
	for _, r := range s.Records() {
		state := "open"
		if r.EndedAt != nil {
			state = "for " + r.EndedAt.Sub(r.TriggeredAt).Truncate(10*time.Second).String()
		}
		out = append(out, fmt.Sprintf("%s %s", r.Name, state))
	}
	return strings.Join(out, ", ")
}

func (s *scene) expect(t *testing.T, want string) {
	t.Helper()
	if got := s.text(); got != want {
		t.Errorf("the history is %q, want %q", got, want)
	}
}

// An alert stays one record across restarts and leader changes.
func TestHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		s.advance(time.Minute, alert(api.AlertPing, other))
		s.advance(10 * time.Second) // the alert vanishes briefly
		s.expect(t, "ping open")
		s.advance(50*time.Second, alert(api.AlertPing, other))
		s.restart()
		s.advance(time.Minute, alert(api.AlertReplicas, self), alert(api.AlertPing, other))
		s.expect(t, "replicas open, ping open")
		s.advance(time.Minute, alert(api.AlertReplicas, other)) // raised by the new leader
		s.expect(t, "replicas open, ping for 3m0s")
		s.restart()
		s.expect(t, "replicas open, ping for 3m0s")
		s.advance(2*time.Minute, alert(api.AlertPing, other))
		s.expect(t, "ping open, replicas for 2m0s, ping for 3m0s")
	})
}

// A starting IPFS node raises no alert unless it takes too long.
func TestHistoryBeginsWithTheNode(t *testing.T) {
	for _, opensAfter := range []time.Duration{time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			end := time.Now().Add(opensAfter)
			broken := func() []api.Alert {
				if time.Now().Before(end) {
					return []api.Alert{{Name: api.AlertIPFS, Peer: self, Cause: api.CauseNodeNotOpen}}
				}
				return nil
			}
			h := Open("", Deps{Self: self, Alerts: broken, Logger: slog.New(slog.DiscardHandler)})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := h.Run(ctx); err != nil {
				t.Fatal(err)
			}
			if told := len(h.Records()) > 0; told != (opensAfter == time.Hour) {
				t.Errorf("of a node that opens after %s there is an alert: %v", opensAfter, told)
			}
		})
	}
}

// A peer without a leader does not end other peers' alerts.
func TestHistoryWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		s.advance(time.Minute, alert(api.AlertDiskLow, self), alert(api.AlertPing, other))
		s.advance(time.Hour, alert(api.AlertNoLeader, self))
		s.expect(t, "no_leader open, disk_low for 1m0s, ping open")
	})
}

// An alert that a leader has recorded ends when the leader ends it, whatever its delay.
func TestHistoryFollowsTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		s.ongoing = []api.Event{{Alert: api.AlertPing, Peer: other}, {Alert: api.AlertStuck}, {Alert: api.AlertDiskLow, Peer: self}}
		s.advance(time.Minute, alert(api.AlertStuck, other), alert(api.AlertPing, other), alert(api.AlertDiskLow, self))
		s.restart()
		s.advance(5 * time.Minute)
		s.expect(t, "stuck open, ping open, disk_low open")
		s.ongoing = s.ongoing[2:]
		s.advance(pollInterval, alert(api.AlertStuck, other)) // the view lags behind the log
		s.advance(pollInterval)
		s.expect(t, "stuck for 6m0s, ping for 6m0s, disk_low open")
		s.advance(time.Minute, alert(api.AlertNoLeader, self))
		s.expect(t, "no_leader open, stuck for 6m0s, ping for 6m0s, disk_low for 6m0s")
	})
}

func TestHistoryOfAnOlderRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		const record = `{"name":%q,"peer":%q,"value":"","expire":1,"valid":false,"weight":0,"partitionable":false,"received_at":0,` +
			`"triggered_at":"1999-12-31T23:00:00Z","message":"old","ended_at":%s}`
		file := fmt.Appendf(nil, "["+record+","+record+"]", "gc", self, `"1999-12-31T23:30:00Z"`, "ping", other, "null")
		if err := os.WriteFile(s.path, file, 0o600); err != nil {
			t.Fatal(err)
		}
		s.restart()
		s.advance(time.Minute, alert(api.AlertPing, other))
		s.advance(time.Minute)
		s.expect(t, "ping for 1h1m0s, gc for 30m0s")
	})
}

func TestHistoryIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		var many []api.Alert
		for i := range maxRecords + 10 {
			many = append(many, api.Alert{Name: api.AlertDamage, Peer: other, Subject: fmt.Sprint(i)})
		}
		s.advance(pollInterval, many...)
		s.advance(pollInterval, alert(api.AlertPing, other))
		if got := s.Records(); len(got) != maxRecords || got[0].Name != api.AlertPing {
			t.Errorf("%d records, the first %+v", len(got), got[0])
		}
	})
}
