package gc

import (
	"math"
	"time"
)

// floors says which unpinned content an incomplete pin may depend on.
type floors struct {
	floor uint64    // the pin may depend on anything that was unpinned after this index
	firm  uint64    // the floor without what came through empty pins; at least floor
	since time.Time // when an empty pin first passed floor on, if that is below firm
}

func floorsAt(index uint64) floors { return floors{floor: index, firm: index} }

// inherit takes the floors that an unpinned pin passes on, where they are lower.
func (f *floors) inherit(from floors) {
	if from.floor < f.floor || from.floor == f.floor && from.since.Before(f.since) {
		f.floor, f.since = from.floor, from.since
	}
	f.firm = min(f.firm, from.firm)
}

// passedOn is what other pins inherit when a pending pin is unpinned. Empty pins pass a floor on
// for at most absentLimit, or clients that keep pinning and unpinning unobtainable CIDs would
// block GC for ever.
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
