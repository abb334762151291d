//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ownDirectory is the working directory of a peer or command, as the absolute path that disks and backup targets
// need. Paths below it stay valid wherever a recording is unpacked.
const ownDirectory = "/proc/self/cwd/"

const recordedTrash = "in the trash"

// recordedStorage describes three peers with two disks each.
type recordedStorage struct {
	Files   recordedFiles
	Split   []api.Cid // the sharded and the coded pin
	Trashed api.Cid
	Name    string           // of the site
	Backup  api.BackupStatus // after the first scheduled backup
	Views   recordedViews
}

func withTwoDisks(name string) map[string]string {
	disks := ownDirectory + name + "-1," + ownDirectory + name + "-2"
	return withoutRepair(map[string]string{"CLUSTER_IPFS_DISKS": disks, "CLUSTER_IPFS_READ_CACHE": "0"})
}

// The names, trash, syncs, shards, stripes and disks of a release are complete after the upgrade, also after a GC
// and the loss of a peer. Its content backup restores in a new cluster, which can continue it.
func TestRecordedStorage(t *testing.T) {
	r := recording[recordedStorage]{kind: "storage", releases: releasesSince(release04), peers: []string{"a", "b", "c"},
		settings: withTwoDisks, write: recordStorage}
	r.each(t, func(t *testing.T, _ string, c *testCluster, want recordedStorage) {
		c.startUpgraded()
		for _, root := range want.Split {
			c.waitSurvives(root, 1)
		}
		for _, p := range c.peers {
			want.checkRecords(t, p)
			p.waitDisk(ownDirectory+p.name+"-1", api.DiskOK)
			p.waitDisk(ownDirectory+p.name+"-2", api.DiskOK)
		}
		c.collect()
		want.Files.checkServed(t, c.peers...)
		c.peers[0].mustOwnCtl("--namespace acme trash restore --all")
		c.samePinset(time.Minute)
		for _, p := range c.peers {
			p.checkIntact()
		}
		c.peers[2].kill()
		want.Files.checkServed(t, c.alive()...)
		if got := c.peers[0].mustOwnCtl("--namespace acme cat " + want.Trashed.String()); got != recordedTrash {
			t.Errorf("the pin from the trash has %q", got)
		}
		c.killRunning()
		t.Run("backup", func(t *testing.T) { want.checkBackup(t, filepath.Join(c.base, "backup")) })
	})
}

func (want recordedStorage) checkRecords(t *testing.T, p *testPeer) {
	if name, err := p.rest.OwnedName(t.Context(), "site"); err != nil || name.Name != want.Name || string(name.Path) != "/ipfs/"+want.Split[0].String() {
		t.Errorf("%s has the name %+v, want %s: %v", p.name, name, want.Name, err)
	}
	p.awaitBackup("the recorded backup is the last, until the next is due", func(status api.BackupStatus) bool {
		return status.Last != nil && (status.Last.ID == want.Backup.Last.ID || time.Now().After(want.Backup.Next))
	})
	p.awaitBackup("a schedule that omits the name's key unasked fails", func(status api.BackupStatus) bool {
		return status.Schedule.SkipSecrets || status.Error != ""
	})
	want.Views.check(t, p)
}

func (want recordedStorage) checkBackup(t *testing.T, dir string) {
	c, target := newCluster(t, 3, nil), " --target "+dir
	run := c.peers[0].mustOwnCtl
	run("backup verify" + target)
	run("backup restore --skip-secrets" + target)
	c.samePinset(time.Minute)
	want.Files.checkServed(t, c.peers[1])
	if got := run("--namespace acme trash ls"); !strings.Contains(got, want.Trashed.String()) {
		t.Errorf("the restored trash has %q", got)
	}
	run("backup run" + target)
	run("backup prune --keep-last 1" + target)
	run("backup verify" + target)
}

func recordStorage(t *testing.T, c *testCluster) recordedStorage {
	p, coded, want := c.peers[0], fourPlusTwo(1<<20), recordedStorage{Files: recordedFiles{}}
	coded.Erasure = "2+1"
	for _, params := range []api.AddParams{twoCopies(0), twoCopies(1 << 20), coded} {
		root := want.Files.add(p, 3<<20, params)
		if params.ShardSize > 0 {
			want.Split = append(want.Split, root)
			c.waitSurvives(root, 1)
		}
		c.pinnedHolders(root)
	}
	p.mustOwnCtl("name create site")
	want.Name = p.mustOwnCtl("name publish -Q site /ipfs/" + want.Split[0].String())

	p.mustOwnCtl("namespace create acme --trash 3650d") // the longest period
	text := writeKeyFile(t, filepath.Join(t.TempDir(), "text"), recordedTrash)
	want.Trashed = newOneCID(p, recordedTrash).cid
	p.mustOwnCtl("--namespace acme add --wait --replication 3 --cid-version 1 " + text)
	p.mustOwnCtl("--namespace acme pin rm --no-status " + want.Trashed.String())
	for version := range 3 { // the first one is retired to the trash
		writeKeyFile(t, text, fmt.Sprint("version ", version))
		p.mustOwnCtl("--namespace acme sync --name notes --keep 2 --replication 3 " + filepath.Dir(text))
	}
	p.mustOwnCtl("backup schedule set --skip-secrets --every 366d --target " + ownDirectory + "scheduled")
	want.Backup = p.awaitBackup("the first backup ends", func(status api.BackupStatus) bool { return status.Last != nil && !status.Pending })
	p.mustOwnCtl("backup run --skip-secrets --target backup")
	want.Views = p.views("--namespace acme trash ls", "--namespace acme sync --list --name notes", "--namespace acme pin ls")
	return want
}
