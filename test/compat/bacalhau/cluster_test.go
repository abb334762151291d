package bacalhau

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"
)

const (
	restPort  = 9094
	proxyPort = 9095
)

// A peer is a process of its own, which the peers of "cluster-service dev" are not.
type peer struct {
	name    string
	shift   int // added to the default ports
	process *exec.Cmd
}

// startCluster starts three peers from the programs in bin/, and waits until all of them vote.
func startCluster(t *testing.T) []*peer {
	t.Helper()
	var peers []*peer
	var join struct{ Token string }
	for i := range 3 {
		p := &peer{name: fmt.Sprint("peer", i), shift: 10 * i}
		t.Setenv("CLUSTER_DIR", t.TempDir())
		t.Setenv("CLUSTER_DISK_RESERVE", "0")
		for setting, port := range map[string]int{
			"RESTAPI_LISTEN": restPort, "IPFSPROXY_LISTEN": proxyPort, "CLUSTER_LISTEN": 9096, "PINSVC_LISTEN": 9097, "IPFS_SWARM": 4001,
		} {
			t.Setenv("CLUSTER_"+setting, fmt.Sprint("/ip4/127.0.0.1/tcp/", port+p.shift))
		}
		if i == 0 {
			run(t, "bin/cluster-service", "init", "--private", "--peername", p.name)
		} else {
			run(t, "bin/cluster-service", "join", "--private", "--peername", p.name, join.Token)
		}
		p.start(t)
		created := run(t, "bin/cluster-service", "token", "create", "--enc", "json")
		if err := json.Unmarshal([]byte(created), &join); err != nil {
			t.Fatal(err)
		}
		peers = append(peers, p)
	}
	for _, p := range peers {
		p.await(t, "/peers", func(body string) bool { return strings.Count(body, `"role":"voter"`) == len(peers)-1 })
	}
	return peers
}

// start runs the daemon with the settings in the environment, and waits until it is ready.
func (p *peer) start(t *testing.T) {
	t.Helper()
	var log bytes.Buffer
	p.process = exec.Command("bin/cluster-service", "daemon")
	p.process.Dir, p.process.Stdout, p.process.Stderr = root, &log, &log
	if err := p.process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			t.Logf("%s:\n%s", p.name, &log)
		}
	})
	p.await(t, "/health/ready", func(string) bool { return true })
}

// kill ends the process with SIGKILL. Both calls fail only because it has been killed.
func (p *peer) kill() {
	_ = p.process.Process.Kill()
	_ = p.process.Wait()
}

func (p *peer) url(port int, path string) string {
	return fmt.Sprintf("http://127.0.0.1:%d%s", port+p.shift, path)
}

func (p *peer) ctl(t *testing.T, args ...string) string {
	t.Helper()
	return run(t, "bin/cluster-ctl", append([]string{"--host", p.url(restPort, "")}, args...)...)
}

// hasBlock reports whether the peer's own node stores the root block of cid. It asks as Bacalhau
// does, which recognizes a missing block by its message.
func (p *peer) hasBlock(t *testing.T, cid string) bool {
	t.Helper()
	status, body, err := request(t.Context(), http.MethodPost, p.url(proxyPort, "/api/v0/block/get?offline=true&arg="+cid))
	if err != nil || status != http.StatusOK && !strings.Contains(body, "ipld: could not find "+cid) {
		t.Fatalf("block/get on %s: %d %s (%v)", p.name, status, body, err)
	}
	return status == http.StatusOK
}

// await polls a route of the REST API until it succeeds and done accepts the response.
func (p *peer) await(t *testing.T, path string, done func(body string) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for {
		status, body, err := request(ctx, http.MethodGet, p.url(restPort, path))
		if err == nil && status < http.StatusMultipleChoices && done(body) {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("%s of %s: %d %s (%v)", path, p.name, status, body, err)
		}
	}
}

func request(ctx context.Context, method, url string) (status int, body string, err error) {
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return 0, "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(data), err
}
