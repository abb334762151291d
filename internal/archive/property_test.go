package archive

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// INV-BACKUP: SIM_SEED is the first seed and SIM_RUNS their number. A seed fixes the steps, but not the names
// of the packs, so a failure may need -count to recur.
func TestSuccessMeansRestorable(t *testing.T) {
	t.Parallel()
	number := func(name, unset string) uint64 {
		n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), unset), 10, 64)
		check(t, err)
		return n
	}
	first := number("SIM_SEED", "1")
	for i := range number("SIM_RUNS", "8") {
		t.Run(fmt.Sprint("SIM_SEED=", first+i), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { newTrial(t, first+i).run() })
		})
	}
}

// trial is a random history of one archive.
type trial struct {
	t        *testing.T
	random   *rand.Rand
	cluster  *cluster
	target   *memory
	caches   []string
	versions []cid.Cid // what the pins choose from, so that removed content returns
	saved    []savedSnapshot
	foreign  []string
}

// savedSnapshot is a snapshot whose backup succeeded.
type savedSnapshot struct {
	api.BackupSnapshot
	complete map[string]bool    // by the name of each pin
	content  map[cid.Cid][]byte // of the complete pins
}

func newTrial(t *testing.T, seed uint64) *trial {
	c := newCluster(1)
	r := &trial{t: t, random: rand.New(rand.NewPCG(seed, 0)), cluster: c, target: newMemory(), caches: []string{t.TempDir(), t.TempDir()}}
	shared := c.leaf(100)
	for range 3 {
		r.versions = append(r.versions, c.leaf(100), c.node(c.leaf(100), shared))
	}
	return r
}

func pick[T any](r *trial, from ...T) T { return from[r.random.IntN(len(from))] }

func (r *trial) run() {
	r.backup()
	for range 14 {
		time.Sleep(pick(r, lockStale, time.Hour, day))
		pick(r, r.backup, r.backup, r.backup, r.prune, r.prune, r.suspendPrune, r.suspendPrune, r.killPrune, r.killBackup,
			r.pruneFull, r.damageIndex, r.repair, r.addForeign)()
		r.checkFiles()
	}
	for _, snapshot := range r.remaining() {
		got, _ := restore(r.t, r.open(r.target), snapshot.BackupSnapshot)
		for id, data := range snapshot.content {
			if !bytes.Equal(got[id], data) {
				r.t.Fatalf("a restore of %s lacks %s", snapshot.ID, id)
			}
		}
	}
}

// open uses one of the warm caches, and sometimes a wrong clock.
func (r *trial) open(in target.Target) *Archive {
	skew := pick(r, 0, 0, 0, 0, 0, 0, 0, 0, -400*day, 400*day, -2*time.Hour, 2*time.Hour)
	r.t.Log("  the clock is off by", skew)
	a, err := Open(r.t.Context(), in, Options{Cache: pick(r, r.caches...), Create: true, Now: func() time.Time { return time.Now().Add(skew) }})
	check(r.t, err)
	return a
}

func (r *trial) backup() { check(r.t, r.backupTo(r.target)) }

func (r *trial) killBackup() {
	r.t.Log("killed:", r.backupTo(&interrupted{memory: r.target, after: r.random.IntN(2)}))
}

func (r *trial) backupTo(to target.Target) error {
	c := r.cluster
	c.pins, c.writes = nil, c.writes+1
	clear(c.absent)
	for range pick(r, 0, 1, 2, 2, 2, 3) {
		if r.random.IntN(6) > 0 {
			c.pin(pick(r, r.versions...), -1)
		} else {
			c.absent[c.pin(c.leaf(100), -1)] = pick(r, api.CodeNotFound, api.CodeUnavailable)
		}
	}
	snapshot, err := r.open(to).Backup(r.t.Context(), c, BackupOptions{SkipSecrets: true})
	if err != nil {
		return err
	}
	saved := savedSnapshot{BackupSnapshot: snapshot, complete: map[string]bool{}, content: c.content(r.t)}
	for _, pin := range c.pins {
		saved.complete[pin.Name] = c.absent[pin.Cid.Cid] == ""
	}
	maps.DeleteFunc(saved.content, func(id cid.Cid, _ []byte) bool { return c.absent[id] != "" })
	r.t.Log("backup", snapshot.ID, saved.complete)
	if r.saved = append(r.saved, saved); int(snapshot.Incomplete) != len(c.absent) {
		r.t.Fatalf("%d pins are incomplete, want %d", snapshot.Incomplete, len(c.absent))
	}
	return nil
}

