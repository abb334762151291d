package join

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// fakeDrainer refuses some requests, and then completes the drain after some polls.
type fakeDrainer struct {
	refusals  int // before the drain begins
	left      uint64
	draining  bool
	cancelled bool // by an operator
	away      bool // the cluster does not respond
	removed   bool
	told      chan struct{} // closed on removal
}

func (h *fakeDrainer) Drain(_ context.Context, req api.DrainRequest) (api.Drain, error) {
	switch {
	case h.removed, h.away:
		return api.Drain{}, api.Errorf(api.CodeNoLeader, "nobody talks to a stranger")
	case req.Begin && h.refusals > 0:
		h.refusals--
		return api.Drain{}, api.Errorf(api.CodeConflict, "a pin would find no other place")
	case req.Begin:
		h.draining = true
	case req.Cancel, h.cancelled:
		h.draining = false
	}
	if h.draining && h.left > 0 {
		h.left--
	}
	return api.Drain{Peer: req.Peer, Draining: h.draining, Done: h.draining && h.left == 0, PinsLeft: h.left}, nil
}

func (h *fakeDrainer) RemovePeer(_ context.Context, req api.RemoveRequest) error {
	h.removed = true
	time.AfterFunc(3*leavePoll, func() { close(h.told) })
	if req.Force {
		return api.Errorf(api.CodeInvalid, "a peer that leaves forces nothing")
	}
	return api.Errorf(api.CodeUnavailable, "the answer was lost, and not the deed")
}

func TestDepart(t *testing.T) {
	always := func(gone bool) func(context.Context) (bool, error) {
		return func(context.Context) (bool, error) { return gone, nil }
	}
	for _, test := range []struct {
		name       string
		heirs      fakeDrainer
		scaledDown func(context.Context) (bool, error)
		stays, err string
		removed    bool
		note       bool // ScaledDown stays recorded
	}{
		{name: "a machine", heirs: fakeDrainer{left: 5}, removed: true},
		{name: "a machine that is needed", heirs: fakeDrainer{refusals: 1}, err: "no other place"},
		{name: "a machine whose drain is cancelled", heirs: fakeDrainer{left: 5, cancelled: true}, err: "cancelled"},
		{name: "a pod", heirs: fakeDrainer{left: 5}, scaledDown: always(true), removed: true, note: true},
		{name: "a pod that is needed for a while", heirs: fakeDrainer{refusals: 9, left: 5}, scaledDown: always(true), removed: true, note: true},
		{name: "a pod that is wanted again", heirs: fakeDrainer{left: 1000}, scaledDown: always(false), stays: "scaled up again"},
		{name: "a pod of a cluster that is being deleted", heirs: fakeDrainer{left: 5, away: true}, stays: "neither the cluster nor Kubernetes responds", note: true,
			scaledDown: func(context.Context) (bool, error) { return false, errors.New("403") }},
		{name: "a pod whose drain is cancelled", heirs: fakeDrainer{left: 5, cancelled: true}, scaledDown: always(true), err: "cancelled", note: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			own, err := datadir.Bootstrap(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				m := NewMembership(own, true, slog.New(slog.DiscardHandler))
				test.heirs.told = make(chan struct{})
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				go func() { _ = m.Watch(ctx, oneMember{changed: test.heirs.told}) }()
				synctest.Wait()
				logged := 0
				stays, err := m.Depart(ctx, Departure{Drainer: &test.heirs, ScaledDown: test.scaledDown, Progress: func(api.Drain) { logged++ }})
				if !strings.Contains(stays, test.stays) || (stays == "") != (test.stays == "") {
					t.Errorf("it stays because of %q, want %q", stays, test.stays)
				}
				if (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) {
					t.Errorf("%v, want %q", err, test.err)
				}
				if test.heirs.left > 0 && logged == 0 {
					t.Error("it says nothing meanwhile")
				}
				if why := m.Outside(); (why != nil) != test.removed || test.heirs.removed != test.removed {
					t.Errorf("removed: %v, outside because of %v", test.heirs.removed, why)
				}
				if test.stays != "" && test.heirs.draining {
					t.Error("it stays, and is drained still")
				}
			})
			after, err := datadir.LoadClusterInfo(own.Dir)
			if err != nil || after.Removed != test.removed || after.ScaledDown != test.note {
				t.Errorf("the folder remembers %+v, %v", after, err)
			}
		})
	}
}

// A peer that restarts before it has left cancels its drain.
func TestCancelDeparture(t *testing.T) {
	own, err := datadir.Bootstrap(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	own.Cluster.ScaledDown = true
	if err := own.Cluster.Save(own.Dir); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		m := NewMembership(own, true, slog.New(slog.DiscardHandler))
		m.dismissed.Store(true)
		if err := m.CancelDeparture(t.Context(), &fakeDrainer{away: true}); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("it was removed meanwhile: %v", err)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		m, h := NewMembership(own, true, slog.New(slog.DiscardHandler)), &fakeDrainer{left: 100, draining: true}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- m.CancelDeparture(ctx, h) }()
		time.Sleep(time.Minute)
		synctest.Wait()
		if h.draining {
			t.Error("it is drained still")
		}
		if after, err := datadir.LoadClusterInfo(own.Dir); err != nil || after.ScaledDown {
			t.Errorf("the folder remembers %+v, %v", after, err)
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
