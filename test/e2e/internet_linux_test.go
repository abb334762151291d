//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

var slowLookups = fixture.Lookups{DHT: time.Second, RouterHit: time.Second, RouterMiss: 3 * time.Second}

// deployOnInternet starts peers that have default settings and one bootstrap address.
func deployOnInternet(t testing.TB, options fixture.Options) *fixture.Deployment {
	t.Helper()
	options.Bin, options.Dir, options.Internet = filepath.Dir(serviceBin), workDir(t), true
	return fixture.Start(t, options)
}

// awaitPinned waits until all peers have pinned root, and returns the IDs of their IPFS nodes.
func awaitPinned(t *testing.T, d *fixture.Deployment, root string) (nodes []string) {
	t.Helper()
	id, err := api.DecodeCid(root)
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, startTime, "all peers have the pin", func(ctx context.Context) error {
		pause(ctx, 250*time.Millisecond)
		status, err := d.Peers[0].REST.Status(ctx, id, false)
		nodes = nil
		for _, p := range d.Peers {
			own := status.PeerMap[p.ID.String()]
			if nodes = append(nodes, own.IPFS.String()); err == nil && own.Status != api.StatusPinned {
				err = fmt.Errorf("%s: %s after %d bytes: %s", p.Name, own.Status, own.Bytes, own.Error)
			}
		}
		return err
	})
	return nodes
}

// awaitAnnounced waits until the nodes have announced root in the DHT.
func awaitAnnounced(t *testing.T, d *fixture.Deployment, root string, nodes []string) {
	t.Helper()
	eventually(t, startTime, "the holders announce the root", func(ctx context.Context) error {
		pause(ctx, 250*time.Millisecond)
		providers := d.Internet.Announced(root)[0]
		if slices.ContainsFunc(nodes, func(node string) bool { return !slices.Contains(providers, node) }) {
			return fmt.Errorf("%v of %v have", providers, nodes)
		}
		return nil
	})
}

// sendOnly lets the provider send that many bytes after start, and returns when its link has been cut.
func sendOnly(t *testing.T, d *fixture.Deployment, provider *fixture.Kubo, bytes int, when string, start func()) {
	t.Helper()
	d.Heal()
	provider.CutAfter(bytes)
	before, began := provider.Sent(), time.Now()
	start()
	eventually(t, startTime, "the transfer "+when, func(ctx context.Context) error {
		if sent := provider.Sent() - before; sent < bytes {
			pause(ctx, 500*time.Millisecond)
			return fmt.Errorf("the provider has sent %d of %d bytes", sent, bytes)
		}
		return nil
	})
	t.Logf("the transfer %s took %.1f s", when, time.Since(began).Seconds())
}

// Three peers pin a directory by its CID alone, from a provider that announces only its root, through a restart
// of each side. Then the provider leaves, and new nodes read the directory from the peers.
func TestPinFromTheInternetAndServeIt(t *testing.T) {
	t.Parallel()
	d := deployOnInternet(t, fixture.Options{Lookups: slowLookups})
	provider := d.Internet.StartProvider("provider")
	root := provider.Shell(`cp -rL '` + repoRoot + `/internal' tree; ipfs add -r -Q --hidden tree`)
	var size int
	if _, err := fmt.Sscan(provider.Shell(`ipfs files stat --format '<cumulsize>' /ipfs/`+root), &size); err != nil {
		t.Fatal(err)
	}
	provider.AwaitAnnounced(root)
	if inner := provider.Run("ipfs", "resolve", root+"/testing"); len(d.Internet.Announced(strings.TrimPrefix(inner, "/ipfs/"))[0]) > 0 {
		t.Fatal("the provider announces more than the root")
	}

	sendOnly(t, d, provider, size/3, "of a new pin", func() { d.Peers[0].Run("cluster-ctl", "pin", "add", "--replication", "3", root) })
	// From its restart on, the provider dials nobody. In so small a DHT it would reach the peers, which then need no lookup.
	provider.Shell(`ipfs config Routing.Type none; ipfs config --json Provide.Enabled false; ipfs config --json Bootstrap '[]'`)
	provider.Kill()
	sendOnly(t, d, provider, size/3, "after the provider's restart", provider.Start)
	for _, p := range d.Peers {
		p.Stop()
	}
	d.Heal()
	for _, p := range d.Peers {
		p.Start()
	}
	nodes := awaitPinned(t, d, root)
	provider.Kill()
	awaitAnnounced(t, d, root, nodes)

	for _, reader := range []struct{ name, config, address string }{
		{"stock", "{}", "/"},
		{"webtransport", onlyTransport(`{"Provide": {"Enabled": false}}`, "WebTransport"), "/webtransport/"},
		{"webrtc", onlyTransport(`{"Provide": {"Enabled": false}}`, "WebRTCDirect"), "/webrtc-direct/"},
	} {
		k, began := d.StartKubo(reader.name, reader.config), time.Now()
		k.Shell(`ipfs pin add ` + root + `; ipfs get --offline --progress=false -o tree ` + root + `; diff -r tree ../provider/tree`)
		t.Logf("the reader %s took %.1f s", k.Name, time.Since(began).Seconds())
		for connection := range strings.Lines(k.Run("ipfs", "swarm", "peers")) {
			if !strings.Contains(connection, reader.address) || strings.Contains(connection, "/p2p-circuit") {
				t.Errorf("%s has the connection %s", k.Name, connection)
			}
		}
		k.Kill() // the next one must not read from it
	}
}

