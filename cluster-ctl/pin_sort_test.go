package main

import (
	"errors"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestSortBySize(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var pins []api.SizedPin
	for i := range 200 {
		pin := api.SizedPin{Pin: api.Pin{Revision: uint64(i)}}
		if size := random.Uint64N(20); size > 0 {
			pin.Bytes = &size
		}
		pins = append(pins, pin)
	}
	var want []uint64 // by size from 19 down to unknown, and in the order of the input within a size
	for size := 19; size >= 0; size-- {
		for _, pin := range pins {
			if pin.Bytes == nil && size == 0 || pin.Bytes != nil && *pin.Bytes == uint64(size) {
				want = append(want, pin.Revision)
			}
		}
	}
	for _, limit := range []int{0, 1, 7, 100, 199, 500} {
		var got []uint64
		for pin := range sorted(show.Values(pins...), largestFirst, limit) {
			got = append(got, pin.Revision)
		}
		if n := min(limit, len(want)); !slices.Equal(got, want[:n]) && (limit > 0 || !slices.Equal(got, want)) || len(got) == 0 {
			t.Errorf("limit %d: %v", limit, got)
		}
	}
}

func TestSortWithALimitKeepsFewItems(t *testing.T) {
	const items = 1 << 20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got, err := collect(sorted(func(yield func([8]int, error) bool) {
		for i := 0; i < items && yield([8]int{i}, nil); i++ {
		}
	}, func(a, b [8]int) int { return b[0] - a[0] }, 2))
	runtime.ReadMemStats(&after)
	if err != nil || len(got) != 2 || got[0][0] != items-1 || got[1][0] != items-2 {
		t.Errorf("%v, %v", got, err)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > items*64/4 {
		t.Errorf("%d bytes were allocated", allocated)
	}
}

// A sorted part of a listing would look complete.
func TestSortOfAFailedListing(t *testing.T) {
	broken := errors.New("broken")
	for item, err := range sorted(func(yield func(int, error) bool) { _ = yield(1, nil) && yield(0, broken) }, func(a, b int) int { return a - b }, 0) {
		if err != broken {
			t.Errorf("%d, %v", item, err)
		}
	}
}
