package cluster

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/expiry"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
)

func TestAgreedTime(t *testing.T) {
	const day = 24 * time.Hour
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, nil)
		var own time.Duration
		w.restart(func(d *Deps) { d.Wall = func() time.Time { return time.Now().Add(own) } })
		for _, step := range []struct {
			name             string
			after, own, want time.Duration
			others           []time.Duration
		}{
			{name: "another is wrong", others: []time.Duration{0, day}},
			{name: "right after a jump", own: day, others: []time.Duration{0, 0}},
			{name: "a new leader without reports", after: time.Minute, own: day},
			{name: "with one report", after: time.Minute, own: day, others: []time.Duration{0}},
			{name: "all are set", after: time.Minute, own: day, others: []time.Duration{day, day}, want: day},
		} {
			time.Sleep(step.after)
			own, w.view[1].Report.Wall, w.view[2].Report.Wall = step.own, time.Time{}, time.Time{}
			for i, off := range step.others {
				w.view[i+1].Report.Wall = time.Now().Add(off)
			}
			if got := time.Until(w.cluster.Now()); got != step.want {
				t.Errorf("%s: %s ahead, want %s", step.name, got, step.want)
			}
		}
	})
}

func (w *tenantWorld) newExpirer(wall func() time.Time) *expiry.Expirer {
	d := w.cluster.deps
	raft := struct {
		Log
		Membership
	}{d.Log, d.Membership}
	clock := peers.NewClock(peers.Deps{Self: w.cluster.self, Monitor: d.Peers, Raft: raft, Wall: wall})
	return &expiry.Expirer{State: d.State, Agreement: w.cluster.agreement, Clock: clock, Logger: d.Logger}
}

func runBriefly(t *testing.T, e *expiry.Expirer) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	e.Run(ctx)
}

// A lone peer whose clock was set forward, as after a suspension, keeps the usage up to the new time.
func TestUsageAfterForwardJump(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		var skew time.Duration
		wall := func() time.Time { return time.Now().Add(skew) }
		w.restart(func(d *Deps) { d.Wall = wall })
		expirer := w.newExpirer(wall)
		for i := range 2 {
			skew = time.Duration(i) * 72 * time.Hour
			if err := w.add("a", i, 100); err != nil {
				t.Fatal(err)
			}
		}
		runBriefly(t, expirer)
		if days, err := expirer.State.DailyUsage("a", time.Time{}, wall()); err != nil || len(days) < 3 || days[1].ByteHours != 24*100 {
			t.Errorf("usage: %+v, %v", days, err)
		}
	})
}

// A record from the future keeps no old ones, and one from the past removes no recent ones.
func TestTrimMisdatedAudit(t *testing.T) {
	const year = 365 * 24 * time.Hour
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		var skew time.Duration
		w.restart(func(d *Deps) { d.Wall = func() time.Time { return time.Now().Add(skew) } })
		create := func(name string, ahead time.Duration) {
			skew = ahead
			if _, err := w.cluster.CreateNamespace(t.Context(), name, api.NamespaceChange{}); err != nil {
				t.Fatal(err)
			}
		}
		create("old-ahead", year)
		create("old", 0)
		time.Sleep(2 * time.Hour)
		create("ahead", year)
		create("recent", 0)
		create("behind", -year)
		expirer := w.newExpirer(time.Now)
		expirer.AuditRetention = time.Hour
		runBriefly(t, expirer)
		var kept []string
		for record, err := range expirer.State.Audit(t.Context(), api.AuditQuery{}) {
			if err == nil && record.Action == "namespace_create" {
				kept = append(kept, record.Namespace)
			}
		}
		if want := []string{"ahead", "recent", "behind"}; !slices.Equal(kept, want) {
			t.Errorf("kept the records of %q, want %q", kept, want)
		}
	})
}

// Usage that a wrong clock has counted into the future resumes, and no hour counts twice.
func TestUsageResumes(t *testing.T) {
	for _, ahead := range []time.Duration{72 * time.Hour, 2 * 365 * 24 * time.Hour} {
		tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
			var skew time.Duration
			w.restart(func(d *Deps) { d.Wall = func() time.Time { return time.Now().Add(skew) } })
			for i := range 2 {
				skew = time.Duration(i) * ahead
				if err := w.add("a", i, 100); err != nil {
					t.Fatal(err)
				}
			}
			skew = 0
			d := w.cluster.deps
			runBriefly(t, w.newExpirer(time.Now))
			days, err := d.State.DailyUsage("a", time.Time{}, time.Now().Add(48*time.Hour))
			if err != nil || len(days) != 3 || days[0].ByteHours < 23*200 || days[0].ByteHours > 24*200 ||
				days[1] != (api.DailyUsage{Day: "2000-01-02", ByteHours: 24 * 200}) {
				t.Errorf("after a write %s ahead: %+v, %v", ahead, days, err)
			}
		})
	}
}
