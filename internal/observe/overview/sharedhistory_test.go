package overview

import (
	"context"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestHistoryFollowsTheLeader(t *testing.T) {
	w, leaders := newWorld(), []api.Sample{{Pins: 1}}
	s := New(Deps{Self: "follower", Cluster: w, Raft: raftOf{w},
		HistoryOf: func(context.Context, peer.ID, api.HistoryRange) ([]api.Sample, error) { return leaders, nil }})
	s.inheritHistory(t.Context())
	leaders = append(leaders, api.Sample{Pins: 2})
	if got, err := s.sharedHistory(t.Context(), api.HistoryHour); err != nil || !slices.Equal(got, leaders) {
		t.Errorf("with a leader: %v, %v", got, err)
	}
	w.leader = ""
	if got, err := s.sharedHistory(t.Context(), api.HistoryDay); err != nil || !slices.Equal(got, leaders[:1]) {
		t.Errorf("without a leader: %v, %v", got, err)
	}
}
