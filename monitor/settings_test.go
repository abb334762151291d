package monitor

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// settingsCounter counts the copies of settings in reports and digests.
type settingsCounter struct {
	Sender
	copies *atomic.Int64
}

func (s settingsCounter) Report(ctx context.Context, to peer.ID, report api.PeerReport) (api.Digest, error) {
	digest, err := s.Sender.Report(ctx, to, report)
	s.copies.Add(int64(len(report.Settings)))
	for _, view := range digest.Peers {
		s.copies.Add(int64(len(view.Report.Settings)))
	}
	return digest, err
}

func TestSettingsAreSentOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c", "older")
		n.leader = "a"
		var copies atomic.Int64
		values := map[peer.ID]string{"a": "1", "b": "2", "c": "3"}
		for id := range values {
			deps := &n.monitors[id].deps
			deps.Sender = settingsCounter{deps.Sender, &copies}
			deps.Collect = func(context.Context) (report api.PeerReport) {
				n.do(func() { report.Settings = map[string]string{"key": values[id]} })
				return report
			}
		}
		defer n.run()()
		known := func(to peer.ID) (all string) {
			n.monitors[to].EachSettings(func(_ string, _ bool, values map[string]string) { all += values["key"] + "," })
			return all
		}
		expect := func(when, want string, sent int64) {
			t.Helper()
			n.after(time.Minute)
			if got, count := known(n.leader), copies.Swap(0); got != want || count != sent {
				t.Errorf("%s: the leader has %s after %d copies, want %s after %d", when, got, count, want, sent)
			}
		}
		expect("at the start", "1,2,3,", 2)
		expect("idle", "1,2,3,", 0)
		n.do(func() { values["c"] = "4" })
		expect("after a reload", "1,2,4,", 1)
		n.do(func() { n.leader = "b" })
		expect("after an election", "1,2,4,", 2)
		if got := known("a"); got != "" {
			t.Errorf("the former leader has %s", got)
		}
		n.do(func() { n.cut["c"] = true })
		expect("while a peer is down", "1,2,", 0)
		n.do(func() { n.cut["c"] = false })
		expect("after its return", "1,2,4,", 0)
		if _, err := n.monitors["b"].Receive(t.Context(), "c", api.PeerReport{Peer: "c", Process: 7}); err != nil || known("b") != "1,2," {
			t.Errorf("after a rollback, the leader has %s: %v", known("b"), err)
		}
	})
}
