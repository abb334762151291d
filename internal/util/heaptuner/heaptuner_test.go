package heaptuner

import (
	"runtime"
	"runtime/debug"
	"testing"
	"time"
)

func TestPercentFor(t *testing.T) {
	const room = 64 << 20
	for _, test := range []struct {
		live uint64
		want int
	}{
		{0, 2000}, {1 << 20, 2000}, {32 << 20, 200}, {40 << 20, 160}, {64 << 20, 100}, {100 << 20, 60}, {128 << 20, 50}, {1 << 30, 10},
	} {
		if got := percentFor(test.live, room); got != test.want {
			t.Errorf("with %d bytes in use: %d, want %d", test.live, got, test.want)
		}
	}
}

func TestHeadroomFor(t *testing.T) {
	const mib, busy = 1 << 20, 64 << 20
	before := heap{at: time.Unix(100, 0), allocated: 1 << 40}
	for name, test := range map[string]struct {
		took                             time.Duration
		allocated, live, scannable, want uint64 // MiB
	}{
		"busy":                   {time.Second, 64, 40, 20, 64},
		"no time has passed":     {0, 16, 40, 20, 64},
		"moderate":               {10 * time.Second, 64, 40, 20, 32},
		"idle":                   {2 * time.Minute, 10, 40, 20, 16},
		"large without pointers": {time.Second, 64, 400, 20, 64},
		"large and very busy":    {time.Second / 8, 64, 400, 20, 100},
		"small and very busy":    {time.Second / 8, 64, 130, 20, 64},
		"large with pointers":    {2 * time.Minute, 10, 400, 300, 150},
	} {
		now := heap{at: before.at.Add(test.took), allocated: before.allocated + test.allocated*mib, live: test.live * mib, scannable: test.scannable * mib}
		if got := headroomFor(before, now, busy); got != test.want*mib {
			t.Errorf("%s: %d MiB, want %d", name, got/mib, test.want)
		}
	}
}

func TestTuner(t *testing.T) {
	r := &tuner{bytes: 128 << 20} // with no earlier reading, the process counts as quiet
	r.watch()
	// The cleanup runs shortly after the collection.
	for set := false; !set; {
		runtime.GC()
		r.mu.Lock()
		if set = r.percent != 0; set {
			if got := debug.SetGCPercent(r.percent); got != r.percent || got <= defaultPercent {
				t.Errorf("%d percent are set, want %d, for the little that a test uses", got, r.percent)
			}
			if want := percentFor(r.last.live, r.bytes/quietShare); r.percent != want {
				t.Errorf("%d percent for %d bytes in use, want %d", r.percent, r.last.live, want)
			}
		}
		r.mu.Unlock()
	}
	r.stop()
	for range 3 {
		runtime.GC()
	}
	if got := debug.SetGCPercent(defaultPercent); got != defaultPercent {
		t.Errorf("%d percent after the end", got)
	}
}
