package overview

import (
	"context"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// world is a healthy cluster of the peers a, b and c, as seen from a. b leads.
type world struct {
	stats       state.Stats
	members     []api.Member
	views       []api.PeerView
	alerts      []api.Alert
	ongoing     []api.Event
	webhooks    []api.Webhook
	leader      peer.ID
	frozen      peer.ID // does not answer calls
	newAlert    string  // raised by c since its last report
	queue       *uint64 // of each peer, when it is called
	repair      api.Repair
	repairCalls int
	maintenance api.Span
	rebalance   api.RebalanceOrder
}

func newWorld() *world {
	w := &world{leader: "b", repair: api.Repair{Leader: "b"}, stats: state.Stats{Pins: 16, Everywhere: 1, Peers: map[peer.ID]uint64{"a": 10, "b": 10, "c": 10}}}
	for _, name := range []string{"a", "b", "c"} {
		w.members = append(w.members, api.Member{ID: peer.ID(name), Name: name})
		w.views = append(w.views, api.PeerView{State: api.PeerUp, Report: api.PeerReport{Peer: peer.ID(name), Name: name, Version: "1",
			Wall: time.Now(), RepoBytes: 100, FreeBytes: 900, Held: &api.Held{Other: api.Amount{Pins: 11, Bytes: 70}},
			Workload: &api.Workload{Pinned: 11, Uptime: time.Hour}}})
	}
	return w
}

func (w *world) Alerts() []api.Alert            { return w.alerts }
func (w *world) Ongoing() ([]api.Event, error)  { return w.ongoing, nil }
func (w *world) Stats() state.Stats             { return w.stats }
func (w *world) Members() ([]api.Member, error) { return w.members, nil }
func (w *world) Maintenance() api.Span          { return w.maintenance }
func (w *world) Rebalance() api.RebalanceOrder  { return w.rebalance }
func (w *world) Policy() api.PolicyOrder        { return api.PolicyOrder{} }

func (w *world) Count(context.Context, api.PinFilter) (uint64, error) { return w.stats.Pins, nil }

func (w *world) Webhooks(string) iter.Seq2[api.StoredWebhook, error] {
	return func(yield func(api.StoredWebhook, error) bool) {
		for _, webhook := range w.webhooks {
			if !yield(api.StoredWebhook{Webhook: webhook}, nil) {
				return
			}
		}
	}
}

func (w *world) call(ctx context.Context, to peer.ID) error {
	if to == w.frozen || to == "" {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (w *world) Barrier(ctx context.Context) error { return w.call(ctx, w.leader) }

func (w *world) Repair(ctx context.Context) (api.Repair, error) {
	w.repairCalls++
	return w.repair, w.call(ctx, w.leader)
}

func (w *world) Peers(ctx context.Context) iter.Seq2[api.ID, error] {
	return func(yield func(api.ID, error) bool) {
		for _, m := range w.members {
			id := api.ID{ID: m.ID, PinQueue: w.queue}
			if m.ID == w.frozen {
				id.Error = w.call(ctx, m.ID).Error()
			} else if m.ID == "c" && w.newAlert != "" {
				id.Alerts = []string{w.newAlert}
			}
			if !yield(id, nil) {
				return
			}
		}
	}
}

type raftOf struct{ *world }

func (r raftOf) Leader() (peer.ID, bool) { return r.leader, r.leader != "" }

func (r raftOf) Members() (out []api.RaftMember) {
	for _, m := range r.members {
		out = append(out, api.RaftMember{ID: m.ID, Voter: m.ID != "c"})
	}
	return out
}

func (w *world) down(at int) {
	w.views[at].State = api.PeerDown
	w.alerts = append(w.alerts, api.Alert{Name: api.AlertPing, Peer: w.members[at].ID, PeerName: w.members[at].Name, Message: "down"})
}

// run calls test with a running service, in a bubble with a fake clock.
func run(t *testing.T, change func(*world), test func(*testing.T, *world, *Service)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		change(w)
		s := New(Deps{Self: "a", Cluster: w, Pinset: w, Raft: raftOf{w}, Wall: time.Now, View: func() []api.PeerView { return w.views }})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = s.Run(ctx) })
		defer running.Wait()
		defer cancel()
		test(t, w, s)
	})
}

