package archive

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const day = 24 * time.Hour

// runAt makes a snapshot after some writes to the log, and leaves the archive's clock off by skew.
func runAt(t *testing.T, a *Archive, c *cluster, writes uint64, skew time.Duration) string {
	t.Helper()
	c.writes += writes
	a.options.Now = func() time.Time { return time.Now().Add(skew) }
	return run(t, a, c).ID
}

// wantNoLatest checks that the archive leaves the choice to the user, and that it names each of the parts.
func wantNoLatest(t *testing.T, a *Archive, parts ...string) {
	t.Helper()
	_, err := a.Find(t.Context(), Latest)
	for _, part := range append(parts, remedyChoose) {
		wantError(t, err, part)
	}
}

func TestNoLatestIfAnotherMayBeNewer(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		first, second time.Duration
		writes        uint64
		corrupt       []int
		want          string // the error
	}{
		"newest corrupt":          {corrupt: []int{1}, want: "may be the latest"},
		"oldest corrupt":          {first: -day, corrupt: []int{0}},
		"future and corrupt":      {first: day, corrupt: []int{1}, want: "may be the latest"},
		"oldest in the future":    {first: day, writes: 1, want: "log index"},
		"future with equal index": {first: day, want: "in the future"},
		"newest in the past":      {second: -day, writes: 1, want: "log index"},
		"newest in the future":    {second: day, writes: 1},
		"reader behind":           {first: day, second: day},
	} {
		t.Run(name, func(t *testing.T) {
			c, m := newCluster(1), newMemory()
			a := open(t, m)
			ids := []string{runAt(t, a, c, 0, test.first), runAt(t, a, c, test.writes, test.second)}
			for _, i := range test.corrupt {
				m.flip(snapshotName(ids[i]), 30)
			}
			if test.want != "" {
				wantNoLatest(t, open(t, m), append(ids, test.want)...)
			} else if got, err := open(t, m).Find(t.Context(), Latest); err != nil || got.ID != ids[1] {
				t.Errorf("got %s of %v: %v", got.ID, ids, err)
			}
		})
	}
}

func TestWrongClockRemovesNoRecentSnapshot(t *testing.T) {
	t.Parallel()
	for _, skew := range []time.Duration{-400 * day, 400 * day} {
		for _, keep := range []api.BackupRetention{{Last: 1}, {Daily: 1}, {Within: 7 * day}} {
			c, a := newCluster(1), open(t, newMemory())
			old := runAt(t, a, c, 1, -30*day)
			runAt(t, a, c, 1, -day)
			if runAt(t, a, c, 1, skew); skew < 0 {
				a.options.Now = time.Now
			}
			result, err := a.Prune(t.Context(), PruneOptions{Keep: keep})
			if check(t, err); !slices.Equal(result.Removed, []string{old}) {
				t.Errorf("with a clock off by %s, %q removes %v, want %s", skew, keep, result.Removed, old)
			}
		}
	}
}
