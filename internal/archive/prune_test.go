package archive

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// history makes two snapshots. The second lacks every other pin of the first, so no pack is entirely unused.
func history(t *testing.T) (c *cluster, m *memory, first, second api.BackupSnapshot) {
	c, m = newCluster(1), newMemory()
	a := open(t, m)
	for range 8 {
		c.pin(c.file(20), -1)
	}
	first = run(t, a, c)
	c.pins = []api.Pin{c.pins[0], c.pins[2], c.pins[4], c.pins[6]}
	c.pin(c.file(5), -1)
	return c, m, first, run(t, a, c)
}

func TestPruneErasesWhatNoSnapshotNeeds(t *testing.T) {
	t.Parallel()
	c, m, first, second := history(t)
	a := open(t, m)
	m.files[tempDir+rand.Text()], m.files[packsDir+"notes.txt"] = []byte("x"), []byte("x")
	options := PruneOptions{Keep: api.BackupRetention{Last: 1}, MaxUnused: new(uint(0)), DryRun: true}
	before := m.names("")
	planned, err := a.Prune(t.Context(), options)
	if check(t, err); !slices.Equal(planned.Removed, []string{first.ID}) || planned.FreedBytes < 80<<10 || !slices.Equal(before, m.names("")) {
		t.Fatalf("a dry run gave %+v", planned)
	}
	options.DryRun = false
	_, err = a.Prune(t.Context(), options)
	check(t, err)
	want := c.content(t)
	for id, data := range c.blocks {
		stored := slices.ContainsFunc(m.names(""), func(name string) bool { return bytes.Contains(m.files[name], data) })
		if _, needed := want[id]; stored != needed {
			t.Fatalf("block %s: stored %t, needed %t", id, stored, needed)
		}
	}
	if len(m.names(tempDir))+len(m.names(locksDir)) > 0 || len(m.names(filesDir)) != 2 || m.files[packsDir+"notes.txt"] == nil {
		t.Errorf("the target has %v", m.names(""))
	}
	wantContent(t, a, second, want)
	wantSound(t, a)
}

// A cache that was filled before another machine pruned must not claim the deleted blocks.
func TestBackupAfterAPruneElsewhere(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	a := open(t, m)
	c.pin(c.file(50), -1)
	first := run(t, a, c)
	_, err := open(t, m).Prune(t.Context(), PruneOptions{Forget: []string{first.ID}})
	if check(t, err); m.size(packsDir) > 0 {
		t.Fatal("packs are left")
	}
	wantContent(t, open(t, m), run(t, a, c), c.content(t))
}

func TestPruneKeepsThePartsOfAnIncompletePin(t *testing.T) {
	t.Parallel()
	c, a := newCluster(1), open(t, newMemory())
	lost := c.leaf(10)
	c.pin(c.node(lost, c.file(5)), -1)
	c.absent[lost] = api.CodeNotFound
	snapshot, want := run(t, a, c), c.content(t)
	_, err := a.Prune(t.Context(), PruneOptions{MaxUnused: new(uint(0))})
	check(t, err)
	delete(want, lost)
	wantContent(t, a, snapshot, want)
}

func TestPruneRefusesADamagedSnapshot(t *testing.T) {
	t.Parallel()
	_, whole, first, second := history(t)
	for _, name := range []string{snapshotName(first.ID), first.Files.Pinset} {
		m := whole.clone()
		m.flip(name, 30)
		before := m.names("")
		_, err := open(t, m).Prune(t.Context(), PruneOptions{Forget: []string{second.ID}})
		if wantError(t, err, "snapshot "+first.ID+" is damaged"); !slices.Equal(before, m.names("")) {
			t.Errorf("%s: files were removed", name)
		}
		_, err = open(t, m).Prune(t.Context(), PruneOptions{Forget: []string{first.ID}})
		check(t, err)
		wantSound(t, open(t, m))
	}
}

