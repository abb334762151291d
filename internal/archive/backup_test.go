package archive

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Random DAGs share subtrees, and their pins have random depths, so that a block is often archived before what is below it.
func TestRandomPinsRoundTrip(t *testing.T) {
	t.Parallel()
	for seed := range byte(5) {
		c, a, random := newCluster(seed), open(t, newMemory()), rand.New(rand.NewPCG(uint64(seed), 0))
		nodes := []cid.Cid{c.leaf(0), c.leaf(3 << 20)}
		stored := map[cid.Cid]bool{}
		for range 3 {
			for range 150 {
				pick := func() cid.Cid { return nodes[len(nodes)-1-random.IntN(min(len(nodes), 60))] }
				next := c.node(pick(), c.leaf(random.IntN(500)), c.leaf(9))
				if random.IntN(9) == 0 {
					next = c.store(cid.DagJSON, multihash.IDENTITY, linksJSON(c.leaf(20)))
				}
				if nodes = append(nodes, next); random.IntN(4) == 0 {
					c.pin(next, random.IntN(5)-1)
				}
			}
			snapshot, want := run(t, a, c), c.content(t)
			wantContent(t, a, snapshot, want)
			for id := range want {
				stored[id] = true
			}
			if c.served != len(stored) || snapshot.Blocks != uint64(len(want)) || snapshot.Pins != uint64(len(c.pins)) || snapshot.Incomplete > 0 {
				t.Fatalf("seed %d: %d blocks were read for %d distinct ones: %+v", seed, c.served, len(stored), snapshot)
			}
		}
		wantSound(t, a)
	}
}

func TestUnchangedRunReadsNoContent(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	c.pin(c.node(c.file(200), c.file(200)), -1)
	first := open(t, m)
	run(t, first, c)
	served, packs := c.served, m.size(packsDir)
	for a, forbidden := range map[*Archive][]string{first: {packsDir, indexDir}, open(t, m): {packsDir}} {
		m.before = func(_, name string) error {
			for _, prefix := range forbidden {
				if strings.HasPrefix(name, prefix) {
					t.Errorf("%s was accessed", name)
				}
			}
			return nil
		}
		if snapshot := run(t, a, c); snapshot.NewBlocks > 0 || snapshot.Blocks != 403 || c.served != served || m.size(packsDir) != packs {
			t.Errorf("an unchanged run read %d blocks: %+v", c.served-served, snapshot)
		}
	}
}

func TestPacksAreCARFiles(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	c.pin(c.file(300), -1)
	run(t, open(t, m), c)
	found := 0
	for _, name := range m.names(packsDir) {
		in, err := car.NewBlockReader(bytes.NewReader(m.files[name])) // it verifies the hashes
		check(t, err)
		if in.Version != 1 || len(in.Roots) != 1 || in.Roots[0].String() != "bafkqaaa" {
			t.Errorf("%s has version %d and the roots %v", name, in.Version, in.Roots)
		}
		for _, err := in.Next(); err != io.EOF; _, err = in.Next() {
			check(t, err)
			found++
		}
	}
	if found != 301 {
		t.Errorf("the packs have %d blocks, want 301", found)
	}
}

func TestBothCidVersionsShareABlock(t *testing.T) {
	t.Parallel()
	c := newCluster(1)
	v1 := c.pin(c.store(cid.DagProtobuf, multihash.SHA2_256, []byte("\x0a\x02hi")), -1)
	v0 := c.pin(cid.NewCidV0(v1.Hash()), -1)
	c.blocks[v0] = c.blocks[v1]
	if snapshot := run(t, open(t, newMemory()), c); snapshot.Pins != 2 || snapshot.NewBlocks != 1 || snapshot.Incomplete > 0 {
		t.Errorf("got %+v", snapshot)
	}
}

func TestUnobtainablePinsAreNamed(t *testing.T) {
	t.Parallel()
	c, a := newCluster(1), open(t, newMemory())
	lost, away := c.leaf(10), c.leaf(10)
	shared := c.node(c.leaf(10), lost)
	undecodable := c.store(cid.DagCBOR, multihash.SHA2_256, []byte("\xff"))
	c.pin(c.file(3), -1)
	c.pin(c.node(c.leaf(1), shared), 1) // it does not need the lost block
	c.pin(undecodable, 0)
	want := map[cid.Cid]cid.Cid{c.pin(c.node(shared), -1): lost, c.pin(c.node(shared, c.leaf(5)), -1): lost, c.pin(away, -1): away,
		c.pin(c.node(undecodable), -1): undecodable}
	c.absent[lost], c.absent[away] = api.CodeNotFound, api.CodeUnavailable
	first := run(t, a, c)
	if first.Incomplete != 4 || first.Unreachable != 1 {
		t.Errorf("got %+v", first)
	}
	for pin, err := range a.Pins(t.Context(), first, true) {
		if check(t, err); pin.Name == "" || pin.Missing.Cid != want[pin.Cid.Cid] {
			t.Errorf("pin %+v is listed as incomplete", pin)
		}
		delete(want, pin.Cid.Cid)
	}
	if len(want) > 0 {
		t.Errorf("not listed: %v", want)
	}
	wantSound(t, a)
	clear(c.absent)
	if second := run(t, a, c); second.Incomplete != 1 || second.NewBlocks != 2 {
		t.Errorf("after the pins completed: %+v", second)
	}
}

