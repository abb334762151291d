package blockrepo

import (
	"context"
	"sync"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// verifyPacks runs a pass that calls during whenever it has read something.
func (m *machine) verifyPacks(during func()) error {
	return m.store.VerifyPacks(m.Context(), packscrub.Pass{Round: 1, Begin: func(_, _ uint64) {}, NewPace: func() packscrub.Pace {
		return func(context.Context, uint64) (bool, error) { during(); return false, nil }
	}})
}

func (m *machine) unverified(file gendag.File) (blocks int) {
	for i := range file.Leaves {
		key := Key(file.Leaf(i).Cid())
		if _, _, ok := m.store.VerifiedSize(&pack.Verified{Round: 1}, key); !ok {
			blocks++
		}
	}
	return blocks
}

func TestDiskLeavesDuringVerification(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		file := gendag.File{Leaves: 60, LeafBytes: 64 << 10}
		for b := range file.All() {
			m.must(m.store.Put(m.Context(), Key(b.Cid()), b.RawData()))
		}
		m.open(threeDisks...)
		// The readers wait in their first packs until the disk is gone.
		_ = m.verifyPacks(sync.OnceFunc(func() { m.unmount("/b") }))
		m.wait()
		m.must(m.verifyPacks(func() {}))
		if got := m.unverified(file); got > file.Leaves/2 {
			m.Errorf("%d blocks are unverified with one disk absent", got)
		}
		m.mount("/b", "/b")
		m.open(threeDisks...)
		if m.unverified(file) == 0 {
			m.Error("the packs of the absent disk count as verified")
		}
		if m.must(m.verifyPacks(func() {})); m.unverified(file) > 0 {
			m.Errorf("%d blocks are unverified after the disk's return", m.unverified(file))
		}
	})
}
