package join

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// deploymentConfig returns the settings of a local peer.
func deploymentConfig(name, listen string) config.Config {
	c := config.New()
	c.PeerName, c.ClusterListen = name, []string{listen}
	return c
}

func TestEnterBootstrapsOnce(t *testing.T) {
	dir := t.TempDir()
	d := Deployment{Secret: NewSecret(), Founder: "a", Join: []string{"/ip4/127.0.0.1/tcp/1"}}
	c := deploymentConfig("a", "/ip4/127.0.0.1/tcp/0")
	founded, err := Enter(t.Context(), dir, d, c, api.Version{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if !founded.Cluster.Founder || string(founded.Cluster.Secret) == string(d.Secret[:]) {
		t.Errorf("founded %+v", founded.Cluster)
	}
	before := filesOf(t, dir)
	retry, err := Enter(t.Context(), dir, d, c, api.Version{}, slog.New(slog.DiscardHandler))
	if err != nil || retry.Identity.ID != founded.Identity.ID || retry.Cluster.ID != founded.Cluster.ID {
		t.Errorf("a second start: %+v, %v", retry.Cluster, err)
	}
	d.Secret = NewSecret()
	if _, err := Enter(t.Context(), dir, d, c, api.Version{}, slog.New(slog.DiscardHandler)); api.CodeOf(err) != api.CodeForbidden {
		t.Errorf("with another secret: %v", err)
	}
	if after := filesOf(t, dir); after != before {
		t.Errorf("later starts changed the folder:\n%s\n%s", before, after)
	}
}

func filesOf(t *testing.T, dir string) string {
	t.Helper()
	var out strings.Builder
	for _, name := range []string{"identity.json", "cluster.json"} {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		out.Write(data)
	}
	return out.String()
}

// Joining a different deployment reports the wrong secret.
func TestEnterReportsWrongSecret(t *testing.T) {
	stranger := swarmHost(t, NewSecret())
	d := Deployment{Secret: NewSecret(), Founder: "a", Join: []string{stranger.addr.String()}}
	for _, name := range []string{"a", "b"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := Enter(t.Context(), t.TempDir(), d, deploymentConfig(name, "/ip4/127.0.0.1/tcp/0"), api.Version{}, slog.New(slog.DiscardHandler))
			if api.CodeOf(err) != api.CodeForbidden || !strings.Contains(err.Error(), "secret") {
				t.Errorf("%v", err)
			}
		})
	}
}

// The bootstrap peer bootstraps while others wait, and they wait until they are stopped.
func TestEnterWaits(t *testing.T) {
	secret := NewSecret()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	at := "/ip4/127.0.0.1/tcp/" + strings.TrimPrefix(l.Addr().String(), "127.0.0.1:")
	l.Close()
	d := Deployment{Secret: secret, Founder: "a", Join: []string{at}}
	ctx, stop := context.WithCancel(t.Context())
	logged, tell := io.Pipe()
	waited := make(chan error, 1)
	go func() {
		_, err := Enter(ctx, t.TempDir(), d, deploymentConfig("b", at), api.Version{}, slog.New(slog.NewTextHandler(tell, nil)))
		tell.CloseWithError(err)
		waited <- err
	}()
	if _, err := logged.Read(make([]byte, 4096)); err != nil { // it is listening and waiting
		t.Fatal(err)
	}
	folder, err := Enter(t.Context(), t.TempDir(), d, deploymentConfig("a", "/ip4/127.0.0.1/tcp/0"), api.Version{}, slog.New(slog.DiscardHandler))
	if err != nil || !folder.Cluster.Founder {
		t.Errorf("the founder: %+v, %v", folder.Cluster, err)
	}
	stop()
	if err := <-waited; err == nil {
		t.Error("nobody admitted the other peer, and it got in")
	}
}

type listening struct {
	host.Host
	addr multiaddr.Multiaddr
}

func swarmHost(t *testing.T, secret Secret) listening {
	t.Helper()
	identity, err := datadir.NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	h, err := swarm.Open(swarm.Config{Key: identity.Key, Secret: secret.swarmKey(), Listen: []string{"/ip4/127.0.0.1/tcp/0"}, Connections: maxConnections})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return listening{h, h.Addrs()[0]}
}
