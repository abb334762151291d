package node

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// startUnwatched starts a node that keeps using a corrupt database, as it does if it cannot rebuild it.
func startUnwatched(t *testing.T, c Config) *Node {
	t.Helper()
	n, err := New(c, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	n.recovery = blockrepo.NewRecovery(vfs.NewMem(), c.Dir, testLogger())
	t.Cleanup(runNode(t, n))
	return n
}

// corruptFooters overwrites the end of every table of a closed repository.
func corruptFooters(t *testing.T, dir string) {
	t.Helper()
	tables, err := filepath.Glob(filepath.Join(dir, "pebbleds", "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatalf("the tables are %v, %v", tables, err)
	}
	for _, table := range tables {
		data, err := os.ReadFile(table)
		if err != nil {
			t.Fatal(err)
		}
		clear(data[len(data)-100:])
		if err := os.WriteFile(table, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// removeFiles removes files of a closed database, and its logs, from which a rebuild would salvage
// their content.
func removeFiles(t *testing.T, dir, pattern string) {
	t.Helper()
	for _, pattern := range []string{pattern, "*.log"} {
		files, err := filepath.Glob(filepath.Join(dir, "pebbleds", pattern))
		for _, path := range files {
			err = errors.Join(err, os.Remove(path))
		}
		if err != nil || len(files) == 0 {
			t.Fatalf("remove %s: %v, %v", pattern, files, err)
		}
	}
}

func userPinNames(t *testing.T, n *Node) map[cid.Cid]string {
	t.Helper()
	names := map[cid.Cid]string{}
	for pin, err := range n.UserPins(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		names[pin.Cid.Cid] = pin.Name
	}
	return names
}

func deleteBelow(t *testing.T, store ds.Datastore, prefix string) {
	t.Helper()
	for entry, err := range blockrepo.Scan(t.Context(), store, query.Query{Prefix: prefix, KeysOnly: true}) {
		if err = errors.Join(err, store.Delete(t.Context(), ds.RawKey(entry.Key))); err != nil {
			t.Fatal(err)
		}
	}
}

// A rebuild restores each pin from whichever of its keys is left, and drops and lists those without
// a root block.
func TestRebuildRepairsPins(t *testing.T) {
	for lost, name := range map[string]string{"/none": "mine", "/pins/index": "mine", "/pins/pin": "recovered", "/holdfast/pins": "mine"} {
		t.Run(lost[1:], func(t *testing.T) {
			ctx, c := testContext(t), testConfig(t)
			n, stop := startStoppable(t, c)
			all := []blocks.Block{rawBlock(t, []byte("cluster")), rawBlock(t, []byte("user")), rawBlock(t, []byte("lost cluster")), rawBlock(t, []byte("lost user"))}
			o := n.ops.open
			if err := errors.Join(n.PutBlocks(ctx, all[:2]), n.Pin(ctx, []api.Pin{dataPin(all[0].Cid()), dataPin(all[2].Cid())}),
				o.core.Pinning.PinWithMode(ctx, all[1].Cid(), pinner.Recursive, "mine"), o.core.Pinning.PinWithMode(ctx, all[3].Cid(), pinner.Direct, "mine")); err != nil {
				t.Fatal(err)
			}
			deleteBelow(t, o.store, lost)
			stop()
			corruptFooters(t, c.Dir)
			n = start(t, c)
			if kept, err := n.Kept(ctx, []cid.Cid{all[0].Cid(), all[2].Cid()}); err != nil || !slices.Equal(kept, []bool{true, false}) {
				t.Errorf("the cluster's pins are %v, %v", kept, err)
			}
			if names := userPinNames(t, n); len(names) != 1 || names[all[1].Cid()] != name {
				t.Errorf("the user's pins are %v", names)
			}
			aside := asideDir(t, c.Dir)
			if report, err := os.ReadFile(filepath.Join(aside, "rebuild.json")); !bytes.Contains(report, []byte(all[3].Cid().String()+" "+name)) {
				t.Errorf("the report is %s, %v", report, err)
			}
			if found := n.Conditions(); len(found) != 1 || !strings.Contains(found[0].Detail, "1 dropped pin") || !strings.Contains(found[0].Detail, aside) {
				t.Errorf("the conditions are %+v", found)
			}
			if err := errors.Join(os.RemoveAll(aside), n.GC(ctx, nil)); err != nil {
				t.Fatal(err)
			}
			if has, err := n.Has(ctx, []cid.Cid{all[0].Cid(), all[1].Cid()}); err != nil || slices.Contains(has, false) {
				t.Errorf("after GC the pinned blocks are %v, %v", has, err)
			}
		})
	}
}

func asideDir(t *testing.T, dir string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, "pebbleds", "damaged-*"))
	if err != nil || len(found) != 1 {
		t.Fatalf("the corrupt files are in %v, %v", found, err)
	}
	return found[0]
}

// After a rebuild, GC keeps the leaves of a pin whose root was lost until the pin is back. (INV-KEPT)
func TestRebuildHoldsGC(t *testing.T) {
	ctx, c := testContext(t), testConfig(t)
	var pin atomic.Pointer[api.Pin]
	c.Wanted = func() contract.Wanted {
		return func(_ context.Context, keep func(api.Pin) bool) error {
			keep(*pin.Load())
			return nil
		}
	}
	n, stop := startStoppable(t, c)
	data := random(t, 4<<16)
	wanted := dataPin(add(t, n, data, "pin=false&raw-leaves=true&chunker=size-65536"))
	wanted.Timestamp = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	pin.Store(&wanted)
	root, err := n.ops.open.read(ctx, wanted.Cid.Cid)
	if err = errors.Join(err, n.Pin(ctx, []api.Pin{wanted})); err != nil {
		t.Fatal(err)
	}
	stop()
	removeFiles(t, c.Dir, "*.sst")
	n, stop = startStoppable(t, c)
	if err := n.GC(ctx, nil); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("at first GC ends with %v", err)
	}
	stop()
	setReport := func(times string) {
		if err := os.WriteFile(filepath.Join(asideDir(t, c.Dir), "rebuild.json"), []byte(`{"pins_repaired": true, `+times+`}`), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	setReport(`"time": "1999-01-01T00:00:00Z"`)
	n, stop = startStoppable(t, c)
	if err := n.GC(ctx, nil); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("after a rebuild with a wrong clock GC ends with %v", err)
	}
	stop()
	setReport(`"time": "1999-01-01T00:00:00Z", "agreed_time": "2001-01-01T00:00:00Z"`)
	n = start(t, c)
	if err := n.GC(ctx, nil); err == nil || !strings.Contains(err.Error(), wanted.Cid.String()) {
		t.Errorf("a day later GC ends with %v", err)
	}
	if err := errors.Join(n.PutBlocks(ctx, []blocks.Block{root}), n.Pin(ctx, []api.Pin{wanted}), n.GC(ctx, nil)); err != nil {
		t.Fatal(err)
	}
	if complete, missing, err := n.Complete(ctx, wanted); !complete {
		t.Errorf("%s is missing, %v", missing, err)
	}
}

// Corruption that only opening the node finds is repaired within the same start.
func TestRebuildAfterFailedOpen(t *testing.T) {
	c := testConfig(t)
	n, stop := startStoppable(t, c)
	was := n.ops.open.repoID
	stop()
	flip(t, c.Dir, "sst", []byte(was))
	if n = start(t, c); n.ops.open.repoID == was {
		t.Error("the repository has the same ID")
	}
	asideDir(t, c.Dir)
}
