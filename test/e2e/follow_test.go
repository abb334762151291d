//go:build e2e

package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// namePublisher is a Kubo daemon on loopback that publishes versions under its own key.
type namePublisher struct {
	kuboUser
	name, swarm, rpc string
	stop             func()
}

func startNamePublisher(t *testing.T) namePublisher {
	u, swarm, rpc := kuboUser{t, kuboCLI(t), t.TempDir(), ""}, loopback(freePort(t)), freePort(t)
	u.run(nil, "init", "--empty-repo", "--profile", "test") // no bootstrap peers, and a DHT on loopback
	u.run(nil, "config", "--json", "Addresses", fmt.Sprintf(`{"Swarm": [%q], "API": %q}`, swarm, loopback(rpc)))
	stop := startKubo(t, u)
	id := u.run(nil, "id", "--format", "<id>")
	name, err := api.ParseIPNSName(id)
	if err != nil {
		t.Fatal(err)
	}
	return namePublisher{u, name, swarm + "/p2p/" + id, fmt.Sprintf("http://127.0.0.1:%d", rpc), stop}
}

// publish points the name to content, and returns its CID.
func (k namePublisher) publish(content string) string {
	k.t.Helper()
	root := k.run([]byte(content), "add", "--quieter", "--cid-version=1")
	eventually(k.t, startTime, "Kubo publishes", func(context.Context) error { // it needs a DHT peer
		_, problems, err := k.try(nil, "name", "publish", "/ipfs/"+root)
		if err != nil {
			return fmt.Errorf("%w: %s", err, problems)
		}
		return nil
	})
	return root
}

// awaitFollow waits until a follow has a state and these complete versions, newest first.
func (p *testPeer) awaitFollow(t *testing.T, name string, state api.FollowState, want ...string) (f api.Follow) {
	t.Helper()
	eventually(t, time.Minute, fmt.Sprintf("the follow is %s with %v", state, want), func(ctx context.Context) (err error) {
		if f, err = p.rest.Follow(ctx, name); err != nil {
			return err
		}
		var complete []string
		for _, v := range f.Versions {
			if !v.Completed.IsZero() {
				complete = append(complete, v.Cid.String())
			}
		}
		if f.State != state || !slices.Equal(complete, want) {
			return fmt.Errorf("%+v", f)
		}
		return nil
	})
	return f
}

// A cluster follows the name of a real Kubo through a leader's death, a version that is too large and the
// loss of the publisher. A cluster that is restored from its export does not go back to an older record.
func TestFollowKubo(t *testing.T) {
	t.Parallel()
	k := startNamePublisher(t)
	c := newCluster(t, 3, map[string]string{"CLUSTER_IPFS_PUBLIC": "true", "CLUSTER_IPFS_BOOTSTRAP": k.swarm})
	via, _ := c.followers()
	first := k.publish("the first edition")
	oldRecord := filepath.Join(k.home, "first.record")
	if err := os.WriteFile(oldRecord, rawKuboOutput(t, k.kuboUser, "name", "get", k.name), 0o600); err != nil {
		t.Fatal(err)
	}
	via.mustCtl(time.Minute, "follow", "add", k.name, "--keep", "2", "--max-size", "64KiB", "--interval", "1s", "--replication", "2", "--origin", k.swarm, "--wait")
	via.awaitFollow(t, k.name, api.FollowCurrent, first)

	c.leader().kill()
	second := k.publish("the second edition")
	via.awaitFollow(t, k.name, api.FollowCurrent, second, first)

	k.publish(strings.Repeat("too large ", 20_000))
	if f := via.awaitFollow(t, k.name, api.FollowFailing, second, first); !strings.Contains(f.LastError, "max-size") {
		t.Errorf("the error of a version that is too large: %s", f.LastError)
	}
	if out, problems, err := via.ctl(time.Minute, "follow", "check", k.name); exitCode(err) != 1 || !strings.Contains(out, "incomplete") {
		t.Errorf("follow check: %v\n%s%s", err, out, problems)
	}

	third := k.publish("the third edition")
	if f := via.awaitFollow(t, k.name, api.FollowCurrent, third, second); len(f.Versions) != 2 || f.Record.Sequence != 3 {
		t.Errorf("after the third edition: %+v, %+v", f.Versions, f.Record)
	}
	followThroughExternalNode(t, k, third)
	k.stop()
	if got := via.mustCtl(time.Minute, "cat", k.name); got != "the third edition" {
		t.Errorf("without the publisher, the name leads to %q", got)
	}
	export := filepath.Join(c.base, "export.ndjson")
	via.mustService("state", "export", "-f", export)
	restoreWithOlderRecord(t, k, export, oldRecord, third, second)
}

