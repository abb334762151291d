package spindisk

import (
	"testing"
	"time"
)

func TestCounts(t *testing.T) {
	var d drive
	d.write(0, 90e6)
	d.read(90e6+trackBytes, 45e6)
	before := d.Counts
	d.read(0, 40e6)
	d.write(40e6+trackBytes+1, 5e6)
	if want := (Counts{Seeks: 2, Read: 40e6, Written: 5e6}); before.Seeks != 0 || d.Since(before) != want {
		t.Errorf("counted %+v, then %+v", before, d.Since(before))
	}
	if d.Busy() != time.Second+2*seekTime {
		t.Errorf("busy for %s", d.Busy())
	}
}
