package bloom

import (
	"hash/maphash"

	"github.com/greatroar/blobloom"
)

// Set is a growable Bloom filter of the keys of a store. It avoids most lookups of absent keys,
// which are the most common and the slowest. It takes 14 to 28 bits per key.
//
// To fill it, call Begin, Add every key, and call Complete. Until then, as for the zero Set, May
// always returns true. Deleted keys remain until the next fill. Only May can be called
// concurrently.
type Set struct {
	seed      maphash.Seed
	layers    []*blobloom.Filter // each has twice the capacity of all earlier ones together; a large one, half
	remaining uint64             // unused capacity of the last layer
	added     uint64
	complete  bool // every key of the store has been added
}

const (
	minCapacity       = 1 << 16 // minimum capacity of the first layer, in keys
	largeCapacity     = 4 << 20 // from which unused capacity costs more than further layers
	falsePositiveRate = 0.002   // of a full layer
)

// Begin empties the set and sizes it for n keys. It grows if more are added.
func (s *Set) Begin(n uint64) {
	*s = Set{seed: maphash.MakeSeed()}
	s.grow(max(n+n/8, minCapacity))
}

func (s *Set) grow(capacity uint64) {
	s.remaining = capacity
	s.layers = append(s.layers, blobloom.NewOptimized(blobloom.Config{Capacity: capacity, FPRate: falsePositiveRate}))
}

// Complete declares that every key has been added since Begin. It has no effect after Forget.
func (s *Set) Complete() { s.complete = len(s.layers) > 0 }

// Forget resets the set to its zero value and frees its memory.
func (s *Set) Forget() { *s = Set{} }

// Add adds a key that the store has or is about to get.
func (s *Set) Add(key string) {
	if len(s.layers) == 0 || s.contains(key) {
		return
	}
	if s.remaining == 0 {
		s.grow(min(2*s.added, max(s.added/2, largeCapacity)))
	}
	s.layers[len(s.layers)-1].Add(maphash.String(s.seed, key))
	s.remaining--
	s.added++
}

// May reports whether the store may have a key. A false result is certain.
func (s *Set) May(key string) bool { return !s.complete || s.contains(key) }

func (s *Set) contains(key string) bool {
	hash := maphash.String(s.seed, key)
	for _, layer := range s.layers {
		if layer.Has(hash) {
			return true
		}
	}
	return false
}

// IsComplete reports whether the set covers every key of the store.
func (s *Set) IsComplete() bool { return s.complete }

// Stale reports whether the set holds so many deleted keys that it should be refilled. n is the
// number of keys that the store has now.
func (s *Set) Stale(n uint64) bool { return s.complete && s.added > 4*max(n, minCapacity) }
