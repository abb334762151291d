package mover

import (
	"testing"
	"testing/synctest"
	"time"
)

// Non-urgent pins move at an eighth of the rate while users write. Pins below their minimum always
// move at the full rate.
func TestSlowdownWhileBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		busy := func() bool { return time.Since(begun) < 16*time.Second }
		r := &fakeSource{pins: testPins(burst/busySlowdown+16*100/busySlowdown+500, 1)}
		testMover(Budget{Pins: 100, Busy: busy}, r).Round(t.Context())
		if took := time.Since(begun).Round(time.Second); took != 21*time.Second {
			t.Errorf("200 pins at 12.5 in a second, and 500 at 100, took %s", took)
		}
		begun = time.Now()
		short := &fakeSource{pins: testPins(burst+1000, 1)}
		for i := range short.pins {
			short.pins[i].ReplicationFactorMin = 2
		}
		testMover(Budget{Pins: 100, Busy: busy}, short).Round(t.Context())
		if took := time.Since(begun).Round(time.Second); took != 10*time.Second {
			t.Errorf("1000 pins below their minimum at 100 in a second took %s", took)
		}
	})
}
