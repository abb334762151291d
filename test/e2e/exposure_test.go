//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// anonymous sends a request without credentials to a port of a peer.
func anonymous(ctx context.Context, method string, port int, path string) (status int, body string, err error) {
	r, err := http.NewRequestWithContext(ctx, method, fmt.Sprintf("http://127.0.0.1:%d%s", port, path), nil)
	if err != nil {
		return 0, "", err
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	return response.StatusCode, string(data), err
}

// editJSON rewrites a file that holds a JSON object.
func editJSON(t *testing.T, path string, edit func(map[string]any)) {
	t.Helper()
	var object map[string]any
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &object)
	}
	if err != nil {
		t.Fatal(err)
	}
	edit(object)
	if data, err = json.Marshal(object); err == nil {
		err = os.WriteFile(path, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A data directory from before ipfs.gateway_auth keeps the gateway's password at every start.
func TestUpgradeKeepsGatewayPassword(t *testing.T) {
	t.Parallel()
	p := newPeer(t, workDir(t), "old", map[string]string{"CLUSTER_HTTP_USERS": "me:secret"})
	delete(p.env, "CLUSTER_IPFS_GATEWAY_AUTH")
	p.mustService("init")
	editJSON(t, filepath.Join(p.dir, "cluster.json"), func(cluster map[string]any) { delete(cluster, "sum") }) // as the first release writes it
	for start := range 2 {
		p.start()
		eventually(t, startTime, "the peer has run", func(context.Context) error {
			if len(p.logLines("msg=ready")) <= start {
				return fmt.Errorf("start %d is not ready", start)
			}
			_, err := os.Stat(filepath.Join(p.dir, "nodes.json"))
			return err
		})
		if status, _, err := anonymous(t.Context(), http.MethodGet, p.ports.gateway, "/ipfs/bafkqaaa"); status != http.StatusUnauthorized {
			t.Errorf("start %d: the gateway answers %d, %v", start, status, err)
		}
		p.kill()
	}
	if _, err := os.Stat(filepath.Join(p.dir, "gateway-restricted")); err != nil { // which also closes that of a public peer
		t.Error(err)
	}
}

// A peer that takes over a private Kubo repository stays private and obeys its denylists, and
// a copy of the repository cannot join the same cluster.
func TestAdoptPrivateRepository(t *testing.T) {
	t.Parallel()
	base := workDir(t)
	maker := newPeer(t, base, "maker", nil) // a private peer's repository has no routing and no bootstrap peers
	maker.mustService("init")
	maker.startReady()
	if _, err := maker.stop(startTime); err != nil {
		t.Fatal(err)
	}
	repo, duplicate, denied := filepath.Join(maker.dir, "ipfs"), filepath.Join(base, "copy"), rawCid(t, 1, 1).String()
	if err := os.CopyFS(duplicate, os.DirFS(repo)); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(repo, "denylists"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(repo, "denylists", "own.deny"), []byte("/ipfs/"+denied+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	p := newPeer(t, base, "heir", nil)
	out := p.mustService("init", "--ipfs-repo", repo)
	for _, want := range []string{"ipfs.public = false", "Routing.Type is none", "ipfs.bootstrap = []", "ipfs.gateway_denylists = "} {
		if !strings.Contains(out, want) {
			t.Errorf("init did not say %q:\n%s", want, out)
		}
	}
	p.startReady()
	if status, _, err := anonymous(t.Context(), http.MethodGet, p.ports.gateway, "/ipfs/"+denied); status != http.StatusGone {
		t.Errorf("the gateway answers %d, %v", status, err)
	}
	if _, body, err := anonymous(t.Context(), http.MethodPost, p.ports.proxy, "/api/v0/cat?offline=true&arg="+denied); !strings.Contains(body, "denylist") {
		t.Errorf("the proxy answers %s, %v", body, err)
	}

	(&testCluster{t: t, base: base, peers: []*testPeer{p}}).waitHealthy()
	token := p.token()
	if out, err := newPeer(t, base, "twin", nil).service("join", "--ipfs-repo", duplicate, token); exitCode(err) != 1 || !strings.Contains(out, "a copy of the other") || !strings.Contains(out, "heir") {
		t.Errorf("joining with a copy: %v\n%s", err, out)
	}
	newPeer(t, base, "other", nil).mustService("join", token) // the refusal has not used up the token
}