func TestFollowKeepsItsHolders(t *testing.T) {
	t.Parallel()
	k := startNamePublisher(t)
	via := newCluster(t, 3, map[string]string{"CLUSTER_IPFS_PUBLIC": "true", "CLUSTER_IPFS_BOOTSTRAP": k.swarm}).leader()
	var first api.Pin
	for edition := range 5 {
		root := k.publish(fmt.Sprint("edition ", edition))
		if edition == 0 {
			via.mustCtl(time.Minute, "follow", "add", k.name, "--keep", "1", "--interval", "1s", "--replication", "2", "--origin", k.swarm)
		}
		pin, err := via.rest.Allocation(t.Context(), via.awaitFollow(t, k.name, api.FollowCurrent, root).Target)
		if slices.Sort(pin.Allocations); edition == 0 {
			first = pin
		}
		if err != nil || len(pin.Allocations) != 2 || !slices.Equal(pin.Allocations, first.Allocations) || len(pin.UserAllocations) > 0 {
			t.Fatalf("edition %d should be on %v: %+v, %v", edition, first.Allocations, pin, err)
		}
	}
}

func rawKuboOutput(t *testing.T, u kuboUser, args ...string) []byte {
	cmd := exec.CommandContext(t.Context(), u.bin, args...)
	cmd.Env = []string{"HOME=" + u.home, "IPFS_PATH=" + filepath.Join(u.home, "repo"), "IPFS_TELEMETRY=off"}
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("ipfs %v: %v", args, err)
	}
	return out
}

func followThroughExternalNode(t *testing.T, k namePublisher, want string) {
	p := newPeer(t, workDir(t), "external", map[string]string{"CLUSTER_IPFS_NODE": k.rpc, "CLUSTER_LOG_LEVEL": "debug"})
	for _, embeddedOnly := range []string{"CLUSTER_IPFS_SWARM", "CLUSTER_IPFS_GATEWAY_LISTEN", "CLUSTER_IPFS_PUBLIC"} {
		delete(p.env, embeddedOnly)
	}
	p.mustService("init")
	p.startReady()
	addFollowOnceSupported(t, p, k.name)
	p.awaitFollow(t, k.name, api.FollowCurrent, want)
	p.kill()
}

// addFollowOnceSupported adds a follow to a new cluster, which first has to enable its command version.
func addFollowOnceSupported(t *testing.T, p *testPeer, name string) {
	t.Helper()
	eventually(t, startTime, "the follow is added", func(ctx context.Context) error {
		_, err := p.rest.AddFollow(ctx, api.FollowSpec{Name: name, IntervalSeconds: 1})
		return err
	})
}

// restoreWithOlderRecord imports a follow into a new peer whose node knows only an older record.
func restoreWithOlderRecord(t *testing.T, k namePublisher, export, oldRecord string, versions ...string) {
	p := newCluster(t, 1, nil).peers[0]
	user := kuboUser{t, k.bin, t.TempDir(), loopback(p.ports.proxy)}
	user.run(nil, "name", "put", k.name, oldRecord)
	p.mustService("state", "import", export)
	eventually(t, startTime, "the node has the stored record", func(ctx context.Context) error {
		f, err := p.rest.CheckFollow(ctx, k.name)
		if err != nil {
			return err
		}
		if f.Target.String() != versions[0] {
			t.Fatalf("the follow went back: %+v", f)
		}
		if got := user.run(nil, "name", "resolve", "--nocache", k.name); got != "/ipfs/"+versions[0] {
			return fmt.Errorf("the name resolves to %s", got)
		}
		return nil
	})
	p.awaitFollow(t, k.name, api.FollowFetching, versions...) // this cluster has no source for the content
}

