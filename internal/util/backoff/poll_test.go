package backoff

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPollsWakeTogether(t *testing.T) {
	const ms = time.Millisecond
	for interval, unit := range map[time.Duration]time.Duration{
		100 * ms: 100 * ms, 250 * ms: 250 * ms, time.Second: time.Second, 1500 * ms: 500 * ms, time.Minute: time.Second,
	} {
		for start := time.Duration(0); start < time.Second; start += 37 * ms {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(start)
				var last time.Time
				for round := range 5 {
					time.Sleep(3 * ms) // the work of a round
					begun := time.Now()
					Poll(t.Context(), interval)
					if pause := time.Since(begun); pause > interval || pause < interval-unit/2 {
						t.Errorf("interval %s from %s: paused for %s", interval, start, pause)
					}
					if round >= 2 && time.Duration(time.Now().Nanosecond())%unit != 0 {
						t.Errorf("interval %s from %s: woke at %s", interval, start, time.Now())
					}
					if round >= 3 && time.Since(last) != interval {
						t.Errorf("interval %s from %s: the period is %s", interval, start, time.Since(last))
					}
					last = time.Now()
				}
			})
		}
	}
}
