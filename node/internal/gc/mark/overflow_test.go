package mark

import "testing"

// Both filters keep their keys. (INV-PINNED)
func TestOverflow(t *testing.T) {
	const keys = 1000
	var o overflow
	for i := range uint64(keys) {
		if i == keys/2 {
			o.count = overflowFirst
		}
		o.add(key{hi: i})
	}
	for i := range uint64(2 * keys) {
		if has := o.has(key{hi: i}); has != (i < keys) {
			t.Errorf("key %d is kept: %t", i, has)
		}
	}
}
