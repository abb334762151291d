package deciding

import (
	"testing"
	"time"
)

// Pins decided at the same moment get distinct times that stay near the clock, even if it jumps.
func TestMoments(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	var m creationClock
	seen := map[time.Time]bool{}
	for step, jump := range []time.Duration{0, 0, 5 * time.Microsecond, time.Hour, -300 * time.Nanosecond, -10 * time.Millisecond, -2 * time.Hour} {
		now = now.Add(jump)
		for range 3000 {
			at := m.next(now)
			if seen[at] || at.Nanosecond() == 0 || at.Nanosecond()%1000 != 0 || at.Sub(now).Abs() > maxClockLead {
				t.Fatalf("step %d: at %s a pin got %s", step, now, at)
			}
			seen[at] = true
		}
	}
}

// A page of ten can end at a millisecond boundary, even after a bulk write.
func TestCreationClockInBulkWrite(t *testing.T) {
	var m creationClock
	of := map[time.Time]int{}
	for range 1024 {
		of[m.next(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)).Truncate(time.Millisecond)]++
	}
	for at, n := range of {
		if n > 12 {
			t.Errorf("%d pins of %s", n, at)
		}
	}
}

// Older peers support only second precision.
func TestTruncateForVersion(t *testing.T) {
	exact := time.Date(2030, 1, 1, 0, 0, 0, 123456789, time.UTC)
	for version, want := range map[uint32]time.Time{4: exact.Truncate(time.Second), 5: exact.Truncate(time.Microsecond)} {
		if got := truncateForVersion(version, exact); !got.Equal(want) {
			t.Errorf("version %d: %s, want %s", version, got, want)
		}
	}
}
