package daemon

import (
	"context"
	"log/slog"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// Readiness names the startup stage, and the reason why a removed peer is not ready.
func TestReadinessBeforeAndOutside(t *testing.T) {
	membership := join.NewMembership(datadir.Peer{}, false, slog.New(slog.DiscardHandler))
	d := &Daemon{ready: make(chan struct{}), membership: membership}
	if got := d.Readiness(t.Context()); got.Ready || got.Stage == "" || got.Reasons[0].Name != api.AlertStarting {
		t.Errorf("a peer that does not even run is %+v", got)
	}
	d.setStage("opening the pinset")
	if got := d.Readiness(t.Context()); got.Ready || got.Stage != "opening the pinset" || !strings.Contains(got.Reasons[0].Message, "opening the pinset") {
		t.Errorf("a peer that starts is %+v", got)
	}
	synctest.Test(t, func(t *testing.T) {
		others := join.Others{HasLeader: func() bool { return false },
			Known:    func() ([]api.Member, error) { return []api.Member{{ID: "other", Name: "peer1"}}, nil },
			Standing: func(context.Context, peer.ID) (api.Standing, error) { return api.Standing{}, nil }}
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if err := membership.WatchStatus(ctx, pinsetOfMember{}, others); err != nil {
			t.Error(err)
		}
	})
	got := d.Readiness(t.Context())
	if got.Ready || len(got.Reasons) != 1 || got.Reasons[0].Name != api.AlertNotMember || !strings.Contains(got.Err().Error(), "it was removed") {
		t.Errorf("a removed peer is %+v", got)
	}
	if got := membership.Conditions(); len(got) != 1 || got[0].Name != api.AlertNotMember {
		t.Errorf("the alert of a removed peer is %+v", got)
	}
}

// pinsetOfMember is a stale pinset that still lists this peer.
type pinsetOfMember struct{ join.Pinset }

func (pinsetOfMember) Member(id peer.ID) (api.Member, bool, error) {
	return api.Member{ID: id}, true, nil
}
