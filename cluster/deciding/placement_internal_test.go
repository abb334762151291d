package deciding

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pins allocated after a peer's last report count as pending.
func TestToFetch(t *testing.T) {
	const id = peer.ID("a")
	stats := state.Stats{Everywhere: 2, Peers: map[peer.ID]uint64{id: 10}}
	known := func(n uint64) *uint64 { return &n }
	for name, test := range map[string]struct {
		report api.PeerReport
		want   uint64
	}{
		"of an earlier version": {api.PeerReport{PinQueue: 3}, 3},
		"nothing since":         {api.PeerReport{PinQueue: 3, PinsKnown: known(12)}, 3},
		"five since":            {api.PeerReport{PinQueue: 3, PinsKnown: known(7)}, 8},
		"some taken away since": {api.PeerReport{PinQueue: 3, PinsKnown: known(20)}, 3},
	} {
		test.report.Peer = id
		if got := toFetch(test.report, stats); got != test.want {
			t.Errorf("%s: %d, want %d", name, got, test.want)
		}
	}
}

// Data other than pins, such as garbage or an adopted repository, does not affect the mean size.
func TestMeanSize(t *testing.T) {
	const gib = 1 << 30
	holds := func(pins, bytes, repo uint64) api.PeerView {
		return api.PeerView{Report: api.PeerReport{Peer: "a", RepoBytes: repo, Held: &api.Held{Other: api.Amount{Pins: pins, Bytes: bytes}}}}
	}
	older := api.PeerView{Report: api.PeerReport{Peer: "older", RepoBytes: 4 * gib}}
	stats := state.Stats{Peers: map[peer.ID]uint64{"older": 2}}
	for name, test := range map[string]struct {
		views []api.PeerView
		want  float64
	}{
		"all hold some":       {[]api.PeerView{holds(1, gib, 500*gib), holds(1, 3*gib, 3*gib)}, 2 * gib},
		"one holds none":      {[]api.PeerView{holds(2, 2*gib, 2*gib), holds(0, 0, 500*gib)}, gib},
		"one does not tell":   {[]api.PeerView{older, holds(0, 0, 500*gib)}, 2 * gib},
		"nobody holds any":    {[]api.PeerView{holds(0, 0, 500*gib), holds(0, 0, 500*gib)}, maxInitialMeanSize},
		"nobody has anything": {[]api.PeerView{holds(0, 0, 1000), holds(0, 0, 1000)}, 2000},
	} {
		if got := meanSize(test.views, stats); got != test.want {
			t.Errorf("%s: %.0f bytes, want %.0f", name, got, test.want)
		}
	}
}
