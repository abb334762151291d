package overview

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func TestAlertOfFormerLeader(t *testing.T) {
	run(t, func(w *world) {
		w.ongoing = []api.Event{{Type: api.EventPeerJoined, Peer: "a"}, {Type: api.EventAlertStarted, Alert: api.AlertStuck},
			{Type: api.EventAlertStarted, Alert: api.AlertBackup, Peer: "c"}}
	}, func(t *testing.T, w *world, s *Service) {
		expect := func(status api.HealthStatus, problems int) {
			t.Helper()
			got, err := s.CheckHealth(caller.Self(t.Context()))
			if err != nil || got.Status != status || len(got.Problems) != problems || problems > 0 && got.Problems[0].Name != api.AlertStuck {
				t.Errorf("want %s: %+v, %v", status, got, err)
			}
		}
		expect(api.HealthUnknown, 1)
		w.alerts = []api.Alert{{Name: api.AlertStuck, Peer: "b"}}
		expect(api.HealthDegraded, 1)
		w.alerts, w.ongoing = nil, w.ongoing[2:]
		expect(api.HealthHealthy, 0)
	})
}

func TestReplicasProblemIsShort(t *testing.T) {
	const count = "pins with fewer live copies than their minimum that no other peer can take: 2. "
	const advice = "Restart the peers that are down, free space on full ones, or add peers"
	first := "First: pin X needs at least 3 peers, but 2 can hold it; " + peer.ID("c").String() + " is down"
	run(t, func(w *world) {
		w.alerts = []api.Alert{{Name: api.AlertReplicas, Peer: "b", Detail: count + first, Remedy: advice, Message: count + first + ". " + advice}}
		w.repair.Sources = []api.RepairSource{{Reason: api.RepairLost, PinsLeft: new(uint64(2)), BelowMinimum: 2, Blocked: []string{count + advice + ". " + first, "other"}}}
	}, func(t *testing.T, _ *world, s *Service) {
		got, err := s.CheckHealth(api.WithCaller(t.Context(), api.Caller{Token: "1", Scopes: api.NewScopes(api.ScopeAdmin)}))
		if err != nil {
			t.Fatal(err)
		}
		if want := count + "First: pin X needs at least 3 peers, but 2 can hold it; c is down"; got.Problems[0].Message != want || got.Problems[0].Remedy != advice {
			t.Errorf("the message is %q", got.Problems[0].Message)
		}
		if waiting := got.Activities[0].Waiting; len(waiting) != 1 || waiting[0] != "other" {
			t.Errorf("the notes are %q", waiting)
		}
	})
}

// After an election, the log, the reports and the peers' answers can each have the leader's alert.
func TestLeaderAlertIsListedOnce(t *testing.T) {
	former, current := api.Alert{Name: api.AlertStuck, Peer: "b"}, api.Alert{Name: api.AlertStuck, Peer: "c", Detail: "current"}
	for name, reported := range map[string][]api.Alert{
		"not reported yet":     nil,
		"by the former leader": {former},
		"by both leaders":      {former, current},
		"with another subject": {{Name: api.AlertStuck, Peer: "c", Subject: "other"}},
	} {
		run(t, func(w *world) {
			w.leader, w.newAlert, w.alerts = "c", api.AlertStuck, reported
			w.ongoing = []api.Event{{Type: api.EventAlertStarted, Alert: api.AlertStuck}}
		}, func(t *testing.T, _ *world, s *Service) {
			got, err := s.CheckHealth(caller.Self(t.Context()))
			if err != nil || len(got.Problems) != 1 || got.Status != api.HealthDegraded || len(reported) == 2 && got.Problems[0].Message != current.Detail {
				t.Errorf("%s: %+v, %v", name, got.Problems, err)
			}
		})
	}
}
