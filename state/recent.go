package state

// recentPins is the minimum number of recently changed pins to cache. It covers several large
// entries, because followers of the change feed read the pins right after Apply.
const recentPins = 16_384

// recentBytes bounds the size of the cached values and takes precedence over recentPins. A typical
// value has a few hundred bytes, the largest 20 KiB.
const recentBytes = 8 << 20

// recentCache caches the encoded values of recently written or removed pins. The values are
// immutable. It is not replicated state: a miss is read from the database.
//
// When the young map is full it replaces the old one, which makes eviction almost free.
type recentCache struct {
	young, old map[string][]byte // by CID; a nil value marks a removed pin
	bytes      int               // size of the values in young
}

func newRecent() recentCache {
	return recentCache{young: map[string][]byte{}, old: map[string][]byte{}}
}

// get returns the cached value of a CID, which is nil if the pin was removed.
func (r *recentCache) get(cid string) (value []byte, known bool) {
	if value, known = r.young[cid]; !known {
		value, known = r.old[cid]
	}
	return value, known
}

func (r *recentCache) put(cid string, value []byte) {
	if len(r.young) >= recentPins || r.bytes+len(value) > recentBytes/2 {
		r.young, r.old, r.bytes = r.old, r.young, 0
		clear(r.young)
	}
	r.bytes += len(value) - len(r.young[cid])
	r.young[cid] = value
}