// A new cluster pins content that only the delegated router knows, and that is served only over HTTP.
func TestPinFromAnHTTPProvider(t *testing.T) {
	t.Parallel()
	d := deployOnInternet(t, fixture.Options{Lookups: slowLookups, Sites: make([]fixture.Site, 2)})
	provider := d.Internet.StartHTTPProvider("storage")
	root := provider.Shell(`mkdir -p site/a; echo hello >site/a/small; seq 300000 >site/large; ipfs add -r -Q --cid-version 1 site`)
	d.Internet.Router.Provide(provider.Addr, root)
	// The peer that joined has the defaults too.
	joined := d.Peers[1]
	joined.Run("cluster-ctl", "pin", "add", "--wait", "--replication", "1", "--allocations", joined.ID.String(), root)
	if d.Internet.Router.Requests(joined.Machine) == 0 || provider.Requests() == 0 {
		t.Errorf("the router has counted %d requests, and the provider %d", d.Internet.Router.Requests(joined.Machine), provider.Requests())
	}
	provider.Kill()
	joined.Shell(localIPFS + ` get -o site ` + root + `; diff -r site ../storage/site`)
}

// While the first attempt is still running, the status says what its lookup found.
func TestStatusSaysWhatALookupFound(t *testing.T) {
	t.Parallel()
	d := deployOnInternet(t, fixture.Options{Lookups: slowLookups, Sites: make([]fixture.Site, 1)})
	p := d.Peers[0]
	source, _ := silentKubo(d, "source")
	gone, unreachable := silentKubo(d, "gone")
	gone.Kill()
	d.Internet.Router.Provide(gone.Addr, unreachable)
	unknown := source.Shell(`echo unknown | ipfs add -Q --only-hash`)
	partial := source.Shell(`seq 300000 >file; ipfs add -Q --pin=false file`)
	leaf := source.Shell(`ipfs refs ` + partial + ` | tail -n 1`)
	source.Run("ipfs", "block", "rm", leaf)
	d.Internet.Router.Provide(source.Addr, partial)
	findings := map[string]string{
		unknown:     "no provider found",
		unreachable: "found 1 provider, none reachable",
		partial:     "found 1 provider and connected to 1, which lacks or withholds block " + leaf,
	}
	for root := range findings {
		p.Run("cluster-ctl", "pin", "add", "--no-status", root)
	}
	began := time.Now()
	for _, root := range []string{unknown, unreachable, partial} {
		finding := findings[root]
		eventually(t, time.Minute, "the status says "+finding, func(ctx context.Context) error {
			pause(ctx, 250*time.Millisecond)
			status, err := p.Try(ctx, "cluster-ctl", "status", root)
			if err == nil && !(strings.Contains(status, "PINNING: "+finding+" |") && strings.Contains(status, "Attempts: 0")) {
				err = fmt.Errorf("it is %s", status)
			}
			return err
		})
		t.Logf("%q after %.1f s", finding, time.Since(began).Seconds())
	}
	source.Shell(`ipfs add -Q file`)
	awaitPinned(t, d, partial)
}

// AutoNAT tells which peers can be dialled. A peer behind 1:1 NAT learns its address, and outsiders read from it.
func TestReachabilityBehindNAT(t *testing.T) {
	t.Parallel()
	d := deployOnInternet(t, fixture.Options{Sites: []fixture.Site{{}, {OneToOneNAT: true}, {NAT: "home"}},
		Env: []string{"CLUSTER_CLUSTER_CONNECT_ALL=true"}})
	d.InstallKubo()
	for i, want := range []string{`"reachability":"Public"`, `"reachability":"Public"`, `"reachability":"Private"`} {
		p := d.Peers[i]
		eventually(t, startTime, "AutoNAT's verdict on "+p.Name, func(ctx context.Context) error {
			pause(ctx, 500*time.Millisecond)
			verdict, err := p.Try(ctx, "sh", "-c", localIPFS+" swarm addrs autonat --enc json")
			if err == nil && !strings.Contains(verdict, want) {
				err = fmt.Errorf("it is %s", verdict)
			}
			return err
		})
	}
	cloud := d.Peers[1]
	root := cloud.Shell(`seq 100000 >file; cluster-ctl add -Q --wait --replication 1 --allocations ` + cloud.ID.String() + ` file`)
	awaitAnnounced(t, d, root, []string{cloud.Shell(localIPFS + ` id -f '<id>'`)})
	d.StartKubo("reader", "{}").Shell(`ipfs cat ` + root + ` | cmp - ../` + cloud.Name + `/file`)

	// This node knows no address but the delegate, and has no connection yet.
	client := d.StartKubo("client", `{"Bootstrap": [], "Routing": {"Type": "none"}, "Provide": {"Enabled": false}}`)
	eventually(t, startTime, "an outsider dials the first delegate", func(ctx context.Context) error {
		pause(ctx, 250*time.Millisecond)
		delegate := cloud.Shell(`curl -fsS -u "$CLUSTER_CREDENTIALS" 'http://127.0.0.1:9097/pins?cid=` + root + `' | jq -er '.results[0].delegates[0]'`)
		_, err := client.Try(ctx, "ipfs", "swarm", "connect", delegate)
		return err
	})
}
