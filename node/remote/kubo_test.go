package remote_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	ipld "github.com/ipfs/go-ipld-format"
	oldcmds "github.com/ipfs/kubo/commands"
	"github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/corehttp"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/ipfs/kubo/plugin"
	"github.com/ipfs/kubo/plugin/plugins/flatfs"
	"github.com/ipfs/kubo/plugin/plugins/levelds"
	"github.com/ipfs/kubo/repo/fsrepo"
)

// registerDatastores registers Kubo's datastore plugins, once per process.
var registerDatastores = sync.OnceValue(func() error {
	for _, p := range append(append([]plugin.Plugin{}, flatfs.Plugins...), levelds.Plugins...) {
		store := p.(plugin.PluginDatastore)
		if err := fsrepo.AddDatastoreConfigHandler(store.DatastoreTypeName(), store.DatastoreConfigParser()); err != nil {
			return err
		}
	}
	return nil
})

// kubo is a standalone Kubo: a repository, a node and the RPC API.
type kubo struct {
	dir    string
	server *httptest.Server // listens before the node starts
	node   *core.IpfsNode
}

// newKubo returns a Kubo that is not running yet. at is a local TCP address or the path of a Unix socket.
func newKubo(t *testing.T, dir, at string) *kubo {
	t.Helper()
	network := "tcp"
	if filepath.IsAbs(at) {
		network = "unix"
	}
	l, err := net.Listen(network, at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() }) // in case the node never ran
	return &kubo{dir: dir, server: &httptest.Server{Listener: l, Config: &http.Server{}}}
}

// run starts the Kubo until the test ends or stop is called.
func (k *kubo) run(t *testing.T) (stop func()) {
	t.Helper()
	end, err := k.open()
	if err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		if err := end(); err != nil {
			t.Errorf("close Kubo: %v", err)
		}
	})
	t.Cleanup(stop)
	return stop
}

func (k *kubo) url() string {
	if k.server.Listener.Addr().Network() == "unix" {
		return "unix://" + k.server.Listener.Addr().String()
	}
	return "http://" + k.server.Listener.Addr().String()
}

// open creates the repository if necessary and serves until stop is called.
func (k *kubo) open() (stop func() error, err error) {
	if err := errors.Join(registerDatastores(), k.init()); err != nil {
		return nil, err
	}
	repo, err := fsrepo.Open(k.dir)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	k.node, err = core.NewNode(ctx, &core.BuildCfg{Online: true, Permanent: true, Repo: repo, Routing: libp2p.NilRouterOption})
	if err != nil {
		cancel()
		return nil, errors.Join(err, repo.Close())
	}
	k.node.IsDaemon = true
	command := oldcmds.Context{ConfigRoot: k.dir, ReqLog: &oldcmds.ReqLog{}, ConstructNode: func() (*core.IpfsNode, error) { return k.node, nil }}
	if _, err = command.GetAPI(); err == nil {
		k.server.Config.Handler, err = corehttp.MakeHandler(k.node, k.server.Listener, corehttp.CommandsOption(command))
	}
	if err != nil {
		cancel()
		return nil, errors.Join(err, k.node.Close())
	}
	k.server.Start()
	return func() error {
		k.server.CloseClientConnections()
		k.server.Close()
		defer cancel()
		return k.node.Close()
	}, nil
}

func (k *kubo) init() error {
	if fsrepo.IsInitialized(k.dir) {
		return nil
	}
	identity, err := config.CreateIdentity(io.Discard, []options.KeyGenerateOption{options.Key.Type(options.Ed25519Key)})
	if err != nil {
		return err
	}
	c, err := config.InitWithIdentity(identity)
	if err != nil {
		return err
	}
	c.Addresses.Swarm = []string{"/ip4/127.0.0.1/tcp/0"}
	c.Bootstrap, c.Discovery.MDNS.Enabled, c.AutoConf.Enabled = nil, false, config.False
	c.Provide.Enabled = config.False // there is no routing
	c.AutoTLS.Enabled, c.Swarm.DisableNatPortMap = config.False, true
	c.DNS.Resolvers, c.Routing.DelegatedRouters, c.Ipns.DelegatedPublishers = nil, nil, nil
	if err := os.MkdirAll(filepath.Dir(k.dir), 0o700); err != nil {
		return err
	}
	return fsrepo.Init(k.dir, c)
}

// tree returns a root with width leaves.
func tree(t *testing.T, width int) (top blocks.Block, leaves []blocks.Block) {
	t.Helper()
	root := merkledag.NodeWithData(nil)
	if err := root.SetCidBuilder(merkledag.V1CidPrefix()); err != nil {
		t.Fatal(err)
	}
	for i := range width {
		leaf := raw("leaf %d", i)
		leaves = append(leaves, leaf)
		if err := root.AddRawLink("", &ipld.Link{Cid: leaf.Cid()}); err != nil {
			t.Fatal(err)
		}
	}
	return root, leaves
}
