package pinningclient

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pinning "github.com/ipfs/boxo/pinning/remote/client"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

const token = "a long random password"

// peers runs a three-peer cluster until the test ends.
func peers(t *testing.T) (all [3]*holdfast.Peer) {
	t.Helper()
	join := ""
	for i := range all {
		p, err := holdfast.New(holdfast.Options{Dir: filepath.Join(t.TempDir(), "peer"), Join: join, Settings: map[string]string{
			"peername": fmt.Sprint("peer", i), "ipfs.public": "false", "disk.reserve": "0", "cluster.listen": "/ip4/127.0.0.1/tcp/0", "ipfs.swarm": "/ip4/127.0.0.1/tcp/0",
			"restapi.listen": "", "ipfsproxy.listen": "", "pinsvc.listen": "/ip4/127.0.0.1/tcp/0", "http.users": "ann:" + token}})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- p.Run(ctx) }()
		t.Cleanup(func() {
			cancel()
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
		if err := p.Ready(t.Context()); err != nil {
			t.Fatal(err)
		}
		all[i] = p
		if join, err = all[0].CreateToken(t.Context(), time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// service is the client of a peer's Pinning Service API.
func service(t *testing.T, p *holdfast.Peer) *pinning.Client {
	t.Helper()
	at, err := multiaddr.NewMultiaddr(p.Addresses()["pinsvc.listen"][0])
	if err != nil {
		t.Fatal(err)
	}
	addr, err := manet.ToNetAddr(at)
	if err != nil {
		t.Fatal(err)
	}
	return pinning.NewClient("http://"+addr.(*net.TCPAddr).String(), token)
}

func add(t *testing.T, p *holdfast.Peer, text string) cid.Cid {
	t.Helper()
	var root api.Cid
	params := api.NewAddParams()
	params.NoPin = true
	files := client.Files{Paths: []string{"-"}, Stdin: strings.NewReader(text)}
	if err := p.Client().AddPaths(t.Context(), files, params, func(out api.AddedOutput) error { root = out.Cid; return nil }); err != nil {
		t.Fatal(err)
	}
	return root.Cid
}

// TestKubosClient pins, gets, lists, replaces and removes, each through a different peer.
func TestKubosClient(t *testing.T) {
	all := peers(t)
	first, second, third := service(t, all[0]), service(t, all[1]), service(t, all[2])
	from, to := add(t, all[0], "first\n"), add(t, all[0], "second\n")
	asked, err := first.Add(t.Context(), from, pinning.PinOpts.WithName("a name"), pinning.PinOpts.AddMeta(map[string]string{"app": "x"}))
	if err != nil || asked.GetPin().GetCid() != from {
		t.Fatalf("%v, %v", asked, err)
	}
	if _, err := all[1].Client().WaitFor(t.Context(), api.NewCid(from), api.StatusPinned, 0, 10*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	got, err := second.GetStatusByID(t.Context(), asked.GetRequestId())
	if err != nil || got.GetStatus() != pinning.StatusPinned || got.GetPin().GetName() != "a name" || got.GetPin().GetMeta()["app"] != "x" || len(got.GetDelegates()) == 0 {
		t.Errorf("looked at: %v, %v", got, err)
	}
	// The new content is fetched from another peer before the old pin is removed.
	replaced, err := third.Replace(t.Context(), asked.GetRequestId(), to, pinning.PinOpts.WithName("another"))
	if err != nil || replaced.GetPin().GetCid() != to {
		t.Fatalf("%v, %v", replaced, err)
	}
	if _, err := all[0].Client().WaitFor(t.Context(), api.NewCid(to), api.StatusPinned, 0, 10*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{"a name": 0, "another": 1} {
		list, count, err := first.LsBatchSync(t.Context(), pinning.PinOpts.FilterName(name), pinning.PinOpts.FilterStatus(pinning.StatusPinned))
		if err != nil || len(list) != want || count != want {
			t.Errorf("%q: %v of %d, %v", name, list, count, err)
		}
	}
	if err := second.DeleteByID(t.Context(), replaced.GetRequestId()); err != nil {
		t.Error(err)
	}
	if left, err := third.LsSync(t.Context(), pinning.PinOpts.FilterStatus(pinning.StatusQueued, pinning.StatusPinning, pinning.StatusPinned, pinning.StatusFailed)); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
	if _, err := second.GetStatusByID(t.Context(), replaced.GetRequestId()); err == nil {
		t.Error("what was removed is there")
	}
}
