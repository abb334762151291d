package snapshots

import (
	"bytes"
	"fmt"
	"io"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
)

// Under read faults a listing is correct, fails, or marks the snapshot corrupt, and Any still finds
// the snapshot.
func TestSnapshotReadFaults(t *testing.T) {
	synctest.Test(t, testSnapshotReadFaults) // skips the missingDelay of each failed listing
}

func testSnapshotReadFaults(t *testing.T) {
	mem := vfs.NewMem()
	store := openSnapshots(t, mem)
	var want []raft.SnapshotMeta
	for _, index := range []uint64{40, 80} {
		if _, err := takeSnapshot(store, &machine{fs: mem, index: index}, index); err != nil {
			t.Fatal(err)
		}
	}
	list, err := store.List()
	if err != nil || len(list) != 2 {
		t.Fatal(list, err)
	}
	for _, meta := range list {
		want = append(want, *meta)
	}
	fs := faultfs.New(mem)
	faultfs.EachRead(func(plan faultfs.Plan) bool {
		store := New(fs, "/data/snapshots", store.logger)
		fs.Set(plan)
		got, err := store.List()
		_, hits := fs.Counts()
		for _, meta := range got {
			if fmt.Sprint(*meta) != fmt.Sprint(want[0]) && fmt.Sprint(*meta) != fmt.Sprint(want[1]) {
				t.Errorf("read %d with %s: listed %+v", plan.After, plan.Kind, *meta)
			}
		}
		if passes := plan.Kind == faultfs.EIO || plan.Kind == faultfs.EMFILE; err == nil && hits > 0 && passes {
			t.Errorf("read %d with %s: %d snapshots, and no error", plan.After, plan.Kind, len(got))
		}
		fs.Set(plan)
		if has, err := store.Any(); err == nil && !has {
			t.Errorf("read %d with %s: there seems to be no snapshot", plan.After, plan.Kind)
		}
		fs.Heal()
		if again, err := New(fs, "/data/snapshots", store.logger).List(); err != nil || len(again) != 2 {
			t.Errorf("read %d with %s: %d snapshots when the fault is gone, %v", plan.After, plan.Kind, len(again), err)
		}
		return hits > 0
	})
}

// Under read faults a stream arrives intact or fails.
func TestSnapshotStreamReadFaults(t *testing.T) {
	mem := vfs.NewMem()
	fs := faultfs.New(mem)
	store := openSnapshots(t, fs)
	m := &machine{fs: mem, index: 40}
	id, err := takeSnapshot(store, m, 40)
	if err != nil {
		t.Fatal(err)
	}
	store.limiter.SetLimit(1 << 40)
	for _, kind := range []faultfs.Kind{faultfs.EIO, faultfs.Short, faultfs.EMFILE} {
		for n := 0; ; n++ {
			meta, stream, err := store.Open(id)
			if err != nil {
				t.Fatal(err)
			}
			fs.Set(faultfs.Plan{Kind: kind, After: n})
			arrived, err := receive(openSnapshots(t, vfs.NewMem()), meta, struct{ io.Reader }{stream}, 4096)
			_, hits := fs.Counts()
			fs.Heal()
			if hits > 0 && err == nil {
				t.Errorf("read %d with %s: %s arrived", n, kind, arrived)
			}
			if err := stream.Close(); err != nil {
				t.Error(err)
			}
			if hits == 0 {
				break
			}
		}
	}
	// The stream checksum covers the corrupted bytes, so the receiver's Verify must detect them.
	for _, kind := range []faultfs.Kind{faultfs.Bit, faultfs.Zeros, faultfs.Garbage} {
		for n := 0; ; n++ {
			meta, stream, err := store.Open(id)
			if err != nil {
				t.Fatal(err)
			}
			fs.Set(faultfs.Plan{Kind: kind, After: n, Seed: uint64(n)})
			to := openSnapshots(t, vfs.NewMem())
			to.Verify = (&machine{fs: to.fs}).Verify
			arrived, err := receive(to, meta, struct{ io.Reader }{stream}, 4096)
			_, hits := fs.Counts()
			fs.Heal()
			if hits > 0 && err == nil {
				t.Errorf("read %d with %s: %s arrived", n, kind, arrived)
			}
			leftovers(t, to)
			if err := stream.Close(); err != nil {
				t.Error(err)
			}
			if hits == 0 {
				break
			}
		}
	}
	// The sender verifies first, and keeps a snapshot that is only temporarily unreadable.
	store.Verify = (&machine{fs: fs}).Verify
	_, stream, err := store.Open(id)
	if err != nil {
		t.Fatal(err)
	}
	fs.Set(faultfs.Plan{Kind: faultfs.EIO})
	if n, err := stream.Read(make([]byte, 100)); err == nil || n != 0 {
		t.Errorf("%d bytes of a snapshot that cannot be read were sent", n)
	}
	fs.Heal()
	if left := ids(t, store); len(left) != 1 {
		t.Errorf("it is not offered again: %v", left)
	}
	if err := atomicfile.Create(mem, store.path(id, stateDir, "commands"), bytes.Repeat([]byte("x"), 10)); err != nil {
		t.Fatal(err)
	}
	if n, err := stream.Read(make([]byte, 100)); err == nil || n != 0 {
		t.Errorf("%d bytes of a corrupt snapshot were sent", n)
	}
	if err := stream.Close(); err != nil {
		t.Error(err)
	}
	if left := ids(t, store); len(left) != 0 {
		t.Errorf("it is offered again: %v", left)
	}
}
