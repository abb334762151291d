package layout

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// Get returns a copy of a key's value and whether the key exists.
func Get(r pebble.Reader, key []byte) ([]byte, bool, error) {
	value, closer, err := r.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("read %q: %w", key[:1], err)
	}
	value = append(make([]byte, 0, len(value)), value...)
	return value, true, closer.Close()
}

// Scan calls fn for every key with the prefix, in order. The slices are valid only during the call.
func Scan(r pebble.Reader, prefix []byte, fn func(key, value []byte) error) error {
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: PrefixEnd(prefix)})
	if err != nil {
		return fmt.Errorf("read %q: %w", prefix[:1], err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err == nil {
			err = fn(it.Key(), value)
		}
		if err != nil {
			return errors.Join(err, it.Close())
		}
	}
	return errors.Join(it.Error(), it.Close())
}

// ScanFixed is like Scan for keys with exactly size bytes after the prefix. It passes fn the key
// without the prefix.
func ScanFixed(r pebble.Reader, prefix byte, size int, fn func(key, value []byte) error) error {
	return Scan(r, []byte{prefix}, func(key, value []byte) error {
		if len(key) != 1+size {
			return fmt.Errorf("key %x has %d bytes, want %d", key, len(key), 1+size)
		}
		return fn(key[1:], value)
	})
}
