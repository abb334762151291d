package diskset

import "sync"

const (
	maxBadSectors = 10_000
	// countedFailures is how many failed reads of one position count towards maxReadErrors: a read and its retry.
	countedFailures = 2
)

// badSectors counts the failed reads of each position, so that repeated reads of one bad sector do not fence a disk.
type badSectors struct {
	mu       sync.Mutex
	failures map[position]int
}

type position struct {
	path   string
	offset int64
}

// add records a failed read, and reports whether its position was already known to be bad.
func (b *badSectors) add(path string, offset int64) (known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failures == nil || len(b.failures) >= maxBadSectors {
		b.failures = map[position]int{}
	}
	at := position{path, offset}
	b.failures[at]++
	return b.failures[at] > countedFailures
}
