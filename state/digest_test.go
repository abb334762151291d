package state_test

import (
	"errors"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/holdfast-ipfs/holdfast/state"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

// editClosed changes the database of the closed pinset in the directory "pinset".
func editClosed(t testingT, fs vfs.FS, edit func(*pebble.DB) error) {
	db, err := pebble.Open("pinset/db-000001", &pebble.Options{FS: fs})
	if err != nil {
		t.Fatalf("%v", err)
	}
	if err := errors.Join(edit(db), db.Close()); err != nil {
		t.Fatalf("%v", err)
	}
}

func dropDigest(db *pebble.DB) error { return db.Delete(layout.KeyDigest, pebble.Sync) }

// The digest that Apply maintains equals the one after a restart, and the one computed from
// all pins. Otherwise peers with one log would accuse each other.
func TestDigestDependsOnContentOnly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fs, m := vfs.NewMem(), newModel()
		reopen := func() *state.Pinset {
			p, err := state.Open(fs, "pinset")
			if err != nil {
				t.Fatal(err)
			}
			return p
		}
		p := reopen()
		sums := map[uint64]uint64{}
		for index := range uint64(rapid.IntRange(1, 30).Draw(t, "entries")) {
			applyEntry(t, p, m, drawEntry(t, m, index+1))
			sums[index+1] = p.Digests()[0].Sum
		}
		want := p.Digests()
		for _, d := range want {
			if d.Sum != sums[d.First] {
				t.Errorf("the sample at %d is %x, the digest there was %x", d.First, d.Sum, sums[d.First])
			}
		}
		_ = p.Close()
		if p = reopen(); !slices.Equal(p.Digests(), want) {
			t.Errorf("after a restart: %v, want %v", p.Digests(), want)
		}
		_ = p.Close()
		editClosed(t, fs, dropDigest)
		p = reopen()
		defer p.Close()
		if err := p.ComputeDigest(noContext()); err != nil || p.Digests()[0] != want[0] {
			t.Errorf("computed from all pins: %v, %v; want %v", p.Digests(), err, want[0])
		}
	})
}

func TestDigestShowsDifferences(t *testing.T) {
	renamed := testPin(1, testPeer(1))
	renamed.Name += "x"
	seen := map[uint64]string{}
	for name, command := range map[string][]byte{
		"a pin":          state.PinCommand{Pin: testPin(1, testPeer(1)), At: epoch}.Encode(),
		"another CID":    state.PinCommand{Pin: testPin(2, testPeer(1)), At: epoch}.Encode(),
		"another holder": state.PinCommand{Pin: testPin(1, testPeer(2)), At: epoch}.Encode(),
		"another name":   state.PinCommand{Pin: renamed, At: epoch}.Encode(),
		"a member":       state.InitClusterCommand{ClusterID: "c", Member: testMember(1)}.Encode(),
		"a token":        state.CreateTokenCommand{ExpiresAt: epoch}.Encode(),
		"nothing":        state.UnpinCommand{Cid: testCid(1)}.Encode(),
	} {
		p := open(t, vfs.NewMem(), "pinset")
		apply(t, p, 1, command)
		sum := p.Digests()[0].Sum
		if other, taken := seen[sum]; taken {
			t.Errorf("%s and %s have the same digest", name, other)
		}
		seen[sum] = name
	}
}

// A release without digests applies entries and leaves the stored digest as it was.
func TestDigestAfterRollback(t *testing.T) {
	fs := vfs.NewMem()
	p, reference := open(t, fs, "pinset"), open(t, vfs.NewMem(), "pinset")
	pin := func(from, to int) {
		for n := from; n <= to; n++ {
			command := state.PinCommand{Pin: testPin(n, testPeer(1)), At: epoch}.Encode()
			apply(t, p, uint64(n), command)
			apply(t, reference, uint64(n), command)
		}
	}
	var stale []byte
	restart := func(edit func(*pebble.DB) error) {
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
		editClosed(t, fs, edit)
		p = open(t, fs, "pinset")
	}
	pin(1, 10)
	restart(func(db *pebble.DB) (err error) { stale, _, err = layout.Get(db, layout.KeyDigest); return err })
	pin(11, 20)
	restart(func(db *pebble.DB) error { return db.Set(layout.KeyDigest, stale, pebble.Sync) })
	pin(21, 30)
	if got := p.Digests(); got != nil {
		t.Fatalf("a stale digest is reported: %v", got)
	}
	var computing sync.WaitGroup
	computing.Go(func() {
		if err := p.ComputeDigest(t.Context()); err != nil {
			t.Error(err)
		}
	})
	pin(31, 200)
	computing.Wait()
	restart(func(*pebble.DB) error { return nil })
	if got, want := p.Digests(), reference.Digests(); len(got) == 0 || got[0] != want[0] {
		t.Errorf("digests %v, want first %v", got, want[0])
	}
}

func TestRestoreFindsAnotherHistory(t *testing.T) {
	fs := vfs.NewMem()
	build := func(dir string, pins ...int) *state.Pinset {
		p := open(t, fs, dir)
		for i, n := range pins {
			apply(t, p, uint64(i+1), state.PinCommand{Pin: testPin(n, testPeer(1)), At: epoch}.Encode())
		}
		return p
	}
	if err := build("leader", 1, 2, 3).Checkpoint("checkpoint"); err != nil {
		t.Fatal(err)
	}
	notSaved := errors.New("not saved")
	fail := func() error { return notSaved }
	for dir, pins := range map[string][]int{"empty": nil, "behind": {1, 2}} {
		if err := build(dir, pins...).RestoreChecked("checkpoint", fail); err != nil {
			t.Errorf("%s: %v", dir, err)
		}
	}
	p := build("diverged", 1, 9)
	if err := p.RestoreChecked("checkpoint", fail); !errors.Is(err, notSaved) || p.Size() != 2 {
		t.Fatalf("got %v and %d pins, want the callback's error and the old pinset", err, p.Size())
	}
	var saved bool
	err := p.RestoreChecked("checkpoint", func() (err error) { _, saved, err = p.Get(testCid(9)); return err })
	if err != nil || !saved || p.Size() != 3 {
		t.Errorf("got %v, %d pins, old pin readable in the callback: %t", err, p.Size(), saved)
	}
}