func (r *trial) prune() { r.pruneIn(r.target, r.random.IntN(2) == 0) }
func (r *trial) killPrune() {
	r.pruneIn(&interrupted{memory: r.target, after: r.random.IntN(8)}, false)
}

func (r *trial) suspendPrune() {
	r.pruneIn(&interrupted{memory: r.target, after: r.random.IntN(8), meanwhile: func() {
		r.t.Log("a prune is suspended")
		for range 2 {
			time.Sleep(time.Second)
			pick(r, r.backup, r.backup, r.prune)()
		}
	}}, false)
}

func (r *trial) pruneFull() {
	r.target.before = r.target.quota(pick(r, 0, r.target.size(packsDir)))
	r.prune()
	r.target.before = nil
}

// pruneIn checks what a prune has kept, whether it succeeds or not.
func (r *trial) pruneIn(in target.Target, unattended bool) {
	before, keep := r.remaining(), pick(r, api.BackupRetention{Last: 1}, api.BackupRetention{Last: 2}, api.BackupRetention{Daily: 1},
		api.BackupRetention{Within: time.Hour})
	result, err := r.open(in).Prune(r.t.Context(), PruneOptions{Keep: keep, MaxUnused: new(pick[uint](r, 0, 100)), Unattended: unattended})
	r.t.Logf("prune to %s, unattended %t: %+v, %v", keep, unattended, result, err)
	after, newest := r.remaining(), r.saved[len(r.saved)-1]
	if !r.exists(newest) {
		r.t.Fatalf("the newest snapshot, %s, was removed", newest.ID)
	}
	if newest.ID != before[len(before)-1].ID { // the prune could not know these pins
		return
	}
	for name := range newest.complete {
		has := func(s savedSnapshot) bool { return s.complete[name] }
		if slices.ContainsFunc(before, has) && !slices.ContainsFunc(after, has) {
			r.t.Fatalf("the last complete copy of %q was removed", name)
		}
	}
	for _, old := range before {
		if unattended && !slices.ContainsFunc(after, func(s savedSnapshot) bool { return s.Index >= old.Index && 2*s.Pins >= old.Pins }) {
			r.t.Fatalf("snapshot %s was removed after a sharp shrink", old.ID)
		}
	}
}

func (r *trial) damageIndex() {
	choice, remove := r.random.IntN(1000), r.random.IntN(2) == 0
	names := slices.DeleteFunc(r.target.names(indexDir), func(name string) bool { return slices.Contains(r.foreign, name) })
	if len(names) > 0 {
		name := names[choice%len(names)]
		r.t.Log("damage", name, "remove:", remove)
		if r.target.flip(name, 30); remove {
			delete(r.target.files, name)
		}
	}
}

func (r *trial) repair() {
	r.t.Log("repair")
	if report := verify(r.t, r.open(r.target), VerifyOptions{Repair: true}); !report.Sound() {
		r.t.Fatalf("a repair gave %+v", report)
	}
}

func (r *trial) addForeign() {
	names := r.target.names("")
	for _, name := range []string{pick(r, "", packsDir, indexDir, filesDir, snapshotsDir, locksDir, tempDir) + "notes.txt",
		names[r.random.IntN(1000)%len(names)] + "~"} {
		r.target.files[name], r.foreign = []byte("mine"), append(r.foreign, name)
	}
}

func (r *trial) exists(s savedSnapshot) bool { return r.target.files[snapshotName(s.ID)] != nil }

func (r *trial) remaining() []savedSnapshot {
	return slices.DeleteFunc(slices.Clone(r.saved), func(s savedSnapshot) bool { return !r.exists(s) })
}

// checkFiles searches the target itself after each step, because a later backup could hide a loss.
func (r *trial) checkFiles() {
	needed, packs := slices.Clone(r.foreign), r.target.names(packsDir)
	for _, snapshot := range r.remaining() {
		needed = append(needed, filesOf(snapshot.BackupSnapshot)...)
		for id, data := range snapshot.content {
			if !slices.ContainsFunc(packs, func(name string) bool { return bytes.Contains(r.target.files[name], data) }) {
				r.t.Fatalf("snapshot %s has lost block %s", snapshot.ID, id)
			}
		}
	}
	for _, name := range needed {
		if r.target.files[name] == nil {
			r.t.Fatalf("%s was deleted", name)
		}
	}
	newest := r.saved[len(r.saved)-1].ID
	if latest, err := r.open(r.target).Find(r.t.Context(), Latest); latest.ID != newest && (err == nil || !strings.Contains(err.Error(), remedyChoose)) {
		r.t.Fatalf("the latest is %q, want %s: %v", latest.ID, newest, err)
	}
}
