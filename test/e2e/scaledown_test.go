//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// kubernetes is a fake Kubernetes API that serves one StatefulSet.
type kubernetes struct {
	replicas atomic.Int32 // negative: respond with 403
	account  string       // service account directory
	variable map[string]string
}

func newKubernetes(t *testing.T, replicas int32) *kubernetes {
	t.Helper()
	k := &kubernetes{account: t.TempDir()}
	k.replicas.Store(replicas)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := k.replicas.Load()
		if n < 0 || r.URL.Path != "/apis/apps/v1/namespaces/storage/statefulsets/holdfast" {
			http.Error(w, "forbidden", http.StatusForbidden)
			return
		}
		fmt.Fprintf(w, `{"kind": "StatefulSet", "spec": {"replicas": %d}}`, n)
	}))
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	t.Cleanup(server.Close)
	host, port, err := net.SplitHostPort(server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	k.variable = map[string]string{"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": port}
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for name, data := range map[string]string{"ca.crt": string(authority), "namespace": "storage", "token": "secret"} {
		if err := os.WriteFile(filepath.Join(k.account, name), []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return k
}

// newStatefulSet starts peers like the pods of deploy/kubernetes, without join tokens.
func newStatefulSet(t *testing.T, n int, k *kubernetes) *testCluster {
	t.Helper()
	c := &testCluster{t: t, base: workDir(t)}
	var join []string
	for i := range n {
		name := fmt.Sprintf("holdfast-%d", i)
		p := newPeer(t, c.base, name, k.variable)
		c.peers, join = append(c.peers, p), append(join, loopback(p.ports.cluster))
		p.env["POD_NAME"], p.env["CLUSTER_INIT"], p.env["CLUSTER_FOUNDER"] = name, "true", "holdfast-0"
		p.env["CLUSTER_SECRET"] = strings.Repeat("5e", 32)
	}
	for _, p := range c.peers {
		p.env["CLUSTER_JOIN"] = strings.Join(join[:n-1], ",")
		p.start()
	}
	for _, p := range c.peers {
		p.waitReady(startTime)
	}
	c.waitHealthy()
	return c
}

// TestScaleDown follows the last pod of a StatefulSet. Restarts move nothing. On scale-down its
// pins move to other peers before it stops, and on scale-up it rejoins.
func TestScaleDown(t *testing.T) {
	t.Parallel()
	k := newKubernetes(t, 4)
	c := newStatefulSet(t, 4, k)
	last, others := c.peers[3], c.peers[:3]
	stop := func(p *testPeer) (string, error) { // the preStop hook
		return p.service("leave", "--if-scaled-down", "--service-account", k.account)
	}
	content := map[api.Cid][]byte{}
	for n := range 20 {
		data := bytes.Repeat([]byte{byte(n), byte(n >> 4), 7}, 100_000)
		params := api.NewAddParams()
		params.ReplicationFactorMin, params.ReplicationFactorMax = 1, 1+n%2
		params.UserAllocations = append(params.UserAllocations, last.id)
		root, err := last.addBytes(t.Context(), data, params)
		if err != nil {
			t.Fatal(err)
		}
		content[root] = data
	}
	for _, command := range []string{"promote", "transfer-leadership"} { // the leader is the hardest case
		eventually(t, time.Minute, command, func(context.Context) error { // may time out on a busy machine
			_, _, err := last.ctl(time.Minute, "peers", command, last.id.String())
			return err
		})
	}

	before := c.samePinset(time.Minute)
	for replicas, want := range map[int32]string{4: ": its pod will return", 0: ": its pod will return", -1: "403"} {
		k.replicas.Store(replicas)
		if out, err := stop(last); err != nil || !strings.Contains(out, want) {
			t.Errorf("with %d replicas: %v\n%s", replicas, err, out)
		}
	}
	if lines := last.logLines("cannot determine whether its pod will return"); len(lines) != 1 {
		t.Errorf("the log says %d times that Kubernetes did not answer", len(lines))
	}
	if err := samePins(before, c.samePinset(time.Minute)); err != nil || len(c.members()) != 4 {
		t.Errorf("a restart changed the cluster: %d members, %v", len(c.members()), err)
	}

	k.replicas.Store(3)
	begun := time.Now()
	if out, err := stop(last); err != nil || !strings.Contains(out, "has left") {
		t.Fatalf("scaled down: %v\n%s", err, out)
	}
	t.Logf("left in %s", time.Since(begun).Round(time.Millisecond))
	former := last.id
	if _, err := last.stop(startTime); err != nil {
		t.Errorf("it stopped with %v", err)
	}
	c.peers = others
	c.waitHealthy()
	c.checkHolds(content, others)

	back := func() {
		t.Helper()
		k.replicas.Store(4)
		last.startReady()
		c.peers = append(others[:3:3], last)
		c.waitHealthy()
		if n := len(c.members()); last.id == former || n != 4 {
			t.Errorf("%s is back as %s among %d members", former, last.id, n)
		}
		former = last.id
	}
	back()
	for root := range content {
		if _, err := last.cat(t.Context(), root.String()); err != nil {
			t.Errorf("it came back without the blocks that it had: %v", err)
		}
	}

	// A peer whose copies are needed waits until it is scaled up again or killed.
	needed := rawCid(t, 7, 7)
	if _, err := others[0].rest.Pin(t.Context(), needed, api.PinOptions{ReplicationFactorMin: 4, ReplicationFactorMax: 4}); err != nil {
		t.Fatal(err)
	}
	for _, end := range []func(){func() { k.replicas.Store(4) }, last.kill} {
		const waits = "cannot leave the cluster yet"
		before := len(last.logLines(waits))
		k.replicas.Store(3)
		ended := make(chan error, 1)
		go func() {
			out, err := stop(last)
			if err == nil && !strings.Contains(out, "scaled up again") {
				err = errors.New(out)
			}
			ended <- err
		}()
		eventually(t, time.Minute, "it says why it waits", func(context.Context) error {
			if len(last.logLines(waits)) == before {
				return errors.New("it does not")
			}
			return nil
		})
		end()
		if err := <-ended; (err == nil) != last.running() {
			t.Errorf("the command ended with %v", err)
		}
	}
	others[0].mustCtl(time.Minute, "peers", "rm", "--force", last.id.String())
	back()

	// Kubernetes may stop two pods at once.
	others[0].mustCtl(time.Minute, "pin", "rm", needed.String())
	k.replicas.Store(2)
	var leaving sync.WaitGroup
	for _, p := range c.peers[2:] {
		leaving.Go(func() {
			if out, err := stop(p); err != nil || !strings.Contains(out, "has left") {
				t.Errorf("%s: %v\n%s", p.name, err, out)
			}
			if _, err := p.stop(startTime); err != nil {
				t.Errorf("%s stopped with %v", p.name, err)
			}
		})
	}
	leaving.Wait()
	c.peers = others[:2]
	c.waitHealthy()
	c.checkHolds(content, others[:2])

	// The remaining peers lose their disks and bootstrap a new cluster. The others are scaled up again,
	// join it, and save their old pinset to a file.
	for _, p := range others[:2] {
		p.kill()
		if err := os.RemoveAll(p.dir); err != nil {
			t.Fatal(err)
		}
	}
	k.replicas.Store(4)
	c.peers = append(others[:3:3], last)
	for _, p := range c.peers {
		p.start()
	}
	for _, p := range c.peers {
		p.waitReady(startTime)
	}
	c.waitHealthy()
	out, err := last.service("state", "export", "--dir", filepath.Join(last.dir, "former"))
	for root := range content {
		if err != nil || !strings.Contains(out, root.String()) {
			t.Fatalf("%s is not in the list that was put aside: %v\n%s", root, err, out)
		}
	}
	c.noPanic()
}

// checkHolds checks that members are the only members, that they have all content allocated to
// them, and that every file has enough copies.
func (c *testCluster) checkHolds(content map[api.Cid][]byte, members []*testPeer) {
	c.t.Helper()
	if n := len(c.members()); n != len(members) {
		c.t.Errorf("there are %d members, want %d", n, len(members))
	}
	for root, data := range content {
		pin, err := members[0].rest.Allocation(c.t.Context(), root)
		if err != nil {
			c.t.Fatal(err)
		}
		copies := 0
		for _, holder := range members {
			if !pin.AllocatedTo(holder.id) {
				continue
			}
			copies++
			if got, err := holder.cat(c.t.Context(), root.String()); err != nil || !bytes.Equal(got, data) {
				c.t.Errorf("%s has %d bytes of %d of %s, %v", holder.name, len(got), len(data), root, err)
			}
		}
		if copies != pin.ReplicationFactorMax || copies != len(pin.Allocations) {
			c.t.Errorf("%s has %d copies of %d, on %v", root, copies, pin.ReplicationFactorMax, pin.Allocations)
		}
	}
}
