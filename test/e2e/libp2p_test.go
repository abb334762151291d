//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/client"
)

// The REST API works over libp2p with the peer's ID and secret, from many connections at once, and
// refuses a wrong secret.
func TestRESTThroughLibp2p(t *testing.T) {
	t.Parallel()
	port, secret := freePort(t), strings.Repeat("07", 32)
	p := newPeer(t, workDir(t), "peer0", map[string]string{"CLUSTER_RESTAPI_LIBP2P_LISTEN": loopback(port), "CLUSTER_RESTAPI_LIBP2P_SECRET": secret, "CLUSTER_HTTP_USERS": "ann:right"})
	if p.rest, _ = client.New(client.Config{Addrs: []string{loopback(p.ports.rest)}, User: "ann", Password: "right"}); p.rest == nil {
		t.Fatal("no client")
	}
	p.mustService("init", "--private")
	p.startReady()
	at := loopback(port) + "/p2p/" + p.id.String()

	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, bytes.Repeat([]byte("some bytes "), 1_000_000), 0o600); err != nil {
		t.Fatal(err)
	}
	ctl := func(args ...string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		out, err := exec.CommandContext(ctx, ctlBin, append([]string{"--host", at}, args...)...).CombinedOutput()
		return string(out), err
	}
	if out, err := ctl("--secret", secret, "--basic-auth", "ann:right", "add", "--wait", "--quieter", file); err != nil || !strings.HasPrefix(out, "Qm") {
		t.Fatalf("%v: %s", err, out)
	}
	if out, err := ctl("--secret", secret, "--basic-auth", "ann:wrong", "id"); exitCode(err) != 2 {
		t.Errorf("with a wrong password: %v: %s", err, out)
	}
	if out, err := ctl("--secret", strings.Repeat("08", 32), "--basic-auth", "ann:right", "id"); exitCode(err) != 1 || !strings.Contains(out, "--secret") {
		t.Errorf("with another secret: %v: %s", err, out)
	}

	key, err := hex.DecodeString(secret)
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.New(client.Config{Addrs: []string{at}, Secret: key, User: "ann", Password: "right"})
	if err != nil {
		t.Fatal(err)
	}
	var many errgroup.Group
	for i := range 50 {
		many.Go(func() error {
			id, err := c.ID(t.Context())
			if err == nil && id.ID != p.id {
				err = fmt.Errorf("request %d was answered by %s", i, id.ID)
			}
			return err
		})
	}
	if err := many.Wait(); err != nil {
		t.Error(err)
	}
}
