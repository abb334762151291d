package node

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A full repository frees a seventh of garbage, even beside a corrupt block that no peer can repair.
func TestFullRepositoryFreesLittleGarbage(t *testing.T) {
	for name, corrupt := range map[string]bool{"intact": false, "corrupt": true} {
		t.Run(name, func(t *testing.T) {
			const size = 128 << 10
			ctx, c := testContext(t), testConfig(t)
			n, stop := startStoppable(t, c)
			var all []blocks.Block
			var pins []api.Pin
			for i := range 7 {
				all = append(all, rawBlock(t, random(t, size)))
				pins = append(pins, dataPin(all[i].Cid()))
			}
			if err := n.PutBlocks(ctx, all); err != nil {
				t.Fatal(err)
			}
			if err := n.Pin(ctx, pins[1:]); err != nil {
				t.Fatal(err)
			}
			stop()
			path, data := onlyPack(t, c.Dir)
			if corrupt {
				data[bytes.Index(data, all[3].RawData())] ^= 1
				if err := os.WriteFile(path, data, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			c.StorageMax = 1
			n, stop = startStoppable(t, c)
			if err := n.GC(ctx, nil); err != nil {
				t.Error(err)
			}
			stop()
			if _, after := onlyPack(t, c.Dir); len(after) > len(data)-size {
				t.Errorf("the pack had %d bytes, and has %d", len(data), len(after))
			}
			n = start(t, c)
			if damaged := n.Damaged(); len(damaged) == 1 != corrupt {
				t.Errorf("damaged are %v", damaged)
			}
			for i := 1; i < len(all); i++ {
				if missing, _ := n.Check(ctx, pins[i], 0, nil); missing.Defined() != (corrupt && i == 3) {
					t.Errorf("pin %d lacks %s", i, missing)
				}
			}
		})
	}
}

func onlyPack(t *testing.T, dir string) (path string, data []byte) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "pebbleds-packs", "*.car"))
	if err != nil || len(paths) != 1 {
		t.Fatalf("the packs are %v: %v", paths, err)
	}
	if data, err = os.ReadFile(paths[0]); err != nil {
		t.Fatal(err)
	}
	return paths[0], data
}
