package blockrepo

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

func isPackOnB(path string) bool {
	return strings.HasPrefix(path, "/b/") && strings.HasSuffix(path, diskset.PackSuffix)
}

// However often a bad sector is tried, its disk stays in use. The block returns when the sector does.
func TestUnreadableBlockIsTriedAgain(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(72)
		m.reads.Set(faultfs.Plan{Kind: faultfs.EIO, Match: isPackOnB, Lasting: true})
		m.expectLost(1)
		block := Key(m.store.corrupt.List()[0])
		for range 100 {
			if _, err := m.store.Get(t.Context(), block); !IsMissing(err) {
				t.Fatalf("the bad sector reads %v", err)
			}
		}
		m.expect("/b", api.DiskOK)
		m.reads.Heal()
		m.expectLost(0)
	})
}