// INV-BACKUP: each operation is stopped before each of its changes to the target in turn, and then repeated with the same cache.
func TestStopAtEveryChange(t *testing.T) {
	t.Parallel()
	c, whole, _, kept := history(t)
	content := c.content(t)
	c.pin(c.file(150), -1)
	operations := map[string]func(*testing.T, *Archive) error{
		"backup": func(t *testing.T, a *Archive) error {
			_, err := a.Backup(t.Context(), c, BackupOptions{SkipSecrets: true})
			return err
		},
		"prune": func(t *testing.T, a *Archive) error {
			_, err := a.Prune(t.Context(), PruneOptions{Keep: api.BackupRetention{Last: 1}})
			return err
		},
	}
	for name, operation := range operations {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for allowed, stopped := 0, true; stopped; allowed++ {
				m, changes := whole.clone(), 0
				a := open(t, m)
				m.before = func(kind, _ string) error {
					if kind != "get" {
						changes++
					}
					if changes > allowed {
						return errors.New("killed")
					}
					return nil
				}
				stopped, m.before = operation(t, a) != nil, nil
				wantContent(t, a, kept, content) // it also removes the lock, because it has the same cache
				wantSound(t, a)
				check(t, operation(t, a))
				wantSound(t, a)
			}
		})
	}
}

func TestSmallPacksAreMerged(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	a := open(t, m)
	var last api.BackupSnapshot
	for range minSmallPacks {
		c.pin(c.store(cid.Raw, 0x12, []byte(c.leaf(1).String())), -1)
		last = run(t, a, c)
	}
	_, err := a.Prune(t.Context(), PruneOptions{})
	if check(t, err); len(m.names(packsDir)) != 1 || len(m.names(snapshotsDir)) != minSmallPacks {
		t.Errorf("the target has %v", m.names(""))
	}
	wantContent(t, a, last, c.content(t))
}

func TestRetention(t *testing.T) {
	t.Parallel()
	var all []api.BackupSnapshot
	for _, line := range []string{"lost 2029-06-01T10", "lost 2029-06-02T10", "a 2029-12-31T10", "a 2030-01-06T10", "a 2030-01-07T01",
		"a 2030-01-07T23", "a 2030-01-08T10", "a 2090-01-01T00"} {
		cluster, when, _ := strings.Cut(line, " ")
		at, err := time.Parse("2006-01-02T15", when)
		check(t, err)
		all = append(all, api.BackupSnapshot{ID: when[5:], Time: at, Cluster: cluster})
	}
	for keep, want := range map[api.BackupRetention]string{
		{}:                       "",
		{Last: 1}:                "06-01T10 12-31T10 01-06T10 01-07T01 01-07T23",
		{Daily: 3}:               "12-31T10 01-07T01",
		{Weekly: 2}:              "12-31T10 01-07T01 01-07T23 06-01T10",
		{Monthly: 2, Last: 2}:    "01-06T10 01-07T01",
		{Within: 24 * time.Hour}: "12-31T10 01-06T10 01-07T01",
	} {
		got := expired(all, keep, time.Date(2031, 1, 1, 0, 0, 0, 0, time.UTC))
		if slices.Sort(got); !slices.Equal(got, slices.Sorted(strings.FieldsSeq(want))) {
			t.Errorf("%+v removes %v, want %s", keep, got, want)
		}
	}
}

func TestPruneKeepsPacksWhoseSnapshotsAreNotSeen(t *testing.T) {
	t.Parallel()
	_, whole, first, second := history(t)
	for _, hide := range []func(*memory){
		func(m *memory) { delete(m.files, snapshotName(first.ID)); delete(m.files, snapshotName(second.ID)) },
		func(m *memory) {
			m.before = func(_, name string) error { return map[string]error{snapshotName(first.ID): fs.ErrNotExist}[name] }
		},
	} {
		m := whole.clone()
		hide(m)
		if _, err := open(t, m).Prune(t.Context(), PruneOptions{}); err == nil || !slices.Equal(m.names(packsDir), whole.names(packsDir)) {
			t.Errorf("packs were removed, or no error: %v", err)
		}
	}
}

// Either copy may be the one that the catalog knows, so both are corrupted in turn.
func TestPruneKeepsTheIntactDuplicate(t *testing.T) {
	t.Parallel()
	c, whole, other := newCluster(1), newMemory(), newMemory()
	c.pin(c.leaf(500), -1)
	snapshot := run(t, open(t, whole), c)
	run(t, open(t, other), c)
	for _, name := range slices.Concat(other.names(packsDir), other.names(indexDir)) {
		whole.files[name] = other.files[name]
	}
	cached := open(t, whole)
	run(t, cached, c)
	for _, name := range whole.names(packsDir) {
		m := whole.clone()
		m.flip(name, 400)
		cache := t.TempDir()
		check(t, os.CopyFS(cache, os.DirFS(cached.options.Cache)))
		a, err := Open(t.Context(), m, Options{Cache: cache})
		check(t, err)
		if _, err := a.Prune(t.Context(), PruneOptions{}); err != nil {
			wantError(t, err, name+" is damaged")
			verify(t, a, VerifyOptions{Repair: true})
		}
		wantContent(t, a, snapshot, c.content(t))
	}
}

