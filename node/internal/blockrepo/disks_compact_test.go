package blockrepo

import "testing"

// A disk may be an old copy that is swapped back later, so compaction must not move other disks' blocks there.
func TestCompactionKeepsBlocksOnTheirDisk(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.room["/a"], m.room["/b"] = 2<<20, 2<<20
		for range 6 { // each start begins a pack
			m.open("/a", "/b")
			m.write(2)
		}
		m.room["/a"] = 1 << 40
		m.open("/a", "/b")
		for i := 0; i < m.blocks; i += 2 {
			key, _ := numbered(i)
			m.must(m.store.Delete(m.Context(), key))
		}
		m.must(m.disks.store.CollectGarbage(m.Context()))
		if a, b := m.packBytes("/a")/largeBlockSize, m.packBytes("/b")/largeBlockSize; a != 3 || b != 3 || len(m.absent()) != 6 {
			m.Errorf("the disks have %d and %d blocks, want 3 each", a, b)
		}
	})
}
