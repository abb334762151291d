package mover

import (
	"testing"
	"testing/synctest"
	"time"
)

// A rate is accurate from the first second, and decays when moves stop.
func TestRates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var totals Totals
		want := func(when string, pins, bytes float64) {
			t.Helper()
			if now := totals.Picture(); now.PinsPerSecond != pins || now.BytesPerSecond != bytes {
				t.Errorf("%s: %v pins and %v bytes in a second, want %v and %v", when, now.PinsPerSecond, now.BytesPerSecond, pins, bytes)
			}
		}
		want("before anything moved", 0, 0)
		for range 120 {
			for range 5 {
				totals.addMoved()
				totals.addBytes(100)
			}
			time.Sleep(time.Second)
		}
		want("after two minutes", 5, 500)
		time.Sleep(29 * time.Second)
		if now := totals.Picture(); now.PinsPerSecond >= 3 || now.PinsPerSecond <= 2 {
			t.Errorf("half a minute later it is %v pins in a second", now.PinsPerSecond)
		}
		time.Sleep(time.Minute)
		want("a minute after the last", 0, 0)
		if now := totals.Picture(); now.Moved != 600 || now.Bytes != 60_000 {
			t.Errorf("in all: %+v", now)
		}
	})
}
