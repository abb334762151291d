//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// An administrator backs up two customers through the balancer while a peer dies, meets an unobtainable pin, a
// full disk and a corrupt pack, and reads the archive with Kubo alone.
func TestBackupThroughTheBalancer(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	// Its restore needs two copies, whichever peer dies.
	large := d.Alice.Shell(`head -c 24M /dev/urandom >large; cluster-ctl add -Q --name video --replication-max 3 large`)
	site := d.Bob.Shell(`mkdir site; for n in $(seq 300); do echo "page $n" >site/$n; done; cluster-ctl add -r -Q --cid-version 1 site`)
	d.Alice.Shell(`cluster-ctl pin add --wait --name video ` + large + `
		(! cluster-ctl backup run --target stolen 2>&1) | grep 'scope admin'; test ! -e stolen`)
	d.Bob.Shell(`cluster-ctl pin add --wait ` + site)

	d.Peers[1].Kill()
	d.Admin.Shell(`export CLUSTER_CTL_BACKUP_TARGET=$PWD/backup
		cluster-ctl backup run | grep ': 2 pins, 24 MiB; copied 24 MiB'
		cluster-ctl backup run | grep 'copied 0 B'
		cluster-ctl backup ls --namespace alice latest | grep -x '` + large + ` | alice | video'
		cluster-ctl audit | grep backup/pinset`)

	absent := rawCid(t, 41, 0).String()
	d.Bob.Run("cluster-ctl", "pin", "add", "--name", "never", absent)
	d.Admin.Shell(`export CLUSTER_CTL_BACKUP_TARGET=$PWD/backup
		status=0; cluster-ctl backup run 2>problems || status=$?; test $status = 5
		grep '` + absent + ` | bob | never | lacks block' problems; grep 'peers did not answer' problems

		mkdir small; unshare --mount sh -ec 'mount -t tmpfs -o size=8m tmpfs small
			(! cluster-ctl backup run --target small 2>&1) | grep "is full"
			(! cluster-ctl backup verify --target small 2>&1) | grep "has no snapshot"'

		pack=$(ls -S backup/packs/*/*.car | head -1)
		printf corrupt | dd of=$pack bs=1 seek=1000000 conv=notrunc
		(! cluster-ctl --host /ip4/127.0.0.1/tcp/1 backup verify) >report
		grep "${pack#backup/} is corrupt in 1 of" report; grep '` + large + ` | alice | video | lacks block' report
		cluster-ctl backup restore --cid ` + large + ` | grep 'restored 1 of 1' # the cluster has the block
		(! cluster-ctl backup verify --repair) | grep repaired
		(cluster-ctl backup run || test $? = 5) | grep 'in 1 new block'
		cluster-ctl backup verify | grep 'no damage'`)

	d.NewMachine("kubo").Shell(`ipfs init --empty-repo --profile autoconf-off >/dev/null
		find ` + d.Admin.Home + `/backup/packs -name '*.car' -exec ipfs --offline dag import {} +
		ipfs --offline pin add ` + large + ` ` + site + `
		ipfs --offline cat ` + large + ` | cmp - ` + d.Alice.Home + `/large
		ipfs --offline get -o site ` + site + `; diff -r site ` + d.Bob.Home + `/site`)
}

// backupTool runs 'cluster-ctl backup' on one target.
type backupTool struct {
	peer *testPeer
	env  []string
}

func newBackupTool(p *testPeer, location string, env ...string) backupTool {
	return backupTool{p, append(env, "CLUSTER_CTL_BACKUP_TARGET="+location, "CLUSTER_CTL_BACKUP_CACHE="+p.t.TempDir(),
		"CLUSTER_CTL_HOST="+loopback(p.ports.rest))}
}

func (b backupTool) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(b.peer.t.Context(), ctlBin, append([]string{"--enc", "json", "backup"}, args...)...)
	cmd.Env = b.env
	return cmd
}

