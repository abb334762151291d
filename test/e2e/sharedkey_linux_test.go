//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// On public peers, a name moves whichever peer with its key publishes it.
func TestNameOnSeveralPeers(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	a, b, keyFile := d.Peers[0], d.Peers[1], filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(keyFile, newIPNSKey(t), 0o600); err != nil {
		t.Fatal(err)
	}
	ipfs := func(p *fixture.Peer, args ...string) {
		p.Run(fixture.KuboProgram(t), append([]string{"--api", "/ip4/127.0.0.1/tcp/9095",
			"--api-auth", "basic:" + fixture.AdminUser + ":" + fixture.AdminPassword}, args...)...)
	}
	resolves := func(when, name, want string) {
		if got := strings.TrimSpace(d.Outside.Run("ipfs", "name", "resolve", "--nocache", name)); got != want {
			t.Errorf("%s: the outside node resolves %s, want %s", when, got, want)
		}
	}
	publish := func(through *fixture.Machine, site string, version int) (result distResult) {
		out := through.Run("cluster-ctl", "--enc", "json", "dist", "publish", "--unsigned", "--site", site, writeRelease(t, fmt.Sprintf("v1.%d.0", version)))
		if err := json.Unmarshal([]byte(out), &result); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		resolves(fmt.Sprint(site, " version ", version), result.Name, "/ipfs/"+result.Root.String())
		return result
	}
	ipfs(a, "key", "import", "--local", "dist-shared", keyFile)
	ipfs(b, "key", "import", "--local", "dist-shared", keyFile)
	var last distResult
	for version, through := range []*fixture.Machine{a.Machine, b.Machine, b.Machine, a.Machine, d.Admin.Machine} {
		last = publish(through, "shared", version)
	}
	if first, second := publish(d.Admin.Machine, "balanced", 0), publish(d.Admin.Machine, "balanced", 1); first.Name != second.Name {
		t.Errorf("through the balancer, the name changed from %s to %s", first.Name, second.Name)
	}

	point := func(p *fixture.Peer, file string) string {
		path := "/ipfs/" + last.Root.String() + "/" + file
		ipfs(p, "name", "publish", "--resolve=false", "--key", "dist-shared", path)
		return path
	}
	b.Stop()
	point(a, "1")
	point(a, "2")
	b.Start()
	resolves("through a peer that missed two updates", last.Name, point(b, "3"))

	// The DHT's timeouts for the frozen peer add up to more than this limit.
	b.Signal(syscall.SIGSTOP)
	path := "/ipfs/" + last.Root.String() + "/4"
	a.Shell("timeout 20 " + localIPFS + " name publish --resolve=false --key dist-shared " + path)
	b.Signal(syscall.SIGCONT)
	resolves("while a peer was frozen", last.Name, path)
}
