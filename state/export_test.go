package state

import "context"

// Compact makes the database as small as it becomes.
func (p *Pinset) Compact(ctx context.Context) error {
	return p.current().db.Compact(ctx, []byte{0}, []byte{255}, true)
}

// Flush writes a table of what is in memory.
func (p *Pinset) Flush() error { return p.current().db.Flush() }

// SetLimits lets a test reach the limits sooner.
func (p *Pinset) SetLimits(requests, changes, indexes uint64, tokens int) {
	p.limits = limits{requests: requests, changes: changes, indexes: indexes, tokens: tokens}
}

// ApplyHalf writes an entry and does not show it yet, which Apply does a moment later.
func (p *Pinset) ApplyHalf(index uint64, commands [][]byte) (show func(), err error) {
	t := newTx(p.current(), index, p.limits, p.maxVersion)
	defer t.batch.Close()
	if err := t.execute(commands, make([]Result, len(commands))); err != nil {
		return nil, err
	}
	return t.publish, t.commit()
}

// SetNarrow lets a test reach the limit of what is sorted in memory sooner.
func (p *Pinset) SetNarrow(keys int) { p.sortLimit = keys }

// FailDisk makes the database's disk fail, as a write in the background does.
func (p *Pinset) FailDisk(err error) { p.current().fence.Fail(err) }

// SurveyNow reads all keys, as Survey does when it is due.
func (p *Pinset) SurveyNow(ctx context.Context) error { return p.build(ctx) }

// Surveyed says whether it is known from memory which CIDs may be pinned.
func (p *Pinset) Surveyed() bool {
	g := p.current()
	g.filter.mu.RLock()
	defer g.filter.mu.RUnlock()
	return g.filter.set.Whole()
}
