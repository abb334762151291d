package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const oneDay = 24 * time.Hour

// bootWithClock restarts the peer under test with a clock that is ahead by the returned duration.
func (w *tenantWorld) bootWithClock(ahead time.Duration) *time.Duration {
	w.restart(func(d *Deps) { d.Wall = func() time.Time { return time.Now().Add(ahead) } })
	return &ahead
}

func (w *tenantWorld) setView(i int, state api.PeerState, report api.PeerReport) {
	w.world.mu.Lock()
	defer w.world.mu.Unlock()
	report.Peer = testPeer(i)
	w.view[i] = api.PeerView{State: state, Report: report}
}

func (w *tenantWorld) tryExpiringPin(i int) error {
	return w.tryPin("a", i, api.PinOptions{ExpireAt: w.cluster.Now().Add(time.Hour)})
}

func (w *tenantWorld) hasClockAlert() bool {
	return slices.ContainsFunc(w.cluster.Alerts(), func(alert api.Alert) bool { return alert.Name == api.AlertClock })
}

func TestNewLeaderAwaitsOtherClocks(t *testing.T) {
	tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
		for i := 1; i < 3; i++ {
			w.setView(i, api.PeerSuspect, api.PeerReport{})
			time.AfterFunc(time.Duration(i)*time.Second, func() { w.setView(i, api.PeerUp, api.PeerReport{Wall: time.Now()}) })
		}
		w.bootWithClock(3 * oneDay)
		if off := time.Until(w.pin("a", 1, api.PinOptions{}).Pin.Timestamp); off.Abs() > time.Minute {
			t.Errorf("the first write is dated %s ahead", off)
		}
	})
}

func TestTwoClocksAtStart(t *testing.T) {
	for name, test := range map[string]struct {
		own, other, want time.Duration
		confirmed, trust bool
		refusal          api.Code
	}{
		"own is before the last write":   {own: -oneDay},
		"other is before the last write": {other: -oneDay},
		"own is years ahead":             {own: 800 * oneDay},
		"other kept running":             {own: oneDay, confirmed: true},
		"own is trusted":                 {other: oneDay, trust: true},
		"a small difference":             {other: time.Minute, want: time.Minute},
		"own may be ahead":               {own: oneDay, refusal: api.CodeConflict},
		"other may be ahead":             {other: oneDay, refusal: api.CodeConflict},
	} {
		tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
			w.setView(1, api.PeerUp, api.PeerReport{Wall: time.Now().Add(test.other), ClockAgreed: test.confirmed})
			w.cfg.TrustClock = test.trust
			w.bootWithClock(test.own)
			if got := time.Until(w.cluster.Now()); got != test.want {
				t.Errorf("%s: %s ahead, want %s", name, got, test.want)
			}
			wantCode(t, name, w.tryExpiringPin(1), test.refusal)
			w.pin("a", 2, api.PinOptions{})
		})
	}
}

func TestNothingExpiresByAnUncheckedClock(t *testing.T) {
	for name, test := range map[string]struct {
		peers        int
		ahead, after time.Duration
		expires      bool
	}{
		"the other peer is down":    {2, 3 * oneDay, 20 * time.Minute, false},
		"alone, before NTP has run": {1, 3 * oneDay, time.Minute, false},
		"alone, after a long stop":  {1, 3 * oneDay, 20 * time.Minute, true},
		"alone and years ahead":     {1, 800 * oneDay, 20 * time.Minute, false},
	} {
		tenants(t, test.peers, nil, func(t *testing.T, w *tenantWorld) {
			wantCode(t, name, w.tryExpiringPin(1), "")
			if test.peers > 1 {
				w.setView(1, api.PeerDown, api.PeerReport{})
			}
			w.bootWithClock(test.ahead)
			w.cluster.Now()
			time.Sleep(test.after)
			w.cluster.duties.Expire(t.Context())
			if expired := len(w.claims("a", 1)) == 0; expired != test.expires {
				t.Errorf("%s: expired is %v", name, expired)
			}
		})
	}
}

func TestLonePeerStartsWithAWrongClock(t *testing.T) {
	for _, wrong := range []time.Duration{-3 * oneDay, 800 * oneDay} {
		tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
			wantCode(t, "add", w.add("a", 1, 100), "")
			time.Sleep(5 * oneDay)
			w.unpin("a", 1)
			var ahead *time.Duration
			for range 2 {
				ahead = w.bootWithClock(wrong)
				wantCode(t, "add", w.add("a", 2, 1), "")
				wantCode(t, "a pin with an expiry", w.tryExpiringPin(3), api.CodeConflict)
				if off := time.Until(w.cluster.CredentialTime()); off < max(wrong, -time.Hour) {
					t.Errorf("credentials are checked %s ahead", off)
				}
				stop := w.lead()
				time.Sleep(2 * time.Minute)
				if stop(); !w.hasClockAlert() {
					t.Error("no alert")
				}
			}
			*ahead = 0
			wantCode(t, "after the clock was set", w.tryExpiringPin(3), "")
			if days, err := w.state.DailyUsage("a", time.Time{}, time.Now()); err != nil || len(days) != 6 || days[4].ByteHours != 2400 {
				t.Errorf("usage after a start %s ahead: %+v, %v", wrong, days, err)
			}
		})
	}
}

func TestLonePeerRecoversFromAStartInTheFuture(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		wantCode(t, "before", w.tryExpiringPin(1), "")
		ahead := w.bootWithClock(2 * time.Hour)
		wantCode(t, "add", w.add("a", 2, 100), "")
		stop := w.lead()
		time.Sleep(5 * time.Minute)
		stop()
		*ahead = 0
		stop = w.lead()
		for _, claims := range []int{1, 0} {
			if time.Sleep(30 * time.Minute); len(w.claims("a", 1)) != claims || w.hasClockAlert() {
				t.Errorf("%d claims, want %d; alerts: %+v", len(w.claims("a", 1)), claims, w.cluster.Alerts())
			}
		}
		stop()
		w.bootWithClock(0)
		wantCode(t, "after a restart", w.tryExpiringPin(3), "")
	})
}

// The last write does not show that the new time is right, because the old clock has dated it.
func TestAlertLastsAsLongAsTheClockWasSetBack(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		ahead := w.bootWithClock(0)
		w.cluster.Now()
		for _, back := range []time.Duration{2 * time.Hour, oneDay} {
			*ahead = -back
			for i, want := range []bool{true, true, false} {
				if w.hasClockAlert() != want {
					t.Errorf("check %d at %s: the alerts are %+v", i, *ahead, w.cluster.Alerts())
				}
				time.Sleep(back/2 + time.Minute)
			}
		}
	})
}
