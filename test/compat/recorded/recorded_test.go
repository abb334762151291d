package recorded

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	keystore "github.com/ipfs/boxo/keystore"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/sync"
	oldcmds "github.com/ipfs/kubo/commands"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/corehttp"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/ipfs/kubo/repo"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast"
)

const token = "a long random password"

// apis maps each directory of sessions to the setting with the address of its API.
var apis = []struct{ folder, setting string }{
	{"rpc", "ipfsproxy.listen"}, {"pages", "ipfsproxy.listen"}, {"rest", "restapi.listen"}, {"pinning", "pinsvc.listen"},
}

// TestClients replays all sessions against three peers.
func TestClients(t *testing.T) {
	addresses := peers(t)
	for _, api := range apis {
		t.Run(api.folder, func(t *testing.T) { replay(t, api.folder, url(t, addresses[api.setting][0]), false) })
	}
}

// TestKubo replays the sessions of Kubo's clients against a Kubo node, to check that they expect
// only what Kubo does.
func TestKubo(t *testing.T) {
	replay(t, "rpc", kubo(t), true)
}

// ownRepository is the title suffix of steps that need a node with an on-disk repository.
const ownRepository = "(repository)"

func replay(t *testing.T, folder, base string, memory bool) {
	files, err := filepath.Glob(filepath.Join("testdata", folder, "*.txt"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%d sessions, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			s, err := readSession(file)
			if err != nil {
				t.Fatal(err)
			}
			p := &player{base: base, vars: map[string]string{"$base": base, "$token": token}}
			for _, step := range s.steps {
				if memory && strings.HasSuffix(step.title, ownRepository) {
					continue
				}
				if err := p.play(step); err != nil {
					t.Errorf("%s:%d: %s: %s %s: %v", file, step.line, step.title, step.method, step.target, err)
				}
			}
		})
	}
}

// peers runs a three-peer cluster until the test ends, and returns the addresses of the last peer.
func peers(t *testing.T) (addresses map[string][]string) {
	join := ""
	var all []*holdfast.Peer
	for i := range 3 {
		p, err := holdfast.New(holdfast.Options{Dir: filepath.Join(t.TempDir(), "peer"), Join: join, Settings: map[string]string{
			"peername": fmt.Sprint("peer", i), "ipfs.public": "false", "disk.reserve": "0", "cluster.listen": "/ip4/127.0.0.1/tcp/0", "ipfs.swarm": "/ip4/127.0.0.1/tcp/0",
			"restapi.listen": "/ip4/127.0.0.1/tcp/0", "ipfsproxy.listen": "/ip4/127.0.0.1/tcp/0", "pinsvc.listen": "/ip4/127.0.0.1/tcp/0", "ipfsproxy.origins": "https://webui.ipfs.io"}})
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
		all = append(all, p)
		if join, err = all[0].CreateToken(t.Context(), time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	last := all[len(all)-1]
	for range time.Tick(10 * time.Millisecond) {
		if reachesAll(t, last, len(all)) {
			break
		}
	}
	return last.Addresses()
}

// reachesAll reports whether a peer has found the others at their current addresses.
func reachesAll(t *testing.T, p *holdfast.Peer, number int) bool {
	t.Helper()
	found := 0
	for id, err := range p.Client().Peers(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		if id.Error == "" {
			found++
		}
	}
	return found == number
}

func url(t *testing.T, address string) string {
	t.Helper()
	at, err := multiaddr.NewMultiaddr(address)
	if err != nil {
		t.Fatal(err)
	}
	addr, err := manet.ToNetAddr(at)
	if err != nil {
		t.Fatal(err)
	}
	return "http://" + addr.(*net.TCPAddr).String()
}

// kubo runs an in-memory Kubo node until the test ends.
func kubo(t *testing.T) string {
	identity, err := kuboconfig.CreateIdentity(io.Discard, []options.KeyGenerateOption{options.Key.Type(options.Ed25519Key)})
	if err != nil {
		t.Fatal(err)
	}
	settings, err := kuboconfig.InitWithIdentity(identity)
	if err != nil {
		t.Fatal(err)
	}
	settings.Addresses.Swarm, settings.Bootstrap = []string{"/ip4/127.0.0.1/tcp/0"}, nil
	settings.AutoConf.Enabled, settings.Discovery.MDNS.Enabled = kuboconfig.False, false
	settings.Routing.Type, settings.DNS.Resolvers = kuboconfig.NewOptionalString("none"), nil
	node, err := core.NewNode(t.Context(), &core.BuildCfg{Online: true, Repo: &repo.Mock{C: *settings, D: sync.MutexWrap(datastore.NewMapDatastore()), K: keystore.NewMemKeystore()}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	commands := oldcmds.Context{ReqLog: &oldcmds.ReqLog{}, ConstructNode: func() (*core.IpfsNode, error) { return node, nil }}
	handler, err := corehttp.MakeHandler(node, listener, corehttp.CommandsOption(commands))
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(handler)
	server.Listener.Close()
	server.Listener = listener
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}
