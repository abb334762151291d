package gc

import (
	"math"
	"time"
)

// floors bounds the unpinned content that an incomplete pin may depend on.
type floors struct {
	floor uint64    // the pin may depend on anything unpinned after this index
	firm  uint64    // floor, ignoring what was inherited through empty pins; at least floor
	since time.Time // when an empty pin first passed on floor, if it is below firm
}

func floorsAt(index uint64) floors { return floors{floor: index, firm: index} }

// inherit lowers f to the floors of an unpinned pin.
func (f *floors) inherit(from floors) {
	if from.floor < f.floor || from.floor == f.floor && from.since.Before(f.since) {
		f.floor, f.since = from.floor, from.since
	}
	f.firm = min(f.firm, from.firm)
}

// passedOn returns the floors that other pins inherit when a pending pin is unpinned. Empty pins
// pass a floor on for at most absentLimit; otherwise a client that keeps pinning and unpinning
// unobtainable CIDs would block GC forever.
func (f floors) passedOn(empty bool) floors {
	if !empty {
		return f
	}
	if f.floor == f.firm || time.Since(f.since) >= absentLimit {
		f.floor, f.since = f.firm, time.Now()
	}
	f.firm = math.MaxUint64
	return f
}