func (b backupTool) must(args ...string) []byte {
	b.peer.t.Helper()
	var problems bytes.Buffer
	cmd := b.command(args...)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		b.peer.t.Fatalf("backup %v: %v\n%s%s", args, err, out, &problems)
	}
	return out
}

func (b backupTool) snapshots() (ids []string) {
	b.peer.t.Helper()
	var all []api.BackupSnapshot
	if err := json.Unmarshal(b.must("ls"), &all); err != nil {
		b.peer.t.Fatal(err)
	}
	for _, snapshot := range all {
		if ids = append(ids, snapshot.ID); snapshot.Incomplete > 0 {
			b.peer.t.Fatalf("snapshot %+v is incomplete", snapshot)
		}
	}
	return ids
}

// killAfter starts a command, and kills it a delay after it has written its lock. It reports whether the
// command was still running.
func (b backupTool) killAfter(dir string, delay time.Duration, args ...string) bool {
	b.peer.t.Helper()
	var out bytes.Buffer
	cmd := b.command(args...)
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		b.peer.t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	var kill <-chan time.Time
	for {
		if locks, _ := filepath.Glob(filepath.Join(dir, "locks", "*")); len(locks) > 0 && kill == nil {
			kill = time.After(delay)
		}
		select {
		case <-time.After(time.Millisecond):
		case <-kill:
			_ = cmd.Process.Kill() // it may just have ended
		case err := <-ended:
			if exitCode(err) > 0 {
				b.peer.t.Fatalf("backup %v: %v\n%s", args, err, &out)
			}
			return err != nil
		}
	}
}

// Kills, at full size fifty on each kind of target, hit backups and prunes in turn. The delays adapt to the
// machine: they grow while a command is killed, and shrink when it finishes first.
func TestKillsDamageNoSnapshot(t *testing.T) {
	t.Parallel()
	p, server := newCluster(t, 1, nil).peers[0], fixture.StartS3(t, fixture.S3Options{})
	local := filepath.Join(workDir(t), "backup")
	for dir, tool := range map[string]backupTool{local: newBackupTool(p, local), server.Dir: newBackupTool(p, server.Location(""), server.Env...)} {
		random, content := rand.New(rand.NewPCG(41, 0)), rand.NewChaCha8([32]byte{byte(len(dir))})
		var pinned []string
		change := func() {
			data, file := make([]byte, 400<<10), filepath.Join(p.t.TempDir(), "file")
			_, _ = content.Read(data)
			if err := os.WriteFile(file, data, 0o600); err != nil {
				t.Fatal(err)
			}
			if pinned = append(pinned, p.mustCtl(time.Minute, "add", "-Q", "--chunker", "size-1024", file)); len(pinned) > 3 {
				gone := random.IntN(3)
				p.mustCtl(time.Minute, "pin", "rm", "--no-status", pinned[gone])
				pinned = slices.Delete(pinned, gone, gone+1)
			}
		}
		change()
		tool.must("run")
		commands := [][]string{{"run"}, {"prune", "--keep-last", "2", "--max-unused", "0"}}
		limits, kills, finished := []float64{100, 100}, []int{0, 0}, 0
		for round := 0; min(kills[0], kills[1]) < sized(3, 25); round++ {
			k := round % 2
			if change(); k == 1 {
				tool.must("run")
			}
			before := tool.snapshots()
			if tool.killAfter(dir, time.Duration(random.Float64()*limits[k]*float64(time.Millisecond)), commands[k]...) {
				kills[k], limits[k] = kills[k]+1, limits[k]*1.2
			} else {
				finished, limits[k] = finished+1, limits[k]*0.5
			}
			tool.must("verify")
			if after, kept := tool.snapshots(), before[k*max(len(before)-2, 0):]; !strings.Contains(fmt.Sprint(after), strings.Join(kept, " ")) {
				t.Fatalf("after %v, the snapshots %v became %v", commands[k], before, after)
			}
		}
		t.Logf("%s: %d backups and %d prunes were killed, and %d finished first", dir, kills[0], kills[1], finished)
		tool.must(commands[1]...)
		tool.must("verify")
	}
}
