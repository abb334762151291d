package monitor

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// runJudge runs the monitor of the leader a, whose followers are b and c.
func runJudge(t *testing.T, collect func(context.Context) api.PeerReport) *Monitor {
	m := New(Config{Self: "a"}, Deps{Sender: noReplies{}, Collect: collect,
		Leader: func() (peer.ID, bool) { return "a", true }, Members: func() []peer.ID { return []peer.ID{"a", "b", "c"} }})
	go func() { _ = m.Run(t.Context()) }()
	return m
}

type noReplies struct{}

func (noReplies) Report(context.Context, peer.ID, api.PeerReport) (api.Digest, error) {
	return api.Digest{}, nil
}

// verdictAfter repeats reports for some seconds, and returns a peer's state and the cause of its sickness.
func verdictAfter(t *testing.T, m *Monitor, seconds int, of peer.ID, reports ...api.PeerReport) string {
	for range seconds {
		for _, report := range reports {
			if _, err := m.Receive(t.Context(), report.Peer, report); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
	}
	view, _ := m.Lookup(of)
	if view.Sick == nil {
		return string(view.State)
	}
	return string(view.State) + " " + string(view.Sick.Cause)
}

func TestVerdictsOverTime(t *testing.T) {
	b := api.PeerReport{Peer: "b", Applied: 9, Vitals: api.Vitals{Links: []api.LinkLoss{{Peer: "a"}}}}
	lossy := api.Vitals{Links: []api.LinkLoss{{Peer: "a", Percent: 20}, {Peer: "b", Percent: 20}}}
	synctest.Test(t, func(t *testing.T) {
		m := runJudge(t, func(context.Context) api.PeerReport { return api.PeerReport{Applied: 9} })
		for i, step := range []struct {
			seconds int
			c       []api.PeerReport
			want    string
		}{
			{25, []api.PeerReport{{Peer: "c", Applied: 1}}, "up"},
			{25, []api.PeerReport{{Peer: "c", Applied: 2}}, "up"}, // slow, but advancing
			{8, []api.PeerReport{{Peer: "c", Applied: 2}}, "up lag"},
			{17, []api.PeerReport{{Peer: "c", Applied: 9}}, "up"},
			{1, []api.PeerReport{{Peer: "c", Applied: 9, Vitals: lossy}}, "up links"},
			{15, nil, "up links"}, // its reports are being retransmitted
			{20, nil, "down"},
		} {
			if got := verdictAfter(t, m, step.seconds, "c", append(step.c, b)...); got != step.want {
				t.Errorf("step %d: %s, want %s", i, got, step.want)
			}
		}
	})
}

func TestFollowerThatReceivesASnapshotIsNotSick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := runJudge(t, func(context.Context) api.PeerReport { return api.PeerReport{Applied: 9} })
		reports := []api.PeerReport{{Peer: "b", Applied: 9}, {Peer: "c", Applied: 1}}
		done := m.deps.Health.SendSnapshot("c")
		if got := verdictAfter(t, m, 300, "c", reports...); got != "up" {
			t.Errorf("during the transfer: %s", got)
		}
		done()
		if got := verdictAfter(t, m, 35, "c", reports...); got != "up lag" {
			t.Errorf("after it has failed: %s", got)
		}
	})
}

func TestReportsGoOnWhileAComponentWaitsForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		m := runJudge(t, func(context.Context) api.PeerReport {
			if time.Since(began) > 0 {
				<-t.Context().Done()
			}
			return api.PeerReport{}
		})
		defer m.deps.Health.TimeWrite("/data")()
		if got := verdictAfter(t, m, 60, "a"); got != "up disk" {
			t.Error(got)
		}
	})
}
