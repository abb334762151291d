package rebalance

import "testing"

// The largest pins that fit are moved, if there are enough of them.
func TestMinSizeToMove(t *testing.T) {
	s := &sizeHistogram{}
	for range 1000 {
		s.add(100)
	}
	for range 10 {
		s.add(10_000)
	}
	s.add(1 << 40)
	for toGo, want := range map[uint64]uint64{
		50_000:  8192, // 10,000 is in 8,192 to 16,383
		100_000: 64,
		1 << 30: 1,
		90:      1,
		1:       1,
		0:       1,
	} {
		if got := s.minSizeToMove(toGo); got != want {
			t.Errorf("%d bytes shall go: pins from %d bytes on, want %d", toGo, got, want)
		}
	}
}
