//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func writeKeyFile(t testing.TB, path, text string) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

// awaitSecret waits until the peer has stored the given rotation.
func (p *testPeer) awaitSecret(rotations int) {
	p.t.Helper()
	eventually(p.t, startTime, p.name+" has the secret", func(ctx context.Context) error {
		status, err := p.rest.SecretStatus(ctx)
		if status.Rotations != rotations || !slices.ContainsFunc(status.Peers, func(s api.PeerSecret) bool { return s.Peer == p.id && s.Current }) {
			return fmt.Errorf("%+v, %v", status, err)
		}
		return nil
	})
}

// mustRefuse runs a cluster-service command that must fail with a message.
func (p *testPeer) mustRefuse(message string, args ...string) {
	p.t.Helper()
	if out, err := p.service(args...); err == nil || !strings.Contains(out, message) {
		p.t.Fatalf("%s: %s: %v, want %q:\n%s", p.name, args[0], err, message, out)
	}
}

// replicate adds new content with one copy on from, and makes the running peers fetch it.
func (c *testCluster) replicate(from *testPeer, text string) api.Cid {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), startTime)
	defer cancel()
	one, all := api.NewAddParams(), len(c.alive())
	one.ReplicationFactorMin, one.ReplicationFactorMax, one.UserAllocations = 1, 1, append(one.UserAllocations, from.id)
	root, err := from.addBytes(ctx, []byte(text), one)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, p := range c.alive() {
		if got := p.mustCtl(startTime, "cat", root.String()); got != text {
			c.t.Fatalf("%s reads %q", p.name, got)
		}
	}
	if _, err = from.rest.Pin(ctx, root, api.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}); err == nil {
		_, err = from.rest.WaitFor(ctx, root, api.StatusPinned, all, 100*time.Millisecond)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return root
}

// A deployment rotates twice while one peer is down and another has been removed.
func TestRotateDeploymentSecret(t *testing.T) {
	t.Parallel()
	c := newStatefulSet(t, 4, newKubernetes(t, 4))
	first, second, away, removed := c.peers[0], c.peers[1], c.peers[2], c.peers[3]
	token, latest := first.token(), strings.Repeat("b2", 32)
	removed.kill()
	first.mustCtl(startTime, "peers", "rm", "--force", removed.id.String())
	c.peers = c.peers[:3]
	c.waitHealthy()
	away.kill()
	if _, stderr, err := second.ctl(startTime, "secret", "rotate"); err == nil || !strings.Contains(stderr, "--file") {
		t.Fatalf("a deployment got a secret that nobody knows: %v, %s", err, stderr)
	}
	for _, text := range []string{strings.Repeat("a1", 32), "\ufeff" + latest + "\r\n"} {
		out := second.mustCtl(startTime, "secret", "rotate", "--file", writeKeyFile(t, filepath.Join(c.base, "new-secret"), text))
		if strings.Count(out, "secret: current") != 2 || !strings.Contains(out, "peer is down") {
			t.Fatal(out)
		}
	}

	removed.start()
	second.kill() // the quorum now needs the peer that was away
	away.env["CLUSTER_SECRET"] = strings.Repeat("ff", 32)
	away.mustRefuse("does not match", "daemon")
	away.env["CLUSTER_SECRET"] = latest
	away.startReady()
	away.awaitSecret(2)
	second.startReady() // with the first value

	added := newPeer(t, c.base, "added", nil)
	newPeer(t, c.base, "with-token", nil).mustRefuse("secret rotate", "join", "--private", token)
	for _, name := range []string{"CLUSTER_INIT", "CLUSTER_JOIN", "CLUSTER_SECRET"} {
		added.env[name] = first.env[name]
	}
	added.mustRefuse("different deployment secret", "daemon")
	added.env["CLUSTER_SECRET"] = latest
	added.startReady()
	added.awaitSecret(2)
	c.peers = append(c.peers, added)
	c.replicate(away, "after the rotation")
	if stored, err := os.ReadFile(filepath.Join(removed.dir, "cluster.json")); err != nil || strings.Contains(string(stored), "retired") {
		t.Errorf("the removed peer has %s, %v", stored, err)
	}
	c.noPanic()
}

// The only peer that is left has missed a rotation, and the deployment no longer has the first secret.
func TestRecoveredPeerMissedARotation(t *testing.T) {
	t.Parallel()
	c := newStatefulSet(t, 3, newKubernetes(t, 3))
	survivor, latest := c.peers[2], strings.Repeat("c3", 32)
	rotate := []string{"secret", "rotate", "--file", writeKeyFile(t, filepath.Join(c.base, "new-secret"), latest)}
	survivor.kill()
	c.peers[0].mustCtl(startTime, rotate...)
	c.peers[0].kill()
	c.peers[1].kill()

	survivor.env["CLUSTER_SECRET"] = latest
	survivor.mustService("recover", "--force-new-cluster", "--yes")
	survivor.mustRefuse("CLUSTER_INIT=false", "daemon")
	survivor.env["CLUSTER_INIT"] = "false"
	survivor.startReady()
	survivor.mustCtl(startTime, rotate...)
	survivor.kill()
	survivor.env["CLUSTER_INIT"] = "true"
	survivor.startReady()
}