func TestVerdicts(t *testing.T) {
	const healthy, unknown, degraded, critical = api.HealthHealthy, api.HealthUnknown, api.HealthDegraded, api.HealthCritical
	for _, test := range []struct {
		name              string
		change            func(*world)
		overview, checked api.HealthStatus
		summary           string // of the check
	}{
		{"healthy", func(*world) {}, healthy, healthy, "The cluster is healthy: 3 peers are up, with 16 pins."},
		{"fetching", func(w *world) { w.views[0].Report.Workload.Pinned = 2 }, healthy, healthy, "is healthy"},
		{"down", func(w *world) { w.down(2); w.frozen = "c" }, degraded, degraded, "The cluster is degraded: c is down."},
		{"just frozen", func(w *world) { w.frozen = "c" }, healthy, degraded, "c does not respond."},
		{"frozen leader", func(w *world) { w.frozen = "b" }, healthy, degraded, "b does not respond (and 1 more problem)."},
		{"no leader", func(w *world) { w.leader = "" }, critical, critical, "this peer cannot reach a leader"},
		{"suspect", func(w *world) { w.views[2].State = api.PeerSuspect }, degraded, degraded, "c is suspect"},
		{"stopped", func(w *world) { w.views[2].Report.Stopping = true }, degraded, degraded, "c has stopped"},
		{"stale view", func(w *world) { w.views[2].State = api.PeerUnknown }, unknown, unknown, "no current report of c"},
		{"new leader", func(w *world) { w.views[2].Report.Wall = time.Time{} }, unknown, unknown, "no current report of c"},
		{"no view", func(w *world) { w.views = nil }, unknown, unknown, "(and 2 more problems)"},
		{"no members", func(w *world) { w.members, w.stats = nil, state.Stats{} }, unknown, unknown, "member list"},
		{"failed replicas", func(w *world) { w.views[1].Report.Workload.Failed = 1200 }, degraded, degraded, "1,200 replicas could not be pinned"},
		{"removed holder", func(w *world) { w.stats.Peers["gone"] = 1 }, degraded, degraded, "1 replica is still allocated to removed peers"},
		{"unreported alert", func(w *world) { w.newAlert = api.AlertDiskFull }, healthy, degraded, "c is out of space"},
		{"future alert", func(w *world) { w.alerts = []api.Alert{{Name: "novel", PeerName: "b", Message: "m"}} }, degraded, degraded, "b has the alert novel"},
		{"missing disk", func(w *world) {
			for _, name := range []string{api.AlertDiskFull, api.AlertPinsLost, api.AlertDisk} {
				w.alerts = append(w.alerts, api.Alert{Name: name, PeerName: "b", Message: "m"})
			}
		}, degraded, degraded, "a disk of b needs attention (and 2 more problems)."},
		{"last copy", func(w *world) {
			w.down(2)
			w.alerts = append(w.alerts, api.Alert{Name: api.AlertLastCopy, Message: "m"})
		},
			critical, critical, "the only copies of some pins are on lost peers (and 1 more problem)."},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, test.change, func(t *testing.T, _ *world, s *Service) {
				began := time.Now()
				overview, err := s.Overview(caller.Self(t.Context()), "")
				if took := time.Since(began); err != nil || overview.Health.Status != test.overview || took >= 100*time.Millisecond {
					t.Errorf("overview after %s: %+v, %v", took, overview.Health, err)
				}
				verdict, err := s.CheckHealth(caller.Self(t.Context()))
				if took := time.Since(began); err != nil || verdict.Status != test.checked || !strings.Contains(verdict.Summary, test.summary) || took > 3*time.Second {
					t.Errorf("check after %s: %+v, %v", took, verdict, err)
				}
				for _, p := range verdict.Problems {
					if p.Summary == "" || p.Message == "" || p.Remedy == "" {
						t.Errorf("incomplete problem: %+v", p)
					}
				}
			})
		})
	}
}

