package state

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Compact fully compacts the database.
func (p *Pinset) Compact(ctx context.Context) error {
	return p.current().db.Compact(ctx, []byte{0}, []byte{255}, true)
}

// Flush flushes the memtable.
func (p *Pinset) Flush() error { return p.current().db.Flush() }

// SetLimits lets a test reach the limits sooner.
func (p *Pinset) SetLimits(requests, changes, indexes uint64, tokens int) {
	p.limits = limits{requests: requests, changes: changes, indexes: indexes, tokens: tokens, events: p.limits.events}
}

// SetEventLimit lowers the size of the event log.
func (p *Pinset) SetEventLimit(bytes uint64) { p.limits.events = bytes }

// ApplyUnpublished commits an entry and returns the function that publishes it.
func (p *Pinset) ApplyUnpublished(index uint64, commands [][]byte) (show func(), err error) {
	t := newTx(p.current(), index, p.limits, p.maxVersion)
	defer t.batch.Close()
	if err := t.execute(commands, make([]Result, len(commands))); err != nil {
		return nil, err
	}
	return t.publish, t.commit()
}

// SetSortLimit lowers the number of keys that a listing sorts in memory.
func (p *Pinset) SetSortLimit(keys int) { p.sortLimit = keys }

// FailDisk simulates a failed background write.
func (p *Pinset) FailDisk(err error) { p.current().fence.Fail(err) }

// BuildFilter builds the Bloom filter, as Survey does when it is due.
func (p *Pinset) BuildFilter(ctx context.Context) error { return p.build(ctx) }

// FilterComplete reports whether the Bloom filter covers all pins.
func (p *Pinset) FilterComplete() bool {
	g := p.current()
	g.filter.mu.RLock()
	defer g.filter.mu.RUnlock()
	return g.filter.set.IsComplete()
}

// Decode decodes a command as Apply does.
func Decode(command []byte) error { return decodeCommand(&statepb.Command{}, command, CommandVersion) }

// EmptyCache makes every read go to disk until the pinset is closed.
func (p *Pinset) EmptyCache() { p.cache.Reserve(int(p.cache.MaxSize())) }

// TableBytes returns the size of the database's live tables.
func (p *Pinset) TableBytes() int64 { return p.current().db.Metrics().Total().TablesSize }

// InvertBuffers inverts every stored value in Pebble's own memory, as if Pebble had reused that memory. A second call
// restores them. It returns the sum of the bytes that it found.
func (p *Pinset) InvertBuffers() (sum int, err error) {
	err = layout.ScanRange(p.current().db, []byte{0}, []byte{255}, func(_, value []byte) error {
		for i, b := range value {
			sum, value[i] = sum+int(b), ^b
		}
		return nil
	})
	return sum, err
}