// Peers take a new swarm.key one at a time. The cluster secret is replaced too, and outlasts an import and a recovery.
func TestRotateSwarmKey(t *testing.T) {
	t.Parallel()
	setKey := func(repository, digit string) {
		writeKeyFile(t, filepath.Join(repository, "swarm.key"), "/key/swarm/psk/1.0.0/\n/base16/\n"+strings.Repeat(digit, 64)+"\n")
	}
	c := &testCluster{t: t, base: workDir(t)}
	for i := range 3 {
		p := newPeer(t, c.base, fmt.Sprint("peer", i), map[string]string{"LIBP2P_FORCE_PNET": "1"})
		if i == 0 {
			p.mustService("init", "--private")
		} else {
			c.peers[0].mustCtl(startTime, "secret", "rotate")
			p.mustService("join", "--private", c.token())
		}
		setKey(filepath.Join(p.dir, "ipfs"), "1")
		p.startReady()
		c.peers = append(c.peers, p)
	}
	c.waitHealthy()
	var root api.Cid
	for i, p := range c.peers {
		setKey(filepath.Join(p.dir, "ipfs"), "2")
		if _, err := p.stop(startTime); err != nil {
			t.Fatal(err)
		}
		p.startReady()
		c.waitHealthy()
		root = c.replicate(p, "added on "+p.name)
		status, err := p.rest.SecretStatus(t.Context())
		if err != nil || (status.Peers[0].SwarmKey == status.Peers[2].SwarmKey) != (i == 2) {
			t.Fatalf("after %s: %+v, %v", p.name, status, err)
		}
	}
	first := c.peers[0]
	id, err := first.rest.ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	kubo := kuboUser{t, kuboCLI(t), t.TempDir(), ""}
	kubo.run(nil, "init", "--empty-repo", "--profile", "test,autoconf-off")
	kubo.run(nil, "config", "Routing.Type", "none")
	for _, digit := range []string{"1", "2"} {
		setKey(filepath.Join(kubo.home, "repo"), digit)
		stop := startKubo(t, kubo)
		if _, _, err := kubo.try(nil, "swarm", "connect", id.IPFS.Addresses[0].String()); (err == nil) != (digit == "2") {
			t.Fatalf("Kubo connects with key %s: %v", digit, err)
		} else if err == nil && kubo.run(nil, "cat", root.String()) != "added on peer2" {
			t.Error("Kubo reads other content")
		}
		stop()
	}
	c.checkSecretOutlastsRecovery(2)
}

func (c *testCluster) checkSecretOutlastsRecovery(rotations int) {
	first, export := c.peers[0], filepath.Join(c.base, "export")
	out := first.mustService("state", "export", "--file", export)
	if saved, err := os.ReadFile(export); err != nil || strings.Contains(out+string(saved), "cluster_secret") {
		c.t.Errorf("the export mentions the secret: %v, %s", err, out)
	}
	first.mustService("state", "import", "--replace", "--yes", export)
	for _, p := range c.peers {
		p.kill()
	}
	first.mustService("recover", "--force-new-cluster", "--yes")
	first.startReady()
	first.awaitSecret(rotations)
	if status, err := first.rest.SecretStatus(c.t.Context()); err != nil || status.Rotated.IsZero() {
		c.t.Errorf("the record of the rotation is gone: %+v, %v", status, err)
	}
	c.noPanic()
}

func TestRotationEndsAccessTokens(t *testing.T) {
	t.Parallel()
	p := newPeer(t, workDir(t), "peer", map[string]string{"CLUSTER_HTTP_USERS": "admin:a-long-password"})
	p.mustService("init", "--private")
	p.start()
	await := func(status int, method, path, token string) (answer api.AccessToken) {
		eventually(t, startTime, method+" "+path, func(ctx context.Context) error {
			request, _ := http.NewRequestWithContext(ctx, method, fmt.Sprintf("http://127.0.0.1:%d%s", p.ports.rest, path), nil)
			if request.SetBasicAuth("admin", "a-long-password"); token != "" {
				request.Header.Set("Authorization", "Bearer "+token)
			}
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			body, _ := io.ReadAll(response.Body)
			if response.StatusCode != status {
				return fmt.Errorf("%s: %s", response.Status, body)
			}
			return json.Unmarshal(body, &answer)
		})
		return answer
	}
	old := await(http.StatusOK, "POST", "/token", "").Token
	await(http.StatusOK, "POST", "/secret/rotate", old)
	await(http.StatusUnauthorized, "GET", "/secret", old)
	current := await(http.StatusOK, "POST", "/token", "").Token
	p.kill()
	p.start()
	await(http.StatusOK, "GET", "/secret", current)
}
