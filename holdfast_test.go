package holdfast_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// quiet returns the settings of a loopback-only peer.
func quiet(name string) map[string]string {
	return map[string]string{"peername": name, "ipfs.public": "false", "disk.reserve": "0", "cluster.listen": "/ip4/127.0.0.1/tcp/0", "ipfs.swarm": "/ip4/127.0.0.1/tcp/0",
		"restapi.listen": "", "ipfsproxy.listen": "", "pinsvc.listen": ""}
}

// start runs a peer until stop is called, or the test ends.
func start(t *testing.T, opts holdfast.Options) (p *holdfast.Peer, stop func() error) {
	t.Helper()
	p, err := holdfast.New(opts)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var ended error
	done := make(chan struct{})
	go func() {
		defer close(done)
		ended = p.Run(ctx)
	}()
	stop = func() error {
		cancel()
		<-done
		return ended
	}
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
	if err := p.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return p, stop
}

// A bootstrapped and a joined peer form one cluster, also through Handler and after a restart.
func TestTwoPeers(t *testing.T) {
	dir := t.TempDir()
	first, _ := start(t, holdfast.Options{Dir: filepath.Join(dir, "first"), Settings: quiet("first")})
	token, err := first.CreateToken(t.Context(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	options := holdfast.Options{Dir: filepath.Join(dir, "second"), Join: token, Settings: quiet("second")}
	second, stop := start(t, options)
	id, err := second.Client().ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if at := second.Addresses(); len(at["cluster.listen"]) != 1 || len(at["restapi.listen"]) != 0 {
		t.Errorf("it listens on %v", at)
	}
	if err := stop(); err != nil {
		t.Fatal(err)
	}

	second, _ = start(t, options) // the used token is ignored
	again, err := second.Client().ID(t.Context())
	if err != nil || again.ID != id.ID {
		t.Errorf("after a restart it is %s, %v; it was %s", again.ID, err, id.ID)
	}
	server := httptest.NewServer(second.Handler())
	defer server.Close()
	remote, err := client.New(client.Config{Addrs: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	cid, err := api.DecodeCid("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy")
	if err != nil {
		t.Fatal(err)
	}
	pinned, err := remote.Pin(t.Context(), cid, api.PinOptions{Name: "by the second"})
	if err != nil {
		t.Fatal(err)
	}
	pin, err := first.Client().Reading(api.ReadPoint{Index: pinned.Index}).Allocation(t.Context(), cid)
	if err != nil || pin.Name != "by the second" {
		t.Errorf("the first knows %+v, %v", pin, err)
	}
}

// In-process requests end with the peer and do not delay its shutdown.
func TestCallsEndWithThePeer(t *testing.T) {
	p, stop := start(t, holdfast.Options{Dir: t.TempDir(), Settings: quiet("peer")})
	cid, err := api.DecodeCid("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Client().Pin(t.Context(), cid, api.PinOptions{}); err != nil {
		t.Fatal(err)
	}
	var last error
	for change, err := range p.Client().Changes(t.Context(), 0, true) {
		if last = err; err == nil && change.Cid == cid {
			if err := stop(); err != nil {
				t.Error(err)
			}
		}
	}
	if last == nil {
		t.Error("a stream without an end ended well")
	}
	if err := p.Run(t.Context()); err == nil {
		t.Error("it runs again")
	}
}

// A startup error reaches every waiter.
func TestNeverReady(t *testing.T) {
	for name, opts := range map[string]holdfast.Options{
		"Dir":      {},
		"no.such":  {Dir: t.TempDir(), Settings: map[string]string{"no.such": "x"}},
		"peername": {Dir: t.TempDir(), Settings: map[string]string{"replication.min": "many"}},
	} {
		if _, err := holdfast.New(opts); err == nil || name != "peername" && !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	p, err := holdfast.New(holdfast.Options{Dir: t.TempDir(), Join: "no token", Settings: quiet("peer")})
	if err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	if p.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/id", nil)); w.Code != http.StatusServiceUnavailable {
		t.Errorf("before it runs it answers %d", w.Code)
	}
	if err := p.Run(t.Context()); api.CodeOf(err) != api.CodeInvalid {
		t.Error(err)
	}
	if err := p.Ready(t.Context()); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("it will never be ready, and says %v", err)
	}
	if _, err := p.Client().ID(t.Context()); err == nil || errors.Is(err, context.Canceled) {
		t.Errorf("a call to it says %v", err)
	}
}
