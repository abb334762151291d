package cluster

import (
	"context"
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
			{name: "of two clocks, the later", own: -day, others: []time.Duration{0}},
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
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			clock := peers.NewClock(peers.Deps{Monitor: d.Peers, Wall: time.Now})
			(&expiry.Expirer{State: d.State, Agreement: w.cluster.agreement, Clock: clock, Logger: d.Logger}).Run(ctx)
			days, err := d.State.DailyUsage("a", time.Time{}, time.Now().Add(48*time.Hour))
			if err != nil || len(days) != 3 || days[0].ByteHours < 23*200 || days[0].ByteHours > 24*200 ||
				days[1] != (api.DailyUsage{Day: "2000-01-02", ByteHours: 24 * 200}) {
				t.Errorf("after a write %s ahead: %+v, %v", ahead, days, err)
			}
		})
	}
}
