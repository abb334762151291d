package state

import (
	"fmt"
	"testing"
)

// The cache is bounded by count and by bytes, and holds the latest value of each pin.
func TestRecentIsBounded(t *testing.T) {
	r := newRecent()
	large := make([]byte, 20<<10)
	all := map[string]int{}
	put := func(cid string, value []byte) {
		r.put(cid, value)
		all[cid] = len(value)
	}
	check := func(n int) {
		t.Helper()
		held := 0
		for _, part := range []map[string][]byte{r.young, r.old} {
			for _, value := range part {
				held += len(value)
			}
		}
		if held > recentBytes || len(r.young) > recentPins || len(r.old) > recentPins {
			t.Fatalf("after %d values: %d bytes of at most %d; %d and %d values", n, held, recentBytes, len(r.young), len(r.old))
		}
		for cid, size := range all {
			if got, known := r.get(cid); known && len(got) != size {
				t.Fatalf("%s has %d bytes, want %d", cid, len(got), size)
			}
		}
	}
	for n := range 5 * recentPins {
		value := large
		switch {
		case n >= recentPins && n < 4*recentPins:
			value = large[:10]
		case n%7 == 0:
			value = nil
		}
		put(fmt.Sprint(n), value)
		if n%5 == 0 {
			put(fmt.Sprint(n/2), large[:n%len(large)/100])
		}
		if got, known := r.get(fmt.Sprint(n)); !known || len(got) != len(value) && n > 0 {
			t.Fatalf("value %d was forgotten at once (%v, %d bytes)", n, known, len(got))
		}
		if n%5000 == 0 {
			check(n)
		}
		if _, known := r.get(fmt.Sprint(n - recentPins/2)); n == 4*recentPins-1 && !known {
			t.Error("a small value was forgotten early")
		}
	}
	check(5 * recentPins)
	if len(r.young)+len(r.old) < recentBytes/2/len(large)-1 {
		t.Errorf("only %d values are left", len(r.young)+len(r.old))
	}
}