// corrupting changes a bit in each pack that it stores.
type corrupting struct{ *memory }

func (c corrupting) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	err := c.memory.Put(ctx, name, body, size)
	if strings.HasPrefix(name, packsDir) {
		c.flip(name, int(size-1))
	}
	return err
}

func TestPruneReadsNewPacksBack(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	for range 2 {
		c.pin(c.leaf(500), -1)
	}
	run(t, open(t, m), c)
	c.pins = c.pins[:1]
	kept := run(t, open(t, m), c)
	_, err := open(t, corrupting{m}).Prune(t.Context(), PruneOptions{Keep: api.BackupRetention{Last: 1}})
	wantError(t, err, "read a new pack back")
	verify(t, open(t, m), VerifyOptions{Repair: true})
	wantContent(t, open(t, m), kept, c.content(t))
}

func TestRetriesDisplaceNoSnapshot(t *testing.T) {
	t.Parallel()
	all := []api.BackupSnapshot{{ID: "1", Stale: true}, {ID: "2"}, {ID: "3", Unreachable: 1, Incomplete: 1}, {ID: "4", Stale: true}, {ID: "5"}}
	for i := range all {
		all[i].Time = time.Unix(int64(i), 0)
	}
	if got := expired(all, api.BackupRetention{Last: 2}, time.Now()); !slices.Equal(got, []string{"1"}) {
		t.Errorf("%v are removed", got)
	}
}

func TestRetentionKeepsTheLastSecrets(t *testing.T) {
	t.Parallel()
	sealed := api.BackupFiles{Secrets: "files/x.age"}
	all := []api.BackupSnapshot{{ID: "1", Files: sealed}, {ID: "2", Files: sealed}, {ID: "3"}, {ID: "4"}}
	for i := range all {
		all[i].Time = time.Unix(int64(i), 0)
	}
	if got := expired(all, api.BackupRetention{Last: 1}, time.Now()); !slices.Equal(got, []string{"1", "3"}) {
		t.Errorf("%v are removed", got)
	}
}

func TestKeepWithinStartsAtASnapshotThatCounts(t *testing.T) {
	t.Parallel()
	all := []api.BackupSnapshot{{ID: "1"}, {ID: "2"}, {ID: "3"}, {ID: "4", Unreachable: 1, Incomplete: 1}, {ID: "5", Stale: true}}
	for i := range all {
		all[i].Time = time.Unix(int64(i), 0)
	}
	if got := expired(all, api.BackupRetention{Within: time.Second}, time.Now()); !slices.Equal(got, []string{"1"}) {
		t.Errorf("%v are removed", got)
	}
}

// full has no space for packs.
type full struct{ *memory }

func (f full) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	if strings.HasPrefix(name, packsDir) {
		return errors.New("the target is full")
	}
	return f.memory.Put(ctx, name, body, size)
}

func TestFailedPruneNamesWhatItRemoved(t *testing.T) {
	t.Parallel()
	c, m, first, second := history(t)
	_, err := open(t, full{m}).Prune(t.Context(), PruneOptions{Keep: api.BackupRetention{Last: 1}})
	wantError(t, err, "already removed: "+first.ID)
	wantError(t, err, "free space")
	wantContent(t, open(t, m), second, c.content(t))
	if result, err := open(t, m).Prune(t.Context(), PruneOptions{}); err != nil || result.FreedBytes == 0 {
		t.Errorf("the next prune gave %+v, %v", result, err)
	}
}

func TestPruneLeavesTheFilesOfOthers(t *testing.T) {
	t.Parallel()
	_, m, first, _ := history(t)
	names := []string{"tmp/notes.txt", "tmp/README", "tmp/mine/" + rand.Text(), "locks/door", "snapshots/list.json",
		strings.TrimSuffix(first.Files.Pinset, ".gz"), first.Files.Secrets + ".bak"}
	for _, name := range names {
		m.files[name] = []byte("mine")
	}
	_, err := open(t, m).Prune(t.Context(), PruneOptions{Keep: api.BackupRetention{Last: 1}})
	check(t, err)
	for _, name := range names {
		if m.files[name] == nil {
			t.Errorf("%s was deleted", name)
		}
	}
}
