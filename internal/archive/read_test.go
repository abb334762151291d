package archive

import (
	"bytes"
	"errors"
	"syscall"
	"testing"
)

func TestBadSectorCostsARestoreAtMostOneBlock(t *testing.T) {
	in, from := newMemory(), newCluster(1)
	from.pin(from.node(from.file(8), from.leaf(0)), -1)
	a := open(t, in)
	snapshot, want := run(t, a, from), from.content(t)
	pack := in.names(packsDir)[0]
	for at := 0; at < len(in.files[pack]); at += 353 {
		in.badByte = map[string]int64{pack: int64(at)}
		got, bad := restore(t, a, snapshot)
		if len(bad) > 1 || len(got)+len(bad) != len(want) || len(bad) == 1 && !errors.Is(bad[0], syscall.EIO) {
			t.Fatalf("with byte %d unreadable, got %d of %d blocks and the errors %v", at, len(got), len(want), bad)
		}
		for id, data := range got {
			if !bytes.Equal(data, want[id]) {
				t.Fatalf("with byte %d unreadable, block %s differs", at, id)
			}
		}
	}
}