func TestFigures(t *testing.T) {
	run(t, func(w *world) {
		w.stats.Peers["removed"] = 4
		w.views[0].Report.Workload = &api.Workload{Pinned: 5, Pinning: 2, Queued: 1, Failed: 1}     // has not seen 2 of its 11
		old := &w.views[1].Report                                                                   // of an older version
		old.Workload, old.PinsKnown, old.PinQueue, old.Held.Other.Pins = nil, new(uint64(11)), 3, 6 // so 2 have failed
		w.down(2)
	}, func(t *testing.T, _ *world, s *Service) {
		got, err := s.Overview(caller.Self(t.Context()), api.HistoryNone)
		if want := (api.ReplicaCounts{Allocated: 37, Pinned: 11, Pinning: 2, Queued: 6, Failed: 3, Unavailable: 15}); err != nil || got.Replicas != want || got.Pins != 16 {
			t.Errorf("%d pins, %+v, %v", got.Pins, got.Replicas, err)
		}
		if want := (api.Capacity{UsedBytes: 200, FreeBytes: 1800, PinnedBytes: 140}); got.Capacity != want || got.Peers[2].Capacity != nil || got.Capacity.Fill() != 0.1 {
			t.Errorf("%+v", got.Capacity)
		}
		if roles := got.Peers[0].Role + " " + got.Peers[1].Role + " " + got.Peers[2].Role; roles != "voter leader learner" {
			t.Error(roles)
		}
	})
}

func TestActivities(t *testing.T) {
	run(t, func(w *world) {
		w.members[0].Draining, w.members[1].Maintenance.Until = true, time.Now().Add(time.Hour)
		w.members[2].Maintenance.Until = time.Now().Add(-time.Hour)
		w.rebalance.Since, w.views[0].Report.Workload.Pinned = time.Now(), 8
		w.repair.Sources = []api.RepairSource{{Reason: api.RepairLost, PinsLeft: new(uint64(1500)), SecondsLeft: new(90.0)},
			{Reason: api.RepairShort, PinsLeft: new(uint64(0))}, {Reason: api.RepairDrain, Blocked: []string{"pin of a customer"}}}
	}, func(t *testing.T, w *world, s *Service) {
		for _, scope := range []api.Scope{api.ScopeMetrics, api.ScopeAdmin} {
			got, err := s.Overview(api.WithCaller(t.Context(), api.Caller{Token: "1", Scopes: api.NewScopes(scope)}), "")
			var summaries []string
			for _, activity := range got.Health.Activities {
				summaries = append(summaries, activity.Summary)
			}
			if err != nil || !slices.Equal(summaries, []string{"Replacing the replicas of lost peers: 1,500 pins left, about 1m30s.",
				"Draining a: 10 pins left.", "Rebalancing the peers.", "Fetching 3 replicas.", "Maintenance of b until 2000-01-01T01:00:00Z."}) {
				t.Fatalf("%q, %v", summaries, err)
			}
			if admin := scope == api.ScopeAdmin; (got.Health.Activities[1].Waiting != nil) != admin || (got.Repair.Sources[2].Blocked != nil) != admin {
				t.Errorf("scope %s: %+v", scope, got.Repair)
			}
		}
		if w.repairCalls != 1 {
			t.Errorf("the leader was asked %d times", w.repairCalls)
		}
		w.leader = "a"
		if got, err := s.Overview(caller.Self(t.Context()), ""); err != nil || got.Repair != nil {
			t.Errorf("progress of the former leader: %+v, %v", got.Repair, err)
		}
		w.leader, w.frozen = "b", "b"
		time.Sleep(repairMaxAge)
		if got, err := s.Overview(caller.Self(t.Context()), ""); err != nil || got.Repair != nil {
			t.Errorf("stale progress: %+v, %v", got.Repair, err)
		}
	})
}

func TestHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, views := newHistory(), newWorld().views
		record := func(pins uint64) api.Sample {
			time.Sleep(sampleInterval)
			h.record(time.Now(), pins, views)
			return h.hour[len(h.hour)-1]
		}
		total := func(at int) *api.Throughput { return &views[at].Report.Workload.Total }
		total(0).BytesIn = 5000 // before this peer started
		h.record(time.Now(), 0, nil)
		for i, step := range []struct {
			change func()
			want   uint64
		}{
			{func() {}, 0},
			{func() { total(0).BytesIn, total(1).BytesIn = 5030, 12 }, 42},
			{func() { total(0).BytesIn = 5010 }, 0}, // an older report
			{func() { total(0).BytesIn = 5031 }, 1},
			{func() { views[0].Report.Process, total(0).BytesIn = 2, 7 }, 7},
			{func() { views[2].Report.Peer, views[2].Report.Workload.Uptime, total(2).BytesIn = "joined", 3, 9 }, 9},
		} {
			step.change()
			if got := record(3); got.BytesIn != step.want || got.Seconds != 10 || got.Pins != 3 || got.UsedBytes != 300 {
				t.Errorf("step %d: %+v", i, got)
			}
		}
		const samples = 300*samplesPerStep - 6
		for i := range uint64(samples) {
			*total(1) = sum(*total(1), api.Throughput{ReplicasPinned: 1, BytesOut: 2})
			record(i + 1)
		}
		hour, _ := h.samples(api.HistoryHour)
		day, _ := h.samples(api.HistoryDay)
		want := api.Sample{Time: time.Now().UTC(), Seconds: 300, Pins: samples, UsedBytes: 300, Throughput: api.Throughput{ReplicasPinned: 30, BytesOut: 60}}
		if len(hour) != 360 || hour[0].Pins != samples-359 || len(day) != 288 || day[287] != want {
			t.Errorf("%d and %d samples, the last %+v", len(hour), len(day), day[len(day)-1])
		}
		if _, err := h.samples("week"); api.CodeOf(err) != api.CodeInvalid {
			t.Error(err)
		}
	})
}

func TestTraffic(t *testing.T) {
	var traffic Traffic
	recorder := httptest.NewRecorder()
	traffic.Count(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(w, io.MultiReader(r.Body, strings.NewReader("!!")))
		w.(http.Flusher).Flush()
	})).ServeHTTP(recorder, httptest.NewRequest(http.MethodPost, "/", strings.NewReader("hello")))
	if got := traffic.Workload(nil, 4).Total; got != (api.Throughput{ReplicasPinned: 4, BytesIn: 5, BytesOut: 7}) || !recorder.Flushed {
		t.Errorf("%+v, flushed %t", got, recorder.Flushed)
	}
}

func TestTenantProblemsAreApart(t *testing.T) {
	run(t, func(w *world) {
		w.views[0].Report.Workload = &api.Workload{Pinned: 8, Failed: 3, TenantFailed: 3}
		w.alerts = []api.Alert{{Name: api.AlertStuck, Peer: "b", Subject: api.SubjectTenants, Tenant: true}}
		w.ongoing = []api.Event{{Type: api.EventAlertStarted, Alert: api.AlertFollow, Subject: api.SubjectTenants}}
		w.webhooks = []api.Webhook{{Namespace: "acme", Status: api.WebhookStatus{State: api.WebhookFailing}}}
	}, func(t *testing.T, w *world, s *Service) {
		check := func(want api.HealthStatus) {
			t.Helper()
			if got, err := s.CheckHealth(caller.Self(t.Context())); err != nil || got.Status != want || len(got.TenantProblems) != 3 {
				t.Errorf("want %s: %+v, %v", want, got, err)
			}
			synctest.Wait()
		}
		check(api.HealthHealthy)
		w.ongoing = append(w.ongoing, api.Event{Type: api.EventAlertStarted, Alert: api.AlertStuck})
		check(api.HealthUnknown)
		w.views[0].Report.Workload.TenantFailed--
		check(api.HealthDegraded)
	})
}
