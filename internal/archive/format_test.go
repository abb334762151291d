package archive

import (
	"bytes"
	"flag"
	"os"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

var writeSample = flag.String("write-sample", "", "write an archive of the current format to this directory")

// testdata/format1 was written by the first release with content backups. Never write it again.
func TestStoredFormat(t *testing.T) {
	t.Parallel()
	c := newCluster(1)
	lost := c.pin(c.leaf(1), -1)
	c.absent[lost] = api.CodeNotFound
	c.pin(c.node(c.leaf(40), c.node(c.leaf(0))), -1)
	c.pin(c.store(cid.DagCBOR, 0x12, []byte("\xff")), 0)
	if *writeSample != "" {
		run(t, open(t, target.Directory(vfs.Default, *writeSample)), c)
	}
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("testdata/format1")))
	a := open(t, target.Directory(vfs.Default, dir))
	snapshot, err := a.Find(t.Context(), Latest)
	check(t, err)
	if report := verify(t, a, VerifyOptions{}); !report.Sound() || snapshot.Pins != 3 || snapshot.Incomplete != 1 {
		t.Fatalf("got %+v and %+v", snapshot, report)
	}
	want := c.content(t)
	delete(want, lost)
	wantContent(t, a, snapshot, want)
	if next := run(t, a, c); next.NewBlocks > 0 {
		t.Errorf("%d blocks were copied again", next.NewBlocks)
	}
}

// The checksum is added here, so that the fuzzer reaches the entries.
func FuzzIndex(f *testing.F) {
	c := newCluster(1)
	leaf := c.leaf(3)
	node := c.node(leaf)
	f.Add(appendEntry(appendEntry(nil, describe(leaf, c.blocks[leaf])), describe(node, c.blocks[node])))
	f.Add(appendEntry(nil, entry{cid: leaf, opaque: true}))
	f.Fuzz(func(t *testing.T, body []byte) {
		entries, size, err := parseIndex(packID{}, sealIndex(append(newIndex(packID{}), body...)))
		if err != nil {
			return
		}
		end := int64(len(carHeader))
		for _, e := range entries {
			if _, _ = e.linked(); e.offset <= end || e.end() > size {
				t.Fatalf("entry %+v overlaps another or exceeds %d bytes", e, size)
			}
			end = e.end()
		}
	})
}

func FuzzScan(f *testing.F) {
	c := newCluster(1)
	leaf := c.leaf(3)
	f.Add(append(appendSectionHead([]byte(carHeader), leaf, 3), c.blocks[leaf]...))
	f.Add([]byte(carHeader + "\xff\xff\xff\xff\x7f"))
	f.Fuzz(func(t *testing.T, pack []byte) {
		m := newMemory()
		m.files[packID{}.packName()] = pack
		a := &Archive{target: m}
		found, err := a.scan(t.Context(), packID{})
		check(t, err)
		read := 0
		_, err = a.readBlocks(t.Context(), packID{}, found.entries, maxBadReads, func(i int, data []byte) error {
			if e := found.entries[i]; bytes.Equal(data, pack[e.offset:e.end()]) {
				read++
			}
			return nil
		})
		if check(t, err); read != len(found.entries) {
			t.Fatalf("%d of the %d blocks that a scan found can be read", read, len(found.entries))
		}
	})
}
