package backup

import "hash/maphash"

// Memory links two reads of the same file, where the first validates it and the second imports it.
// The second read detects entries that have changed and skips parsing those that the fast path
// parsed before (plain entries). It takes eight bytes per entry.
type Memory struct {
	seed     maphash.Seed
	sums     []textSum // by entry number; 0 if the entry was skipped
	complete bool      // the file was read to its end without problems
}

// NewMemory returns an empty record of entry checksums, with which an import detects a changed file.
func NewMemory() *Memory { return &Memory{seed: maphash.MakeSeed()} }

// textSum is the checksum of an entry's text. Its lowest bit is set if the fast path parsed the entry.
type textSum uint64

func (m *Memory) sum(text []byte, plain bool) textSum {
	sum := textSum(maphash.Bytes(m.seed, text)) &^ 1
	if plain {
		sum |= 1
	}
	return sum
}

// record stores the checksum of an accepted entry.
func (m *Memory) record(number int, text []byte, plain bool) {
	for len(m.sums) <= number {
		m.sums = append(m.sums, 0)
	}
	m.sums[number] = m.sum(text, plain)
}

// has reports whether the first read accepted an identical entry at this position.
func (m *Memory) has(number int, text []byte, plain bool) bool {
	return number < len(m.sums) && m.sums[number] == m.sum(text, plain)
}
