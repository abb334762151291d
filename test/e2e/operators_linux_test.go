//go:build e2e

package e2e

import (
	"archive/zip"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// An operator finds settings that differ, restores the MFS of a lost peer, and collects debug bundles.
func TestOperatorDiagnosesAndRecovers(t *testing.T) {
	t.Parallel()
	d := deploy(t, "CLUSTER_TRACING_HEADERS=Authorization=Bearer PLANTED", "CLUSTER_IPFS_DNS_RESOLVERS=eth:https://127.0.0.1:1/PLANTED")
	lost, frozen, last := d.Peers[0], d.Peers[1], d.Peers[2]
	checkSettingsAlert(t, d, last)

	d.Alice.Shell(`(! cluster-ctl debug bundle 2>&1) | grep 'scope admin'`)
	d.Admin.Shell(`cluster-ctl debug bundle --profile 1s -o all.zip | grep 'Complete peers: 3 of 3'
		cluster-ctl debug bundle --profile 0s --peer ` + last.Name + ` | grep 'Complete peers: 1 of 1'
		cluster-ctl audit | grep debug/bundle`)
	checkBundle(t, filepath.Join(d.Admin.Home, "all.zip"), 3)

	d.Admin.Shell(`for n in $(seq 12); do echo "note $n" | ipfs files write --create /$n; done`)
	tree := awaitReplicatedTree(t, lost, last, d.Admin.Run("ipfs", "files", "stat", "--hash", "/"))
	lost.Kill()
	last.Shell(`files() { ipfs --api /ip4/127.0.0.1/tcp/9095 --api-auth "basic:$CLUSTER_CREDENTIALS" files "$@"; }
		cluster-ctl pin ls --meta files-of=` + lost.ID.String() + ` --sort created | grep ` + tree + `
		files cp /ipfs/` + tree + ` /restored
		node=$(files ls /restored)
		for n in $(seq 12); do files read /restored/$node/$n | grep "note $n"; done`)

	frozen.Signal(syscall.SIGSTOP)
	out := last.Run("cluster-ctl", "debug", "bundle", "--profile", "1s", "-o", "one.zip")
	if !strings.Contains(out, lost.Name+" is incomplete") || !strings.Contains(out, frozen.Name+" is incomplete") {
		t.Errorf("without a quorum: %s", out)
	}
	checkBundle(t, filepath.Join(last.Home, "one.zip"), 1)
}

// checkSettingsAlert gives p another replication.min by a restart, and another user until a reload.
func checkSettingsAlert(t *testing.T, d *fixture.Deployment, p *fixture.Peer) {
	t.Helper()
	users, admin := filepath.Join(p.Home, "users"), fixture.AdminUser+":"+fixture.AdminPassword
	setUsers := func(text string) {
		if err := os.WriteFile(users, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(notices int, text string) {
		eventually(t, time.Minute, "a healthy cluster with notices", func(ctx context.Context) error {
			out, err := d.Admin.Try(ctx, "cluster-ctl", "health", "check")
			if err == nil && (strings.Count(out, "notice:") != notices || !strings.Contains(out, text) || strings.Contains(out, "PLANTED")) {
				err = fmt.Errorf("want %d notices and %s: %s", notices, text, out)
			}
			return err
		})
	}
	setUsers(admin + "\nzoe:PLANTED-password\n")
	p.Env = slices.DeleteFunc(p.Env, func(v string) bool { return strings.HasPrefix(v, "CLUSTER_HTTP_USERS=") })
	p.Env = append(p.Env, "CLUSTER_REPLICATION_MIN=2", "CLUSTER_HTTP_USERS_FILE="+users)
	p.Restart()
	expect(2, `zoe" on `+p.Name)
	setUsers(admin)
	p.Signal(syscall.SIGHUP)
	expect(1, `"2" on `+p.Name)
}

// awaitReplicatedTree returns the pin that holds the writer's MFS root, once another peer has all of it.
func awaitReplicatedTree(t *testing.T, writer, other *fixture.Peer, root string) (tree string) {
	t.Helper()
	want, err := api.ParseCid(root)
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "a second copy of MFS", func(ctx context.Context) error {
		for pin, err := range other.REST.Allocations(ctx, api.PinFilter{Meta: map[string]string{api.MetaFilesOf: writer.ID.String()}}) {
			if err != nil || !strings.Contains(pin.Cid.KeyString(), want.KeyString()) { // an identity CID contains its link
				continue
			}
			status, _ := other.REST.Status(ctx, pin.Cid, false)
			for id, holder := range status.PeerMap {
				if id != writer.ID.String() && holder.Status == api.StatusPinned {
					tree = pin.Cid.String()
					return nil
				}
			}
		}
		return fmt.Errorf("only the writer has %s", root)
	})
	return tree
}

// checkBundle checks that a bundle has the files of so many peers, and no secret.
func checkBundle(t *testing.T, path string, peers int) {
	t.Helper()
	archive, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	count := map[string]int{}
	for _, file := range archive.File {
		data, err := fs.ReadFile(archive, file.Name)
		if text := string(data); err != nil || text == "" || strings.Contains(text, "PLANTED") || strings.Contains(text, fixture.AdminPassword) {
			t.Errorf("%s is empty, unreadable or has a secret: %v", file.Name, err)
		}
		count[filepath.Base(file.Name)]++
	}
	for _, name := range strings.Fields("cpu.pprof heap.pprof goroutines.txt settings.json version.json metrics.txt workers.json alerts.json raft.json") {
		if count[name] != peers {
			t.Errorf("%s has %s %d times, want %d", path, name, count[name], peers)
		}
	}
	if count["health.json"] != 1 || count["reports.json"] != 1 {
		t.Errorf("%s lacks the view of the cluster: %v", path, count)
	}
}
