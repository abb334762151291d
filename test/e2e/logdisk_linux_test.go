//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The commands of docs/reference/disks.md move a voter's log to another disk. It never starts from the old
// copy or without that disk.
func TestMoveToLogDisk(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(repoRoot, "docs", "reference", "disks.md"))
	steps := regexp.MustCompile(`(?m)^\$ (.*identity\.moving.*)$`).FindAllStringSubmatch(string(page), -1)
	if len(steps) != 2 {
		t.Fatalf("the page has the steps %q, %v", steps, err)
	}
	c := newCluster(t, 1, nil)
	p, old, disk := c.peers[0], c.peers[0].dir, filepath.Join(c.base, "log-disk")
	mountDisk(t, disk, 512)
	runSteps := func(wantSuccess bool) {
		for _, step := range steps {
			cmd := exec.Command("sh", "-c", "sync() { :; }; "+step[1]) // sync would wait for the files of all tests
			cmd.Env = append(p.environment(), "OLD="+old, "NEW="+disk)
			if out, err := cmd.CombinedOutput(); (err == nil) != wantSuccess {
				t.Fatalf("%s: %v: %s", step[1], err, out)
			}
		}
	}
	refuses := func(why string) {
		if out, err := p.service("daemon"); err == nil || !strings.Contains(out, why) {
			t.Fatalf("want %q: %v: %s", why, err, out)
		}
	}
	id, term, root := p.id, c.term(), p.proxiedMatch("add?cid-version=1", "kept content", `bafk\w+`)
	p.kill()
	runSteps(true)
	refuses("identity.json is missing")

	p.env["CLUSTER_DIR"], p.env["CLUSTER_IPFS_REPO"] = disk, filepath.Join(old, "ipfs")
	p.mustService("state", "check")
	p.startReady()
	c.pinnedOn(p, p, root)
	if p.id != id || c.term() <= term {
		t.Errorf("%s in term %d became %s in term %d", id, term, p.id, c.term())
	}
	p.kill()
	runSteps(false)
	pullDisk(t, disk)
	refuses("holds no peer")
}
