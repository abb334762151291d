//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// deploy starts three public peers behind nginx. env has further settings, as NAME=VALUE.
func deploy(t testing.TB, env ...string) *fixture.Deployment {
	t.Helper()
	return fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Env: env})
}

// The shipped nginx configuration spreads every API over all peers, and hides the loss of one.
func TestNginxConfiguration(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	root := d.Alice.Shell(`mkdir site; echo hello >'site/a b%2F?.txt'; touch site/empty; cluster-ctl add -r -Q --raw-leaves site`)
	readAll := `file=/ipfs/` + root + `/a%20b%252F%3F.txt
		for _ in 1 2 3; do # all share one round robin, so the requests of a round must not be a multiple of three
			curl -fsS "$CLUSTER_URL/content/file$file" | grep hello
			curl -fsS "$GATEWAY_URL$file" | grep hello
			curl -fsS -X POST "$PROXY_URL/api/v0/cat?arg=$file" | grep hello
			curl -fsS "$PINNING_URL/pins?status=pinned,pinning" | grep '"count":1'
		done`
	d.Alice.Shell(readAll)
	secret := d.Bob.Shell(`url=$(cluster-ctl upload-url create --max-size 1MiB)
		curl -q -fsS -o /dev/null -d text "$CLUSTER_URL/upload/${url##*/}"; echo "${url##*/}"`)
	d.Admin.Shell(`echo kept | ipfs files write --create /note; for _ in 1 2 3; do ipfs files read /note | grep kept; done`)
	if strings.Contains(d.AccessLog(), secret) {
		t.Error("the access log has the secret of an upload URL")
	}
	eventually(t, time.Minute, "every port of every peer serves", func(context.Context) error {
		for _, p := range d.Peers {
			for _, port := range []int{9094, 9095, 9097, 8080} {
				if !strings.Contains(d.AccessLog(), fmt.Sprintf(`"%s:%d" "200"`, p.IP, port)) {
					d.Alice.Shell(readAll) // nginx skips a peer that was unready during an election
					return fmt.Errorf("port %d of %s served no request", port, p.Name)
				}
			}
		}
		return nil
	})
	d.Outside.Shell(`ipfs get -o site ` + root + `; diff -r site ../alice/site`)

	lost := d.Peers[2]
	checkCuts(t, d, lost)
	lost.Signal(syscall.SIGSTOP)
	d.Alice.Shell(`for _ in 1 2 3; do curl -fsS -m 20 -X POST "$PROXY_URL/api/v0/version"; done`)
	lost.CutOff()
	d.Alice.Shell(`for _ in 1 2 3; do curl -fsS "$CLUSTER_URL/version"; done`)
	lost.Kill()
	d.Heal()
	d.Alice.Shell(readAll)

	d.Peers[0].Kill()
	d.Alice.Shell(`while curl -fs "$CLUSTER_URL/health/ready"; do sleep 0.1; done; for _ in 1 2 3; do curl -fsS "$CLUSTER_URL/version"; done`)
	d.Alice.Shell(`for _ in 1 2 3; do curl -fsS "$GATEWAY_URL/ipfs/bafkqaaa"; done`) // a gateway needs no leader
	d.Peers[1].Kill()
	d.Alice.Shell(`(! ipfs pin ls 2>&1) | grep 'no response from a peer'`)
	for accept, want := range map[string]string{"text/event-stream": "200 text/event-stream", "*/*": "502 text/html"} {
		got := d.Alice.Run("curl", "-sS", "-o", os.DevNull, "-w", "%{http_code} %{content_type}", "-H", "Accept: "+accept, d.URL.REST+"/events")
		if got != want {
			t.Errorf("events as %s without peers: %s, want %s", accept, got, want)
		}
	}
}

// checkCuts checks that each fault of the network takes effect, since tests would also pass without it.
func checkCuts(t *testing.T, d *fixture.Deployment, p *fixture.Peer) {
	t.Helper()
	for name, cut := range map[string]func(){
		"CutOff": d.Bob.CutOff, "CutFrom": func() { p.CutFrom(d.Bob.Machine) }, "CutPort": func() { p.CutPort(9094) },
	} {
		cut()
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		if conn, err := d.Bob.Dial(ctx, "tcp", p.IP+":9094"); err == nil {
			conn.Close()
			t.Errorf("the peer is reachable after %s", name)
		}
		cancel()
		d.Heal()
		d.Bob.Run("curl", "-fsS", "http://"+p.IP+":9094/version")
	}
}
