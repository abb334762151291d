package clusterclient

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/api/rest/client"
)

// TestThroughLibp2p connects the client over libp2p with the secret and a password, as users
// without certificates do.
func TestThroughLibp2p(t *testing.T) {
	dir := t.TempDir()
	program, secret := build(t, dir), bytes.Repeat([]byte{7}, 32)
	env := []string{"HOME=" + dir, "TMPDIR=" + dir, "CLUSTER_DIR=" + filepath.Join(dir, "peer"), "CLUSTER_HTTP_USERS=ann:right", "CLUSTER_RESTAPI_LIBP2P_SECRET=" + hex.EncodeToString(secret)}
	var at string
	var taken []net.Listener // held until each setting has its own port
	for _, setting := range []string{"RESTAPI_LISTEN", "IPFSPROXY_LISTEN", "PINSVC_LISTEN", "CLUSTER_LISTEN", "IPFS_SWARM", "RESTAPI_LIBP2P_LISTEN"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		at = fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", l.Addr().(*net.TCPAddr).Port)
		env = append(env, "CLUSTER_"+setting+"="+at)
		taken = append(taken, l)
	}
	for _, l := range taken {
		must(t, l.Close())
	}
	run := func(args ...string) *exec.Cmd {
		cmd := exec.Command(program, args...)
		cmd.Env = env
		return cmd
	}
	said, err := run("init", "--private").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	_, rest, _ := strings.Cut(string(said), "12D3KooW")
	id, _, _ := strings.Cut(rest, "\n")
	id = "12D3KooW" + strings.Fields(id)[0]
	var log bytes.Buffer
	daemon := run("daemon")
	daemon.Stderr = &log
	must(t, daemon.Start())
	t.Cleanup(func() {
		_ = daemon.Process.Signal(os.Interrupt)
		if err := daemon.Wait(); err != nil || t.Failed() {
			t.Errorf("the peer ended with %v\n%s", err, log.String())
		}
	})

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	open := func(password string) client.Client {
		c, err := client.NewDefaultClient(&client.Config{APIAddr: address(t, at+"/p2p/"+id), ProtectorKey: secret, Username: "ann", Password: password})
		must(t, err)
		return c
	}
	c := open("right")
	again := time.NewTicker(100 * time.Millisecond)
	defer again.Stop()
	for _, err = c.ID(ctx); err != nil && ctx.Err() == nil; _, err = c.ID(ctx) { // the peer is starting
		<-again.C
	}
	must(t, err)
	path := filepath.Join(dir, "file")
	must(t, os.WriteFile(path, bytes.Repeat([]byte("some bytes "), 1_000_000), 0o600))
	added := stream(t, func(out chan<- api.AddedOutput) error {
		return c.Add(ctx, []string{path}, api.DefaultAddParams(), out)
	})
	if want(t, "outputs", len(added), 1); t.Failed() {
		return
	}
	_, err = client.WaitFor(ctx, c, client.StatusFilterParams{Cid: added[0].Cid, Target: api.TrackerStatusPinned, CheckFreq: 50 * time.Millisecond})
	must(t, err)
	_, err = open("wrong").ID(ctx)
	want(t, "status with a wrong password", codeOf(err), 401)
}
