//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// wantCtl runs a command about the CID. Its output, then "stderr:" and its messages, must match the pattern.
func (o *oneCID) wantCtl(line, pattern string) string {
	o.peer.t.Helper()
	line = strings.NewReplacer("CID", o.cid.String(), "REQUEST", o.requestID).Replace(line)
	out, messages, _ := o.peer.ctl(time.Minute, strings.Fields(line)...)
	if out += "stderr:" + messages; !regexp.MustCompile("(?s)" + pattern).MatchString(out) {
		o.peer.t.Errorf("%s: want %q in\n%s", line, pattern, out)
	}
	return out
}

func (o *oneCID) wantBody(line, pattern string) {
	o.peer.t.Helper()
	if got := o.send(line); !regexp.MustCompile("(?s)" + pattern).MatchString(got.body) {
		o.peer.t.Errorf("%s: want %q in the response: %d %.300s", line, pattern, got.status, got.body)
	}
}

func TestOptionsWithoutEffectWarn(t *testing.T) {
	t.Parallel()
	one := newOneCID(newCluster(t, 1, nil).peers[0], "requested")
	one.send(restAdd)
	one.wantBody("rest POST /add?cid-version=1&expire-in=1h FILE", `"warning":".* keeps no expiry`)
	one.send(pinsvcCreate)
	one.wantCtl("pin add --no-status --replication 1 REQUEST", "Factor: 1--1.*stderr:$")
	one.wantCtl("pin add --no-status --expire-in 1h CID", "Exp: ∞.*stderr:warning: .* keeps no expiry.*another pin request")
	if got := one.send(pinsvcDelete); !got.warned {
		t.Errorf("the CID stays pinned, and the response is %+v", got)
	}
	one.wantCtl("pin ls CID", `Exp: \d`)
}

// An administrator is told which namespaces keep a CID, and a tenant is not.
func TestSharedCIDAsAdministrator(t *testing.T) {
	t.Parallel()
	p := newCluster(t, 1, nil).peers[0]
	one := newOneCID(p, "shared")
	for _, name := range []string{"ann", "bob", "cy"} {
		p.mustCtl(time.Minute, "namespace", "create", name)
		one.send("rest POST /add?cid-version=1&namespace=" + name + " FILE")
	}
	one.wantCtl("pin add --wait --namespace ann CID", ": PINNED")
	for _, command := range []string{"status", "status --omit-remote"} {
		one.wantCtl(command+" CID", ": PINNED.*stderr:.*ann, bob, cy")
	}
	one.wantCtl("status --namespace default CID", ": UNPINNED.*stderr:.*ann, bob, cy")
	for _, command := range []string{"pin ls", "pin rm", "pin rm --dry-run", "pin explain"} {
		one.wantCtl(command+" CID", "stderr:.*ann, bob, cy")
	}
	one.wantCtl("scrub status CID", "peer0.*stderr:$")
	one.wantCtl("pin explain --namespace bob CID", "stderr:.*ann, cy")
	one.wantCtl("pin rm --dry-run --namespace ann CID", `namespaces: bob, cy\n1 pin would be unpinned\. `)
	one.wantBody("rest GET /ui/pins/CID/unpin?namespace=ann", "so it stays.*>bob<.*>cy<")
	one.wantBody("rest GET /ui/pins/CID?namespace=ann", "Other namespaces.*>bob<.*>cy<")
	one.wantBody("rest GET /ui/pins?namespace=*", "and 2 more")

	token := p.mustCtl(time.Minute, "token", "create", "--namespace", "ann", "--scope", "read,unpin", "-Q")
	for _, command := range []string{"status", "pin explain", "pin rm --dry-run", "pin rm", "status"} {
		if out := one.wantCtl("--force-http --enc json --token "+token+" "+command+" CID", `"cid".*stderr:$`); strings.Contains(out, "other_namespaces") {
			t.Errorf("%s tells a tenant of other namespaces: %s", command, out)
		}
	}
	one.wantCtl("pin rm --wait --namespace bob CID", "UNPINNED.*stderr:.*stays in the cluster.*: cy")
	one.wantCtl("pin add --mode direct --namespace bob CID", "stderr:$")
	one.wantCtl("pin rm --dry-run --namespace cy CID", "loses its last copy.*smaller depth.*: bob")
	one.send("rest POST /add?cid-version=1&wrap-with-directory=true&namespace=ann FILE")
	one.wantCtl("pin rm --dry-run --namespace cy CID", "still pinned as part of")
	collectDuringPut(t, p)

	absent := newOneCID(p, "never added")
	absent.send("rest POST /pins/CID?namespace=ann")
	absent.send("rest POST /pins/CID?namespace=bob&max-size=100")
	absent.wantCtl("pin rm --dry-run --namespace ann CID", `may lose the last copy \(another pin .* size limit\)`)
}

