package adder

import "github.com/holdfast-ipfs/holdfast/internal/storage/scratch"

// spill pays for the memory of a collection until that is large enough to move to disk.
type spill struct {
	memory *reservation
	bytes  int
	table  *scratch.Table // nil while the collection is in memory
}

// grow accounts for n more bytes. If they are too many, it creates the table and calls move to fill it.
// It also reports an earlier failure of the table.
func (s *spill) grow(n int, move func()) error {
	if s.table != nil {
		return s.table.Err()
	}
	dir := s.memory.scratch
	if err := s.memory.acquire(dir.Memory(s.bytes+n) - s.bytes); err != nil {
		return err
	}
	if s.bytes += n; dir.Spills(s.bytes) {
		s.table = dir.Create()
		s.memory.tables = append(s.memory.tables, s.table)
		move()
	}
	return s.table.Err()
}
