package node

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// markerFile returns the path of the marker block in a flatfs repository.
func markerFile(t *testing.T, dir, id string) string {
	t.Helper()
	mark, err := repoMarker(id)
	if err != nil {
		t.Fatal(err)
	}
	found, err := filepath.Glob(filepath.Join(dir, "blocks", "*", blockrepo.Key(mark.Cid()).BaseNamespace()+".data"))
	if err != nil || len(found) != 1 {
		t.Fatalf("the repository's ID is in %v, %v", found, err)
	}
	return found[0]
}

// Only a missing marker block changes the repository ID, because a new ID makes the peer fetch all pins
// again.
func TestRepoIDWithCorruptMarker(t *testing.T) {
	slow.Test(t)
	other := func(data []byte) func(string) error {
		return func(path string) error { return os.WriteFile(path, data, 0o600) }
	}
	for _, test := range []struct {
		name  string
		spoil func(path string) error
		opens bool
		same  bool
	}{
		{"nothing", func(string) error { return nil }, true, true},
		{"other bytes", other([]byte("holdfast repository of others")), true, true},
		{"no bytes", other(nil), true, true},
		{"gone", os.Remove, true, false},
		{"cannot be read", func(path string) error { return errors.Join(os.Remove(path), os.Mkdir(path, 0o700)) }, false, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := testConfig(t)
			c.BlockStore = BlocksFlatfs
			n, stop := startStoppable(t, c)
			was := n.ops.open.repoID
			stop()
			path := markerFile(t, c.Dir, was)
			good, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := test.spoil(path); err != nil {
				t.Fatal(err)
			}
			if !test.opens {
				mustNotOpen(t, c, "marker block")
				return
			}
			n = start(t, c)
			if same := n.ops.open.repoID == was; same != test.same {
				t.Errorf("the same repository: %v", same)
			}
			if now, err := os.ReadFile(path); test.same && (err != nil || !bytes.Equal(now, good)) {
				t.Errorf("its ID reads %q, %v", now, err)
			}
			if damaged := n.Damaged(); len(damaged) > 0 {
				t.Errorf("damaged are %v", damaged)
			}
		})
	}
}

// The ID changes if the blocks are deleted after the marker was found corrupt.
func TestRepoIDWithCorruptThenMissingMarker(t *testing.T) {
	c := testConfig(t)
	c.BlockStore = BlocksFlatfs
	n, stop := startStoppable(t, c)
	was := n.ops.open.repoID
	path := markerFile(t, c.Dir, was)
	_ = n.ops.open.corrupt.Add(t.Context(), blockrepo.Key(n.ops.open.marker), "it is said to be")
	stop()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if n := start(t, c); n.ops.open.repoID == was {
		t.Error("the same repository")
	}
}

// A malformed ID keeps the repository from opening.
func TestMalformedRepoID(t *testing.T) {
	for _, data := range []string{"", "nonsense", strings.Repeat("A", 25) + "\x41\x41"} {
		c := testConfig(t)
		_, stop := startStoppable(t, c)
		stop()
		store, err := blockrepo.OpenPebble(filepath.Join(c.Dir, "pebbleds"), 0, new(atomic.Bool))
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(blockrepo.WriteSynced(t.Context(), store, blockrepo.RepoIDKey, []byte(data)), store.Close()); err != nil {
			t.Fatal(err)
		}
		mustNotOpen(t, c, "ID is corrupt")
	}
}

func mustNotOpen(t *testing.T, c Config, why string) {
	t.Helper()
	n, err := New(c, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Run(testContext(t)); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("the node opens, or says %v", err)
	}
}

// A corrupt manifest may lose earlier writes, so the repository gets a new ID.
func TestRepoIDWithCorruptManifest(t *testing.T) {
	c := testConfig(t)
	n, stop := startStoppable(t, c)
	was := n.ops.open.repoID
	stop()
	dir := filepath.Join(c.Dir, "pebbleds")
	at, err := pebble.Peek(dir, vfs.Default)
	if err != nil {
		t.Fatal(err)
	}
	list, err := os.ReadFile(at.ManifestFilename)
	if err != nil {
		t.Fatal(err)
	}
	list = append(list, "and an entry that cannot be read"...)
	if err := os.WriteFile(at.ManifestFilename, list, 0o600); err != nil {
		t.Fatal(err)
	}
	n, stop = startStoppable(t, c)
	now := n.ops.open.repoID
	if now == was {
		t.Error("the same repository")
	}
	stop()
	if n = start(t, c); n.ops.open.repoID != now {
		t.Error("another one at each start")
	}
}

// A node whose directory was removed reports that it is unusable, although its open files still work.
func TestRepoDirRemoved(t *testing.T) {
	ctx, c := testContext(t), testConfig(t)
	n := start(t, c)
	expect := func(when string, away bool) {
		t.Helper()
		_, named := n.RepoID(ctx)
		_, free := n.Free(ctx)
		for _, err := range []error{named, free} {
			if errors.Is(err, api.ErrNodeAway) != away || !away && err != nil {
				t.Errorf("%s: %v", when, err)
			}
		}
	}
	expect("at first", false)
	if err := os.Remove(filepath.Join(c.Dir, "holdfast.lock")); err != nil {
		t.Fatal(err)
	}
	expect("somebody removed the lock", false)
	aside := c.Dir + ".aside"
	if err := os.Rename(c.Dir, aside); err != nil {
		t.Fatal(err)
	}
	expect("its disk is away", true)
	if err := errors.Join(os.Mkdir(c.Dir, 0o700), os.WriteFile(filepath.Join(c.Dir, "version"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	expect("another one is there", true)
	if err := errors.Join(os.RemoveAll(c.Dir), os.Rename(aside, c.Dir)); err != nil {
		t.Fatal(err)
	}
	expect("its disk is back", false)
	version := filepath.Join(c.Dir, "version")
	if err := os.Rename(version, version+".aside"); err != nil {
		t.Fatal(err)
	}
	expect("it was emptied", true)
	if err := os.Rename(version+".aside", version); err != nil {
		t.Fatal(err)
	}
	expect("it is whole again", false)
	o := n.ops.current()
	o.dir.statMu.Lock() // simulate a hanging stat
	expect("the disk hangs", false)
	o.dir.statMu.Unlock()
}
