package blockrepo

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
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

// A pack may be an older copy, or be restored from a backup after it has rotted. No other peer may have its blocks.
func TestBlocksReturnWithTheirPack(t *testing.T) {
	for name, damage := range map[string]func(pack []byte) []byte{
		"shorter": func(pack []byte) []byte { return pack[:len(pack)-largeBlockSize/2] },
		"rotten":  func(pack []byte) []byte { pack[len(pack)-1]++; return pack },
	} {
		t.Run(name, func(t *testing.T) {
			onMachine(t, func(m *machine) {
				block := blocks.NewBlock(bytes.Repeat([]byte("x"), largeBlockSize))
				m.open("/b")
				m.must(m.store.Put(m.Context(), Key(block.Cid()), block.RawData()))
				m.open("/b")
				names, err := m.mem.List("/b")
				m.must(err)
				path := "/b/" + names[slices.IndexFunc(names, func(name string) bool { return isPackOnB("/b/" + name) })]
				intact, err := atomicfile.Read(m.mem, path)
				m.must(errors.Join(err, atomicfile.Replace(m.mem, path, damage(slices.Clone(intact)))))
				if _, err := m.store.Get(m.Context(), Key(block.Cid())); !IsMissing(err) {
					m.Fatalf("the damaged block reads %v", err)
				}
				m.close()
				m.must(atomicfile.Replace(m.mem, path, intact))
				m.open("/b")
				if _, err := m.store.Get(m.Context(), Key(block.Cid())); err != nil || len(m.store.corrupt.List()) > 0 {
					m.Errorf("the intact block reads %v, and %v are recorded as corrupt", err, m.store.corrupt.List())
				}
			})
		})
	}
}