func TestRequestsAreRepeated(t *testing.T) {
	t.Parallel()
	c, a := newCluster(1), open(t, newMemory())
	c.pin(c.file(20), -1)
	c.fault = func(served int, block *api.SuppliedBlock) error {
		switch served {
		case 5:
			return api.Errorf(api.CodeUnavailable, "the peer was killed")
		case 9:
			block.Data = []byte("corrupt")
		case 12:
			block.Missing = api.CodeUnavailable
		}
		return nil
	}
	wantContent(t, a, run(t, a, c), c.content(t))
	if c.served != 21+3 {
		t.Errorf("%d blocks were sent, want each once and three again", c.served)
	}
}

func TestRunResumesAfterTheTargetWasFull(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	a := open(t, m)
	c.pin(c.file(10), -1)
	first, content := run(t, a, c), c.content(t)
	c.pin(c.node(c.file(500), c.file(500)), -1)
	m.before = func(operation, name string) error {
		if operation == "put" && strings.HasPrefix(name, packsDir) && m.size(packsDir) > 500<<10 {
			return syscall.ENOSPC
		}
		return nil
	}
	if _, err := a.Backup(t.Context(), c, BackupOptions{SkipSecrets: true}); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v", err)
	}
	m.before = nil
	wantContent(t, a, first, content)
	second := run(t, a, c)
	if wantContent(t, a, second, c.content(t)); second.NewBlocks > 550 {
		t.Errorf("%d of 1,003 blocks were copied again", second.NewBlocks)
	}
}

func TestPackDeletedDuringARun(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	a := open(t, m)
	c.pin(c.file(10), -1)
	run(t, a, c)
	c.pin(c.leaf(10), -1)
	victim := m.names(packsDir)[0]
	c.fault = func(int, *api.SuppliedBlock) error { return m.Delete(t.Context(), victim) }
	_, err := a.Backup(t.Context(), c, BackupOptions{SkipSecrets: true})
	wantError(t, err, victim+" in memory was deleted")
	c.fault = nil
	wantContent(t, a, run(t, a, c), c.content(t))
}

func TestLimitedRights(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	c.pin(c.file(10), -1)
	refuse := func(operations string) {
		m.before = func(operation, _ string) error {
			if strings.Contains(operations, operation) {
				return fs.ErrPermission
			}
			return nil
		}
	}
	refuse("delete")
	run(t, open(t, m), c)
	snapshot := run(t, open(t, m), c)
	refuse("put delete")
	wantSound(t, open(t, m))
	wantContent(t, open(t, m), snapshot, c.content(t))
}

func TestCorruptCacheIsReplaced(t *testing.T) {
	t.Parallel()
	c, a := newCluster(1), open(t, newMemory())
	c.pin(c.file(100), -1)
	run(t, a, c)
	tables, _ := filepath.Glob(filepath.Join(a.options.Cache, "*/0/catalog/*.sst"))
	if len(tables) == 0 {
		t.Fatal("the cache has no table")
	}
	check(t, os.WriteFile(tables[0], []byte("junk"), 0o600))
	if snapshot := run(t, a, c); snapshot.NewBlocks > 0 || snapshot.Blocks != 101 {
		t.Errorf("got %+v", snapshot)
	}
}

func TestOpen(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		file, text string
		create     bool
		want       string
	}{
		{want: "has no backup; check the location"},
		{file: "photos/1.jpg", create: true, want: `other files, such as "photos/1.jpg"`},
		{file: markerName, text: `{"format":2,"id":"x"}`, create: true, want: "use a newer release"},
		{file: "lost+found/1", create: true},
		{file: ".DS_Store", create: true},
		{file: "tmp/notes.txt", create: true, want: `other files, such as "tmp/notes.txt"`},
		{file: "tmp/MZXW6YTBOI2DGNBVGY3TQOJQGE", create: true},
	} {
		m := newMemory()
		if test.file != "" {
			m.files[test.file] = []byte(test.text)
		}
		before := len(m.files)
		_, err := Open(t.Context(), m, Options{Cache: t.TempDir(), Create: test.create})
		if test.want == "" {
			check(t, err)
		} else if wantError(t, err, test.want); len(m.files) != before {
			t.Errorf("%q: the target was changed", test.want)
		}
	}
}

func TestSecretsAreNotOmittedUnasked(t *testing.T) {
	t.Parallel()
	m := newMemory()
	_, err := open(t, m).Backup(t.Context(), newCluster(1), BackupOptions{})
	if wantError(t, err, "--skip-secrets"); len(m.names(snapshotsDir)) > 0 {
		t.Errorf("the target has %v", m.names(""))
	}
}

func TestFind(t *testing.T) {
	t.Parallel()
	a := open(t, newMemory())
	first, second := run(t, a, newCluster(1)), run(t, a, newCluster(1))
	for part, want := range map[string]string{Latest: second.ID, first.ID: first.ID, first.ID[16:]: first.ID} {
		if got, err := a.Find(t.Context(), part); err != nil || got.ID != want {
			t.Errorf("%s: got %s, %v", part, got.ID, err)
		}
	}
	_, err := a.Find(t.Context(), "")
	wantError(t, err, "there is no snapshot")
	run(t, a, newCluster(2))
	_, err = a.Find(t.Context(), Latest)
	wantError(t, err, "several clusters")
}

func TestIsolatedPeerDoesNotDisplaceANewerSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, a := newCluster(1), open(t, newMemory())
		c.behind = true
		if snapshot, err := a.Backup(t.Context(), c, BackupOptions{LocalRead: true, SkipSecrets: true}); err != nil || !snapshot.Stale {
			t.Errorf("got %+v, %v", snapshot, err)
		}
		c.behind = false
		newer := run(t, a, c)
		c.behind = true
		_, err := a.Backup(t.Context(), c, BackupOptions{LocalRead: true, SkipSecrets: true})
		wantError(t, err, "older than snapshot "+newer.ID)
	})
}