// startDnsmasq serves one DNSLink record for site.test on loopback, and forwards nothing.
func startDnsmasq(t *testing.T, program string, port int, link string) (stop func()) {
	cmd := exec.Command(program, "--keep-in-foreground", "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--no-hosts", "--bind-interfaces",
		"--listen-address=127.0.0.1", fmt.Sprint("--port=", port), "--local=/test/", "--txt-record=_dnslink.site.test,dnslink="+link)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() { _, _ = cmd.Process.Kill(), cmd.Wait() } // it may have been stopped already
	t.Cleanup(stop)
	eventually(t, startTime, "dnsmasq answers", func(ctx context.Context) error {
		_, err := follow.DNSServer(fmt.Sprint("127.0.0.1:", port))(ctx, "_dnslink.site.test.")
		return err
	})
	return stop
}

// A private peer follows a DNSLink name through the server in its settings, and keeps its version while that is down.
func TestFollowDNSLink(t *testing.T) {
	t.Parallel()
	program, err := exec.LookPath("dnsmasq")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/dnsmasq"); err != nil {
			fixture.Missing(t, "dnsmasq is not installed; on Debian it is in the package dnsmasq-base")
		}
	}
	const name = "/ipns/site.test"
	port := freePort(t)
	p := newCluster(t, 1, map[string]string{"CLUSTER_FOLLOW_DNS_SERVER": fmt.Sprint("127.0.0.1:", port)}).peers[0]
	first := addFiles(t, p, map[string][]byte{"index.html": []byte("one")})
	second := addFiles(t, p, map[string][]byte{"index.html": []byte("two")})
	stop := startDnsmasq(t, program, port, "/ipfs/"+first)
	addFollowOnceSupported(t, p, "Site.Test")
	p.awaitFollow(t, name, api.FollowCurrent, first)

	stop()
	p.awaitFollow(t, name, api.FollowFailing, first)
	if out := p.mustCtl(time.Minute, "follow", "ls"); !strings.Contains(out, "the DNS lookup of _dnslink.site.test failed") || !strings.Contains(out, first) {
		t.Errorf("follow ls:\n%s", out)
	}
	p.kill()
	startDnsmasq(t, program, port, "/ipfs/"+second)
	p.startReady()
	p.awaitFollow(t, name, api.FollowCurrent, second)

	if out, _, err := p.ctl(time.Minute, "follow", "add", "other.test"); err != nil || !strings.Contains(out, "has no TXT record") {
		t.Errorf("a domain without a record: %v\n%s", err, out)
	}
	wantFollowIsNoPin(t, p, "/ipns/other.test")
	p.mustCtl(time.Minute, "follow", "rm", "other.test")
	p.mustCtl(time.Minute, "follow", "rm", name)
	if pinset, err := p.pinset(t.Context()); err != nil || len(pinset) != 2 {
		t.Errorf("only the two pins of the user should be left: %v, %v", pinset, err)
	}
}

// wantFollowIsNoPin checks that no API shows a follow as the pin that it is below command version 11.
func wantFollowIsNoPin(t *testing.T, p *testPeer, name string) {
	sum := sha256.Sum256([]byte("default\x00" + name))
	inline := cid.NewCidV1(cid.Raw, fmt.Appendf([]byte{0, 31}, "follow:%x", sum[:12])).String()
	fetch := func(method string, port int, path string) string {
		request, _ := http.NewRequestWithContext(t.Context(), method, fmt.Sprintf("http://127.0.0.1:%d%s", port, path), nil)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s, %v: %s", path, response.Status, err, body)
		}
		return string(body)
	}
	for where, text := range map[string]string{
		"pin ls":                  p.mustCtl(time.Minute, "pin", "ls"),
		"Kubo's pin/ls":           fetch("POST", p.ports.proxy, "/api/v0/pin/ls?type=recursive"),
		"the Pinning Service API": fetch("GET", p.ports.pinsvc, "/pins?status=queued,pinning,pinned,failed"),
		"the events":              fetch("GET", p.ports.rest, "/events?oldest=true&follow=false"),
	} {
		if strings.Contains(text, inline) {
			t.Errorf("the follow appears in %s", where)
		}
	}
	_, _, _ = p.ctl(time.Minute, "pin", "rm", "--force", "--no-status", inline) // there is no such pin
	if _, err := p.rest.Follow(t.Context(), name); err != nil {
		t.Errorf("after a forced unpin: %v", err)
	}
}
