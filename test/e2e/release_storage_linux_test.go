//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// releasedStorage is a cluster with everything that shardsRelease added to the stored formats.
type releasedStorage struct {
	*testCluster
	ctl     string // of the release
	files   map[api.Cid]stream
	split   []api.Cid // the sharded and the coded pin
	trashed api.Cid
	backup  string // directory
}

// The records, shards, stripes, disks and content backups of a release are complete after kill -9, at each
// step of a rolling upgrade, and after a GC and the loss of a peer. Its backup restores in a new cluster.
func TestReleaseStorage(t *testing.T) { eachReleaseSince(t, shardsRelease, upgradeStorage) }

func upgradeStorage(t *testing.T, release string) {
	s := startReleasedStorage(t, release)
	s.fill()
	before := s.records(s.peers[0])
	for _, p := range s.upgradeOrder(seeded(t)) {
		p.restartWith("")
		s.waitHealthy()
		for _, root := range s.split {
			s.waitSurvives(root, 1)
		}
		s.readThrough(s.peers...)
		if after := s.records(p); after != before {
			t.Errorf("before the upgrade of %s:\n%s\nafter it:\n%s", p.name, before, after)
		}
	}
	s.collect()
	s.run(s.peers[0], "--namespace acme trash restore --all")
	s.samePinset(time.Minute)
	for _, p := range s.peers {
		p.checkIntact()
		p.waitDisk(filepath.Join(s.base, p.name+"-a"), api.DiskOK)
	}
	s.peers[2].kill()
	s.readThrough(s.alive()...)
	if got := s.run(s.peers[0], "--namespace acme cat "+s.trashed.String()); got != "in the trash" {
		t.Errorf("the pin from the trash has %q", got)
	}
	s.noPanic()
	for _, p := range s.alive() {
		p.kill()
	}

	s.testCluster, s.ctl = newCluster(t, 3, nil), ctlBin
	s.run(s.peers[0], "backup verify --target "+s.backup)
	s.run(s.peers[0], "backup restore --target "+s.backup)
	s.samePinset(time.Minute)
	s.readThrough(s.peers[1])
	if got := s.run(s.peers[0], "--namespace acme trash ls"); !strings.Contains(got, s.trashed.String()) {
		t.Errorf("the restored trash has %q", got)
	}
	s.run(s.peers[0], "backup run --target "+s.backup)
	s.run(s.peers[0], "backup prune --keep-last 1 --target "+s.backup)
	s.run(s.peers[0], "backup verify --target "+s.backup)
}

// startReleasedStorage starts three peers of the release, with two disks each.
func startReleasedStorage(t *testing.T, release string) *releasedStorage {
	c := &testCluster{t: t, base: workDir(t), program: releaseProgram(t, release, "cluster-service")}
	for k := range 3 {
		name := fmt.Sprint("peer", k)
		disks := []string{filepath.Join(c.base, name+"-a"), filepath.Join(c.base, name+"-b")}
		for _, disk := range disks {
			mountDisk(t, disk, 500)
		}
		p := newPeer(t, c.base, name, withoutRepair(map[string]string{"CLUSTER_IPFS_DISKS": strings.Join(disks, ","), "CLUSTER_IPFS_READ_CACHE": "0"}))
		if p.program = c.program; k == 0 {
			p.mustService("init", "--private")
		} else {
			p.mustService("join", "--private", c.token())
		}
		p.startReady()
		c.peers = append(c.peers, p)
	}
	c.waitHealthy()
	return &releasedStorage{testCluster: c, ctl: releaseProgram(t, release, "cluster-ctl"), files: map[api.Cid]stream{},
		backup: filepath.Join(t.TempDir(), "backup")}
}

func (s *releasedStorage) run(p *testPeer, line string) string {
	s.t.Helper()
	out, err := p.ctlOf(s.ctl, strings.Fields(line)...)
	if err != nil {
		s.t.Fatalf("%s on %s: %v\n%s", line, p.name, err, out)
	}
	return out
}

func (s *releasedStorage) fill() {
	p, coded := s.peers[0], fourPlusTwo(1<<20)
	coded.Erasure = "2+1"
	for seed, params := range []api.AddParams{twoCopies(0), twoCopies(1 << 20), coded} {
		file := stream{seed: uint64(seed), size: 3 << 20}
		var root api.Cid
		eventually(s.t, startTime, "an add", func(ctx context.Context) (err error) { // waits for the command version
			root, err = p.addFrom(ctx, file.reader(), params)
			return err
		})
		if s.files[root] = file; params.ShardSize > 0 {
			s.split = append(s.split, root)
			s.waitSurvives(root, 1)
		}
		s.pinnedHolders(root)
	}
	s.run(p, "name create site")
	s.run(p, "name publish site /ipfs/"+s.split[0].String())

	text := filepath.Join(s.base, "text")
	if err := os.WriteFile(text, []byte("in the trash"), 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.trashed = newOneCID(p, "in the trash").cid
	s.run(p, "namespace create acme --trash 7d")
	s.run(p, "--namespace acme add --wait --replication 3 --cid-version 1 "+text)
	s.run(p, "--namespace acme pin rm --no-status "+s.trashed.String())
	s.run(p, "backup schedule set --every 1d --target "+s.backup)
	p.awaitBackup("the first backup ends", func(status api.BackupStatus) bool { return status.Last != nil && !status.Pending })
}

// records describes the name, the trash and the last scheduled backup, without what changes with time.
func (s *releasedStorage) records(p *testPeer) (text string) {
	eventually(s.t, startTime, "the records", func(ctx context.Context) error {
		name, err := p.rest.OwnedName(ctx, "site")
		if err != nil {
			return err
		}
		status, err := p.rest.BackupStatus(ctx)
		if err != nil || status.Last == nil {
			return fmt.Errorf("the backup status is %+v: %v", status, err)
		}
		text = fmt.Sprintln(name.Name, name.Path, status.Last.ID)
		return nil
	})
	return text + s.run(p, "--namespace acme trash ls")
}

func (s *releasedStorage) readThrough(peers ...*testPeer) {
	s.t.Helper()
	for root, file := range s.files {
		want, _ := io.ReadAll(file.reader()) // cannot fail
		for _, p := range peers {
			if got, problem, err := p.ctl(time.Minute, "cat", root.String()); got != string(want) {
				s.t.Fatalf("%s through %s: %d of %d bytes, %v: %s", root, p.name, len(got), len(want), err, problem)
			}
		}
	}
}
