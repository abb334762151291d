package state_test

import (
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/state"
)

// corruptPinset returns a pinset with a permanently flipped bit in a table.
func corruptPinset(t *testing.T) (*faultfs.FS, string) {
	t.Helper()
	base, hashes := readBase(t)
	fs := faultfs.New(base)
	p, err := state.Open(fs, "pinset")
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Checkpoint("checkpoint"); err != nil {
		t.Fatal(err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	for try := 1; ; try++ {
		if p, err = state.Open(fs, "pinset"); err != nil {
			t.Fatal(err)
		}
		fs.Set(faultfs.Plan{Lasting: true, Match: func(path string) bool { return strings.HasSuffix(path, ".sst") }})
		_, _, err = p.Hash()
		_, hits := fs.Counts()
		if err != nil && hits == 1 {
			break
		}
		// Pebble reads a table's statistics soon after opening it. Retry if the fault hit them instead of a pin.
		if err != nil || hits != 1 || try == 10 {
			t.Fatalf("the hash of a corrupt pinset: %v, %d reads were wrong", err, hits)
		}
		fs.Heal()
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := p.Apply(1000, nil); err == nil {
		t.Error("a corrupt pinset applies entries")
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
	return fs, hashes[uint64(len(hashes)-1)]
}

// Once corruption is detected, Open fails until StartOver, which keeps the corrupt database.
func TestCorruptPinset(t *testing.T) {
	fs, hash := corruptPinset(t)
	for range 2 {
		if _, err := state.Open(fs, "pinset"); !errors.Is(err, state.ErrDamaged) {
			t.Fatalf("opened: %v", err)
		}
	}
	kept, err := state.StartOver(fs, "pinset")
	if err != nil {
		t.Fatal(err)
	}
	if names, err := fs.List(kept); err != nil || len(names) < 3 {
		t.Errorf("kept: %v, %v", names, err)
	}
	// Leftovers of a killed process do not affect the new database.
	current, err := fs.List("pinset")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range current {
		if strings.HasPrefix(name, "db-") {
			file, err := fs.Create(fs.PathJoin("pinset", name, "left"), vfs.WriteCategoryUnspecified)
			if err != nil {
				t.Fatal(err)
			}
			if err := file.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	for n := range 2 {
		p, err := state.Open(fs, "pinset")
		if err != nil {
			t.Fatal(err)
		}
		if n == 0 && (p.Applied() != 0 || p.Stats().Pins != 0) {
			t.Errorf("it begins at %d", p.Applied())
		}
		if n == 0 {
			fs.Set(faultfs.Plan{Lasting: true, Match: func(path string) bool { return strings.HasSuffix(path, ".sst") }})
			if err := p.Restore("checkpoint"); err == nil {
				t.Error("a corrupt checkpoint was restored")
			}
			fs.Heal()
			if err := p.Restore("checkpoint"); err != nil {
				t.Fatal(err)
			}
		}
		if mustHash(t, p) != hash {
			t.Error("another pinset")
		}
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A transient read fault does not make the pinset permanently corrupt.
func TestTransientCorruption(t *testing.T) {
	fs, hash := corruptPinset(t)
	fs.Heal()
	for range 2 {
		p, err := state.Open(fs, "pinset")
		if err != nil {
			t.Fatal(err)
		}
		if mustHash(t, p) != hash {
			t.Error("another pinset")
		}
		apply(t, p, p.Applied()+1, state.PinCommand{Pin: testPin(5000+int(p.Applied()), testPeer(1)), At: epoch}.Encode())
		hash = mustHash(t, p)
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if names, err := fs.List("pinset"); err != nil || strings.Contains(strings.Join(names, " "), "DAMAGED") {
		t.Errorf("it is still marked corrupt: %v, %v", names, err)
	}
}

// If CURRENT is corrupt, no database directory is modified.
func TestCorruptCurrent(t *testing.T) {
	for _, text := range []string{"", "db-", "db-00000", "db-000001", "db-000002\n", "db-000003\n", "db-00001\n", "db-000001\n\n", "xb-000001\n"} {
		base, hashes := readBase(t)
		f, err := base.Create("pinset/CURRENT", vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		if p, err := state.Open(base, "pinset"); err == nil {
			t.Errorf("CURRENT says %q: opened", text)
			_ = p.Close()
			continue
		}
		if f, err = base.Create("pinset/CURRENT", vfs.WriteCategoryUnspecified); err != nil {
			t.Fatal(err)
		}
		_, _ = f.Write([]byte("db-000001\n"))
		_ = f.Close()
		p, err := state.Open(base, "pinset")
		if err != nil {
			t.Errorf("CURRENT said %q: %v", text, err)
			continue
		}
		if mustHash(t, p) != hashes[p.Applied()] || p.Applied() == 0 {
			t.Errorf("CURRENT said %q, and the pinset is another", text)
		}
		_ = p.Close()
	}
}

// A caller that stops a listing early gets no later error.
func TestListingThatStops(t *testing.T) {
	base, _ := readBase(t)
	fs := faultfs.New(base)
	p, err := state.Open(fs, "pinset")
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	for n := range 40 {
		fs.Set(faultfs.Plan{Kind: faultfs.EIO, After: n, Count: -1})
		for _, pins := range lists(p) {
			for range pins {
				break
			}
		}
	}
	fs.Heal()
}

// If any database file is deleted, emptied, truncated or has a flipped bit, the pinset either opens
// at some earlier index or is reported corrupt and can be reset.
func TestPinsetLosesFiles(t *testing.T) {
	base, hashes := readBase(t)
	names, err := base.List("pinset/db-000001")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		for _, loss := range faultfs.Losses {
			t.Run(name+" "+loss, func(t *testing.T) {
				t.Parallel()
				fs := base.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
				lost, err := faultfs.Lose(fs, "pinset/db-000001/"+name, loss)
				if err != nil {
					t.Fatal(err)
				}
				for n := 0; lost; n++ {
					p, err := state.Open(fs, "pinset")
					if errors.Is(err, state.ErrDamaged) {
						if _, err := state.StartOver(fs, "pinset"); err != nil {
							t.Fatal(err)
						}
						continue
					}
					if err != nil {
						t.Fatalf("start %d: %v", n, err)
					}
					hash, _, err := p.Hash()
					if err == nil && hash != hashes[p.Applied()] {
						t.Errorf("another pinset at index %d", p.Applied())
					}
					if err := p.Close(); err != nil {
						t.Error(err)
					}
					if err == nil {
						return
					}
					if n > 2 {
						t.Fatalf("start %d met the same corruption again: %v", n, err)
					}
				}
			})
		}
	}
}

// Corruption anywhere in a table, including the format key, is either reported as ErrDamaged by
// Open or not detected yet.
func TestCorruptionAnywhere(t *testing.T) {
	base, _ := readBase(t)
	names, err := base.List("pinset/db-000001")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, name := range names {
		if !strings.HasSuffix(name, ".sst") {
			continue
		}
		name = "pinset/db-000001/" + name
		file, err := base.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		original, err := io.ReadAll(file)
		if err = errors.Join(err, file.Close()); err != nil {
			t.Fatal(err)
		}
		for part := range 16 {
			fs := base.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
			wrong := slices.Clone(original)
			wrong[part*len(wrong)/16] ^= 1
			file, err := fs.Create(name, vfs.WriteCategoryUnspecified)
			if err != nil {
				t.Fatal(err)
			}
			_, err = file.Write(wrong)
			if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
				t.Fatal(err)
			}
			p, err := state.Open(fs, "pinset")
			if err == nil {
				err = p.Close()
			} else if found++; errors.Is(err, state.ErrDamaged) {
				err = nil
			}
			if err != nil {
				t.Errorf("%s, part %d: %v", name, part, err)
			}
		}
	}
	if found == 0 {
		t.Error("no corruption was detected")
	}
}

// A truncated manifest describes a valid older database, on top of which Pebble replays the latest
// WAL. Open must detect the gap.
func TestTruncatedManifest(t *testing.T) {
	fs := vfs.NewCrashableMem()
	p, err := state.Open(fs, "pinset")
	if err != nil {
		t.Fatal(err)
	}
	hashes := map[uint64]string{0: mustHash(t, p)}
	rng := rand.New(rand.NewPCG(3, 3))
	const flushes = 6
	for index := uint64(1); index <= 3*flushes+1; index++ {
		apply(t, p, index, faultyPin(int(index), rng).Encode())
		hashes[index] = mustHash(t, p)
		if index%3 == 0 {
			if err := p.Flush(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	const list = "pinset/db-000001/MANIFEST-000001"
	file, err := fs.Open(list)
	if err != nil {
		t.Fatal(err)
	}
	original, err := io.ReadAll(file)
	if err = errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	damaged := 0
	for size := len(original); size > 0; size -= 20 {
		broken := fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
		cut, err := broken.Create(list, vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		_, err = cut.Write(original[:size])
		if err = errors.Join(err, cut.Sync(), cut.Close()); err != nil {
			t.Fatal(err)
		}
		p, err := state.Open(broken, "pinset")
		if errors.Is(err, state.ErrDamaged) {
			damaged++
			continue
		}
		if err != nil {
			t.Fatalf("%d bytes of %d: %v", size, len(original), err)
		}
		if hash := mustHash(t, p); hash != hashes[p.Applied()] {
			t.Errorf("%d bytes of %d: another pinset at index %d", size, len(original), p.Applied())
		}
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	}
	if damaged == 0 {
		t.Error("no truncated manifest was detected")
	}
}
