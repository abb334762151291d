package blockrepo

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// dropPlaces leaves the catalog as an earlier release writes it.
func (d *Disks) dropPlaces() error {
	return d.store.db.DB.DeleteRange([]byte(pack.IndexPrefix+"@"), []byte(pack.IndexPrefix+"A"), pebble.Sync)
}

// A start examines no pack, and lists the directories only after an upgrade. Missing and truncated packs are
// found afterwards.
func TestScaleStart(t *testing.T) {
	ctx, repo, disk := t.Context(), t.TempDir(), t.TempDir()
	fs, blocks := countfs.New(vfs.Default, disk), gendag.Blocks(20_000)
	must(t, diskset.Configure(fs, repo, "this repository", []string{disk}))
	start := func(lists int64) *Disks {
		t.Helper()
		fs.Reset()
		s, err := openHybrid(fs, filepath.Join(repo, "db"), 0, 256*57)
		must(t, err)
		corrupt, err := OpenCorruptBlocks(ctx, s, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
		must(t, err)
		d, counts := findDisks(s, corrupt), fs.Counts(disk)
		t.Logf("start: disk %+v; database %+v", counts, fs.Counts(countfs.Rest))
		if lists >= 0 && (counts.Stats > 4 || counts.Lists != lists || s.packs.Load().IndexScans() > 0) {
			t.Error("the start has examined the packs")
		}
		return d
	}
	d := start(-1)
	for i := range blocks {
		key, data := blockOf(fmt.Sprint(i, " "), 20)
		must(t, d.store.packs.Load().Apply(ctx, []pack.Change{{Key: key, Data: data}}))
	}
	must(t, errors.Join(d.store.Put(ctx, RepoIDKey, []byte("id")), d.store.Close()))
	for _, lists := range []int64{0, 1} {
		d = start(lists)
		key, _ := blockOf("1 ", 20)
		_, err := d.store.Get(ctx, key)
		if must(t, err); lists == 0 {
			must(t, d.dropPlaces())
		}
		must(t, d.store.Close())
	}
	packs, err := filepath.Glob(filepath.Join(disk, "*"+diskset.PackSuffix))
	must(t, errors.Join(err, os.Remove(packs[0]), os.Truncate(packs[1], 30)))
	d = start(0)
	must(t, errors.Join(d.CheckFiles(ctx), d.Reconcile(ctx)))
	t.Logf("after the check of %d packs: %+v", len(packs), fs.Counts(disk))
	found := d.Loss()
	if found.ID == "" || d.loss.Load().missing.Len() != 2 {
		t.Errorf("the loss is %+v", found)
	}
	must(t, d.store.Close())
	d = start(0)
	open := d.Loss().Open()
	if must(t, d.Reconcile(ctx)); !open || d.Loss().ID != found.ID {
		t.Errorf("after a restart the loss is %+v, want %+v", d.Loss(), found)
	}
	must(t, d.store.Close())
}

func TestSlowListingFencesNoDisk(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(24)
		m.must(errors.Join(m.store.Put(m.Context(), RepoIDKey, []byte("id")), m.disks.dropPlaces()))
		m.failOn("/b", func(op errorfs.Op) error {
			if op.Kind == errorfs.OpList {
				<-time.After(10 * diskset.Deadline)
			}
			return nil
		})
		m.open(threeDisks...)
		m.expect("/b", api.DiskOK)
		m.expectLost(0)
	})
}

// Packs that an operator has moved to another disk are found there.
func TestPacksMovedBetweenDisks(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(24)
		m.must(m.store.Put(m.Context(), RepoIDKey, []byte("id")))
		m.close()
		movePacks(m.T, m.mem, "/a", "/b")
		movePacks(m.T, m.mem, "/c", "/a")
		for range 2 {
			m.open(threeDisks...)
			if m.expectLost(0); m.disks.Loss().Open() || m.expect("/b", api.DiskOK).PackBytes != m.packBytes("/b") {
				m.Errorf("the loss is %+v, and the disks are %+v", m.disks.Loss(), m.disks.List())
			}
		}
	})
}