// collectDuringPut runs GC while a tenant's 'block put --pin' has stored one block and waits for more.
func collectDuringPut(t *testing.T, p *testPeer) {
	const part = "--end\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n"
	first := newOneCID(p, "the first block")
	newOneCID(p, "garbage").send("proxy POST /api/v0/block/put FILE")
	body, client := io.Pipe()
	defer client.Close()
	done := make(chan error, 1)
	go func() {
		start := strings.NewReader(part + first.content + "\r\n" + part + strings.Repeat("x", 64<<10))
		response, err := http.Post(fmt.Sprintf("http://127.0.0.1:%d/api/v0/block/put?pin=true&namespace=ann", p.ports.proxy),
			"multipart/form-data; boundary=end", io.MultiReader(start, body))
		if err == nil {
			err = response.Body.Close()
		}
		done <- err
	}()
	const stat = "proxy POST /api/v0/block/stat?offline=true&arg=CID"
	eventually(t, 20*time.Second, "the first block", func(context.Context) error {
		if got := first.send(stat); got.status != http.StatusOK {
			return fmt.Errorf("block stat: %s", got.body)
		}
		return nil
	})
	p.mustCtl(30*time.Second, "ipfs", "gc")
	first.wantBody(stat, `"Size":15`)
	fmt.Fprint(client, "\r\n--end--\r\n")
	client.Close()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	first.wantCtl("status --namespace ann CID", ": PINNED")
}

// A pin over quota leaves the cluster healthy, and its remedy lists it. The same failure in the default
// namespace degrades the cluster.
func TestTenantFailureKeepsClusterHealthy(t *testing.T) {
	t.Parallel()
	p := newCluster(t, 1, nil).peers[0]
	p.mustCtl(time.Minute, "namespace", "create", "small", "--max-bytes", "100")
	one := newOneCID(p, strings.Repeat("large", 1000))
	one.send("proxy POST /api/v0/block/put FILE")
	params := api.NewAddParams()
	params.NoPin = true
	file, err := p.addBytes(t.Context(), []byte(strings.Repeat("0123456789abc", 300_000)), params)
	if err != nil {
		t.Fatal(err)
	}
	check := func(want string) {
		eventually(t, 20*time.Second, want, func(context.Context) error {
			if out, _, _ := p.ctl(time.Minute, "health", "check"); !strings.Contains(out, want) {
				return fmt.Errorf("the verdict is %s", out)
			}
			return nil
		})
	}
	one.send("rest POST /pins/CID?namespace=small")
	check("could not be pinned")
	verdict := one.wantCtl("health check", "^The cluster is healthy.*tenants: 1 replica")
	one.wantCtl(regexp.MustCompile("'cluster-ctl ([^']*)'").FindStringSubmatch(verdict)[1], "Namespace: small")
	one.wantBody("rest GET /metrics", `tenant_failing_pins\{status="pin_error"\} 1`)
	one.wantBody("rest GET /ui/", `data-status="healthy".*Problems of tenants`)
	one.wantCtl("pin add --wait --mode direct "+file.String(), ": PINNED")
	one.send("rest POST /pins/" + file.String() + "?namespace=small")
	check("tenants: 2 replicas")
	one.wantCtl("status --filter pin_error --all-namespaces", "stderr:.*default, small share "+file.String())
	one.wantCtl("health check", "^The cluster is healthy")
	one.send("rest POST /pins/CID?max-size=200")
	check("degraded: 1 replica could not be pinned")
}
