package muxer

import (
	"math"
	"testing"
)

func TestInitialWindowFollowsTheMemoryLimit(t *testing.T) {
	for limit, want := range map[int64]uint32{64 << 20: 256 << 10, 1 << 30: 512 << 10, 2 << 30: 1 << 20, math.MaxInt64: 1 << 20} {
		if got := initialWindow(limit); got != want {
			t.Errorf("with a limit of %d: %d, want %d", limit, got, want)
		}
	}
}

func TestBlockedStreamsFitInMemory(t *testing.T) {
	for limit, want := range map[int64]int{0: 2560, 512 << 20: 2560, 1 << 30: 1280, 2 << 30: 1280, 3 << 30: 1920, math.MaxInt64: 2560} {
		if got := maxBlocked(2560, limit); got != want {
			t.Errorf("with a limit of %d: %d, want %d", limit, got, want)
		}
	}
}
