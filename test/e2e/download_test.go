//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// One cluster serves downloads through a peer that holds nothing, reports figures that match
// independent counts, and is judged correctly while its peers freeze and die.
func TestDownloadsAndHealthCheck(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, map[string]string{"CLUSTER_IPFS_READ_CACHE": "0"}) // the content must be lost with its holder
	asked, holder := c.peers[1], c.peers[2]
	big := make([]byte, 5<<20+17)
	_, _ = rand.NewChaCha8([32]byte{31}).Read(big)
	files := map[string][]byte{"big": big, "sub/a b%.txt": []byte("hello\n"), "sub/empty": {}}
	root := addFiles(t, holder, files)
	c.peers[0].mustCtl(time.Minute, "pin", "add", "--wait", "--replication", "-1", "bafkqaaa")
	c.samePinset(time.Minute)

	checkDownloads(t, asked, root, files)
	if _, err := asked.refs(t.Context(), root); err == nil {
		t.Errorf("%s has the blocks, so it is not a peer without a copy", asked.name)
	}
	checkNamespaceDownloads(t, asked, root)
	checkOverview(t, asked, uint64(len(big)))

	eventually(t, startTime, "a healthy verdict", func(context.Context) error {
		out, _, err := asked.ctl(time.Minute, "health", "check")
		if err != nil || out != "The cluster is healthy: 3 peers are up, with 3 pins.\n" {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
	holder.signal(syscall.SIGSTOP)
	checkUnhealthy(t, asked, holder.name+" does not respond", holder.name+" is down")
	holder.kill()
	checkUnhealthy(t, asked, holder.name+" does not respond", holder.name+" is down")
	target := filepath.Join(t.TempDir(), "lost")
	if _, problems, err := asked.ctl(time.Minute, "get", "-o", target, root); exitCode(err) != 2 || !strings.Contains(problems, "block") {
		t.Errorf("get without a holder: %v: %s", err, problems)
	}
	if left, err := os.ReadDir(filepath.Dir(target)); err != nil || len(left) > 0 {
		t.Errorf("the failed download left %v, %v", left, err)
	}
	c.peers[0].kill()
	checkUnhealthy(t, asked, "cannot reach a leader")
	c.noPanic()
}

// Peers with external nodes serve each other's content, resolve names, and apply denylists.
func TestDownloadsWithExternalNodes(t *testing.T) {
	t.Parallel()
	c := newComposed(t, 1, 1)
	asked, holder := c.peers[0], c.peers[1]
	files := map[string][]byte{"big": bytes.Repeat([]byte("external"), 200_000), "sub/a b%.txt": []byte("hello\n"), "sub/empty": {}}
	root := addFiles(t, holder, files)
	c.samePinset(time.Minute)
	checkDownloads(t, asked, root, files)

	response, err := asked.kubo(t.Context(), "name/publish", "arg", "/ipfs/"+root, "resolve", "false", "allow-offline", "true")
	var name string
	if err == nil {
		err = kuboLines(response, func(published struct{ Name string }) error { name = published.Name; return nil })
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := asked.mustCtl(time.Minute, "cat", "/ipns/"+name+"/sub/a b%.txt"); got != "hello" {
		t.Errorf("by name: %q", got)
	}

	list := filepath.Join(t.TempDir(), "test.deny")
	asked.env["CLUSTER_IPFS_GATEWAY_DENYLISTS"] = list
	for _, want := range []string{"cannot load ipfs.gateway_denylists", "is on a denylist"} {
		asked.kill()
		asked.startReady()
		if _, problems, err := asked.ctl(time.Minute, "cat", root+"/big"); exitCode(err) != 2 || !strings.Contains(problems, want) {
			t.Errorf("want %q: %v: %s", want, err, problems)
		}
		if err := os.WriteFile(list, []byte("/ipfs/"+root+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// addFiles adds a directory with one copy, on p, and returns its CID.
func addFiles(t *testing.T, p *testPeer, files map[string][]byte) string {
	dir := filepath.Join(t.TempDir(), "site")
	if err := os.MkdirAll(filepath.Join(dir, "sub"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, data := range files {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return p.mustCtl(time.Minute, "add", "-r", "-Q", "--wait", "--replication", "1", "--name", "site", "--allocations", p.id.String(), dir)
}

func checkDownloads(t *testing.T, p *testPeer, root string, files map[string][]byte) {
	target := filepath.Join(t.TempDir(), "copy")
	p.mustCtl(time.Minute, "get", "-o", target, root)
	for name, want := range files {
		if got, err := os.ReadFile(filepath.Join(target, name)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %d of %d bytes, %v", name, len(got), len(want), err)
		}
	}
	if got, problems, err := p.ctl(time.Minute, "cat", "--offset", "1MiB", "--length", "300000", root+"/big"); err != nil || got != string(files["big"][1<<20:][:300_000]) {
		t.Errorf("cat: %d bytes, %v: %s", len(got), err, problems)
	}
	if got := p.mustCtl(time.Minute, "ls", "--name", "site", "sub"); !strings.Contains(got, " file 6 a b%.txt\n") || !strings.HasSuffix(got, " file 0 empty") {
		t.Errorf("ls: %s", got)
	}
	if _, problems, err := p.ctl(time.Minute, "cat", rawCid(t, 31, 0).String()); exitCode(err) != 2 || !strings.Contains(problems, "no peer of the cluster has") {
		t.Errorf("content that nobody has: %v: %s", err, problems)
	}
}

// checkNamespaceDownloads pins root/sub in a namespace, whose token then reads that and nothing above it.
func checkNamespaceDownloads(t *testing.T, p *testPeer, root string) {
	sub, err := p.rest.Stat(t.Context(), root+"/sub")
	if err != nil {
		t.Fatal(err)
	}
	p.mustCtl(time.Minute, "namespace", "create", "acme")
	p.mustCtl(time.Minute, "--namespace", "acme", "pin", "add", "--wait", sub.Cid.String())
	for _, test := range []struct {
		namespace string
		args      []string
		allowed   bool
	}{
		{"acme", []string{"cat", sub.Cid.String() + "/a b%.txt"}, true},
		{"acme", []string{"cat", root + "/sub/a b%.txt"}, false},
		{"acme", []string{"ls", root}, false},
		{"acme", []string{"--namespace", "default", "ls", root}, false},
		{"acme", []string{"health", "check"}, false},
		{"default", []string{"ls", root}, true},
		{"default", []string{"ls", sub.Cid.String()}, false},
	} {
		token := p.mustCtl(time.Minute, "token", "create", "--namespace", test.namespace, "--scope", "read", "-Q")
		if out, problems, err := p.ctl(time.Minute, append([]string{"--force-http", "--token", token}, test.args...)...); (err == nil) != test.allowed ||
			!test.allowed && (exitCode(err) != 2 || out != "") {
			t.Errorf("%+v: %v: %s%s", test, err, out, problems)
		}
	}
}

// checkOverview compares the overview with the listings of pins and peers, once at least
// transferred bytes have been uploaded and downloaded.
func checkOverview(t *testing.T, p *testPeer, transferred uint64) {
	eventually(t, startTime, "the overview matches the listings", func(ctx context.Context) error {
		got, err := p.rest.Overview(ctx, api.HistoryHour)
		if err != nil {
			return err
		}
		var pins, replicas, pinnedBytes, usedBytes uint64
		for info, err := range p.rest.StatusAll(ctx, api.StatusQuery{}) { // the namespace default
			if err != nil {
				return err
			}
			pins++
			replicas, pinnedBytes = countPinned(info, replicas, pinnedBytes)
		}
		for info, err := range p.rest.In("acme").StatusAll(ctx, api.StatusQuery{}) {
			if err != nil {
				return err
			}
			pins++
			replicas, pinnedBytes = countPinned(info, replicas, pinnedBytes)
		}
		for id, err := range p.rest.Peers(ctx) {
			if err != nil || id.RepoBytes == nil || !slices.ContainsFunc(got.Peers, func(o api.PeerOverview) bool {
				return o.ID == id.ID && o.Name == id.PeerName && o.Role == id.Role && o.State == id.State && o.Version == id.Version
			}) {
				return fmt.Errorf("%+v is not among %+v: %v", id, got.Peers, err)
			}
			usedBytes += *id.RepoBytes
		}
		var total api.Throughput
		for _, s := range got.History {
			total = api.Throughput{ReplicasPinned: total.ReplicasPinned + s.ReplicasPinned, BytesIn: total.BytesIn + s.BytesIn, BytesOut: total.BytesOut + s.BytesOut}
		}
		const otherRequests = 4 << 20 // the range read, and this polling
		if got.Pins != pins || got.Replicas != (api.ReplicaCounts{Allocated: replicas, Pinned: replicas}) || got.Repair == nil ||
			got.Capacity.PinnedBytes != pinnedBytes || got.Capacity.UsedBytes != usedBytes || total.ReplicasPinned != replicas ||
			total.BytesIn-transferred > otherRequests || total.BytesOut-transferred > otherRequests {
			return fmt.Errorf("counted %d pins, %d replicas, %d pinned and %d used bytes; the overview has %d, %+v, %+v, %+v",
				pins, replicas, pinnedBytes, usedBytes, got.Pins, got.Replicas, got.Capacity, total)
		}
		return nil
	})
}

func countPinned(info api.GlobalPinInfo, replicas, size uint64) (uint64, uint64) {
	for _, short := range info.PeerMap {
		if short.Status == api.StatusPinned {
			replicas, size = replicas+1, size+short.Bytes
		}
	}
	return replicas, size
}

// checkUnhealthy requires that no verdict is healthy, starting with the first, and waits for one that
// names one of the problems.
func checkUnhealthy(t *testing.T, p *testPeer, problems ...string) {
	t.Helper()
	eventually(t, startTime, problems[0], func(context.Context) error {
		out, stderr, err := p.ctl(time.Minute, "--enc", "json", "health", "check")
		var verdict api.Verdict
		if exitCode(err) != 2 || json.Unmarshal([]byte(out), &verdict) != nil || verdict.Healthy() || stderr != "" {
			t.Fatalf("health check: %v: %s%s", err, out, stderr)
		}
		if !slices.ContainsFunc(problems, func(problem string) bool { return strings.Contains(out, problem) }) {
			return fmt.Errorf("the verdict is %s", out)
		}
		return nil
	})
}
