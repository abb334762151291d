// Package clusterclient runs the Go client of IPFS Cluster against our peers.
//
// It is a separate module because that client needs other versions of our dependencies. `make
// compat` runs it.
package clusterclient

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/api/rest/client"
	"github.com/ipfs/boxo/files"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

const root = "../../.."

// cluster is three running peers, seen through their client.
type cluster struct {
	client.Client
	peers []devPeer
	file  api.Cid // added and pinned
	path  string  // what was added, on the disk
}

type devPeer struct{ Name, ID, REST, Proxy string }

// methods use each method of the client once, in this order.
var methods = []struct {
	name string
	use  func(*testing.T, context.Context, *cluster)
}{
	{"Health", func(t *testing.T, ctx context.Context, c *cluster) { must(t, c.Health(ctx)) }},
	{"Version", func(t *testing.T, ctx context.Context, c *cluster) {
		version, err := c.Version(ctx)
		must(t, err)
		want(t, "a version", version.Version != "", true)
	}},
	{"ID", func(t *testing.T, ctx context.Context, c *cluster) {
		id, err := c.ID(ctx)
		must(t, err)
		want(t, "id", id.ID.String(), c.peers[0].ID)
		want(t, "name", id.Peername, c.peers[0].Name)
		want(t, "peers of the cluster", len(id.ClusterPeers), 3)
		want(t, "error", id.Error, "")
		want(t, "its node has addresses", len(id.IPFS.Addresses) > 0, true)
	}},
	{"Peers", func(t *testing.T, ctx context.Context, c *cluster) {
		ids := stream(t, func(out chan<- api.ID) error { return c.Peers(ctx, out) })
		want(t, "peers", len(ids), 3)
	}},
	{"Add", func(t *testing.T, ctx context.Context, c *cluster) {
		params := api.DefaultAddParams()
		params.Name, params.ReplicationFactorMin, params.ReplicationFactorMax = "a file", 2, 2
		params.Metadata["of"] = "a test"
		added := stream(t, func(out chan<- api.AddedOutput) error { return c.Add(ctx, []string{c.path}, params, out) })
		if len(added) != 1 {
			t.Fatalf("got %v, want one file", added)
		}
		c.file = added[0].Cid
		want(t, "name", added[0].Name, filepath.Base(c.path))
		want(t, "allocations", len(added[0].Allocations), 2)
	}},
	{"AddMultiFile", func(t *testing.T, ctx context.Context, c *cluster) {
		dir := files.NewMapDirectory(map[string]files.Node{"folder": files.NewMapDirectory(map[string]files.Node{
			"a": files.NewBytesFile([]byte("a")), "empty": files.NewBytesFile(nil)})})
		params := api.DefaultAddParams()
		params.Recursive = true
		added := stream(t, func(out chan<- api.AddedOutput) error {
			return c.AddMultiFile(ctx, files.NewMultiFileReader(dir, true, false), params, out)
		})
		want(t, "outputs", len(added), 3)
	}},
	{"Pin", func(t *testing.T, ctx context.Context, c *cluster) {
		expires := time.Now().Add(time.Hour).Truncate(time.Second)
		pin, err := c.Pin(ctx, c.file, api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2, Name: "renamed",
			ExpireAt: expires, Metadata: map[string]string{"key": "value & more"}})
		must(t, err)
		want(t, "cid", pin.Cid, c.file)
		want(t, "name", pin.Name, "renamed")
		want(t, "expires", pin.ExpireAt.Equal(expires), true)
		want(t, "metadata", pin.Metadata["key"], "value & more")
	}},
	{"Allocation", func(t *testing.T, ctx context.Context, c *cluster) {
		pin, err := c.Allocation(ctx, c.file)
		must(t, err)
		want(t, "name", pin.Name, "renamed")
		want(t, "type", pin.Type, api.DataType)
		want(t, "depth", pin.MaxDepth, api.PinDepth(-1))
	}},
	{"Allocations", func(t *testing.T, ctx context.Context, c *cluster) {
		pins := stream(t, func(out chan<- api.Pin) error { return c.Allocations(ctx, api.DataType|api.MetaType, out) })
		want(t, "pins", len(pins), 2)
	}},
	{"Status", func(t *testing.T, ctx context.Context, c *cluster) {
		// Wait for both replicas, as a script would.
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		_, err := client.WaitFor(ctx, c.Client, client.StatusFilterParams{Cid: c.file, Target: api.TrackerStatusPinned, CheckFreq: 50 * time.Millisecond, Limit: 2})
		must(t, err)
		status, err := c.Status(ctx, c.file, false)
		must(t, err)
		want(t, "peers", len(status.PeerMap), 3)
		want(t, "name", status.Name, "renamed")
	}},
	{"StatusCids", func(t *testing.T, ctx context.Context, c *cluster) {
		infos := stream(t, func(out chan<- api.GlobalPinInfo) error {
			return c.StatusCids(ctx, []api.Cid{c.file}, false, out)
		})
		if want(t, "infos", len(infos), 1); infos[0].Cid != c.file {
			t.Errorf("status of %s", infos[0].Cid)
		}
	}},
	{"StatusAll", func(t *testing.T, ctx context.Context, c *cluster) {
		pinned := stream(t, func(out chan<- api.GlobalPinInfo) error { return c.StatusAll(ctx, api.TrackerStatusPinned, false, out) })
		want(t, "contains the file", slices.ContainsFunc(pinned, func(i api.GlobalPinInfo) bool { return i.Cid == c.file }), true)
		failed := stream(t, func(out chan<- api.GlobalPinInfo) error { return c.StatusAll(ctx, api.TrackerStatusError, false, out) })
		want(t, "failed pins", len(failed), 0)
	}},
	{"Recover", func(t *testing.T, ctx context.Context, c *cluster) {
		status, err := c.Recover(ctx, c.file, false)
		must(t, err)
		want(t, "cid", status.Cid, c.file)
	}},
	{"RecoverAll", func(t *testing.T, ctx context.Context, c *cluster) {
		stream(t, func(out chan<- api.GlobalPinInfo) error { return c.RecoverAll(ctx, false, out) })
		stream(t, func(out chan<- api.GlobalPinInfo) error { return c.RecoverAll(ctx, true, out) })
	}},
	{"Alerts", func(t *testing.T, ctx context.Context, c *cluster) {
		alerts, err := c.Alerts(ctx)
		must(t, err)
		want(t, "alerts", len(alerts), 0)
	}},
	{"MetricNames", func(t *testing.T, ctx context.Context, c *cluster) {
		names, err := c.MetricNames(ctx)
		must(t, err)
		for _, name := range []string{"freespace", "ping"} {
			want(t, name, slices.Contains(names, name), true)
		}
	}},
	{"Metrics", func(t *testing.T, ctx context.Context, c *cluster) {
		metrics, err := c.Metrics(ctx, "freespace")
		must(t, err)
		want(t, "peers", len(metrics), 3)
		for _, m := range metrics {
			want(t, "valid and with a value", m.Valid && m.Value != "" && m.Value != "0", true)
		}
	}},
	{"GetConnectGraph", func(t *testing.T, ctx context.Context, c *cluster) {
		graph, err := c.GetConnectGraph(ctx)
		must(t, err)
		want(t, "asked peer", graph.ClusterID.String(), c.peers[0].ID)
		want(t, "peers", len(graph.ClusterLinks), 3)
		want(t, "nodes of peers", len(graph.ClustertoIPFS), 3)
	}},
	{"BandwidthByProtocol", func(t *testing.T, ctx context.Context, c *cluster) {
		bandwidth, err := c.BandwidthByProtocol(ctx)
		must(t, err)
		want(t, "protocols are told", len(bandwidth) > 0, true)
	}},
	{"RepoGC", func(t *testing.T, ctx context.Context, c *cluster) {
		collected, err := c.RepoGC(ctx, false)
		must(t, err)
		want(t, "peers", len(collected.PeerMap), 3)
		for id, gc := range collected.PeerMap {
			want(t, "error of "+id, gc.Error, "")
		}
	}},
	{"IPFS", func(t *testing.T, ctx context.Context, c *cluster) {
		content, err := c.IPFS(ctx).Cat(c.file.String())
		must(t, err)
		got, err := io.ReadAll(content)
		must(t, err)
		data, err := os.ReadFile(c.path)
		must(t, err)
		want(t, "the file's bytes", bytes.Equal(got, data), true)
	}},
	{"PinPath", func(t *testing.T, ctx context.Context, c *cluster) {
		pin, err := c.PinPath(ctx, "/ipfs/"+c.file.String(), api.PinOptions{Name: "by path"})
		must(t, err)
		want(t, "cid", pin.Cid, c.file)
	}},
	{"UnpinPath", func(t *testing.T, ctx context.Context, c *cluster) {
		pin, err := c.UnpinPath(ctx, "/ipfs/"+c.file.String())
		must(t, err)
		want(t, "cid", pin.Cid, c.file)
	}},
	{"Unpin", func(t *testing.T, ctx context.Context, c *cluster) {
		_, err := c.Pin(ctx, c.file, api.PinOptions{})
		must(t, err)
		pin, err := c.Unpin(ctx, c.file)
		must(t, err)
		want(t, "cid", pin.Cid, c.file)
		_, err = c.Unpin(ctx, c.file)
		want(t, "status of a second unpin", codeOf(err), 404)
		_, err = c.Allocation(ctx, c.file)
		want(t, "status of what is not pinned", codeOf(err), 404)
	}},
	{"PeerAdd", func(t *testing.T, ctx context.Context, c *cluster) {
		// Peers join with tokens, and the error says so.
		id, err := peer.Decode(c.peers[1].ID)
		must(t, err)
		_, err = c.PeerAdd(ctx, id)
		if err == nil || !strings.Contains(err.Error(), "cluster-service token create") {
			t.Errorf("got %v, want what to do instead", err)
		}
	}},
	{"PeerRm", func(t *testing.T, ctx context.Context, c *cluster) {
		id, err := peer.Decode(c.peers[2].ID)
		must(t, err)
		must(t, c.PeerRm(ctx, id))
		want(t, "peers left", len(stream(t, func(out chan<- api.ID) error { return c.Peers(ctx, out) })), 2)
	}},
}

// TestEveryMethod calls every method of the client, and fails if the table omits one.
func TestEveryMethod(t *testing.T) {
	of := reflect.TypeFor[client.Client]()
	for k := range of.NumMethod() {
		if name := of.Method(k).Name; !slices.ContainsFunc(methods, func(m struct {
			name string
			use  func(*testing.T, context.Context, *cluster)
		}) bool {
			return m.name == name
		}) {
			t.Errorf("%s is not used", name)
		}
	}
	c := start(t)
	for _, m := range methods {
		if !t.Run(m.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			m.use(t, ctx, c)
		}) && m.name == "Add" {
			t.Fatal("the others need what was added")
		}
	}
}

// build builds cluster-service into dir, unless E2E_BIN has it.
func build(t *testing.T, dir string) (program string) {
	if bin := os.Getenv("E2E_BIN"); bin != "" {
		return filepath.Join(bin, "cluster-service")
	}
	program = filepath.Join(dir, "cluster-service")
	build := exec.Command("go", "build", "-o", program, "./cluster-service")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}

// start builds and runs three peers.
func start(t *testing.T) *cluster {
	dir := t.TempDir()
	program := build(t, dir)
	var said bytes.Buffer
	cmd := exec.Command(program, "dev", "--json")
	cmd.Env, cmd.Stderr = []string{"HOME=" + dir, "TMPDIR=" + dir, "PATH=" + os.Getenv("PATH")}, &said
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		if err := cmd.Wait(); err != nil {
			t.Errorf("the peers ended with %v\n%s", err, said.String())
		}
	})
	line, err := bufio.NewReader(stdout).ReadBytes('\n')
	var ready struct{ Peers []devPeer }
	if err != nil || json.Unmarshal(line, &ready) != nil || len(ready.Peers) != 3 {
		t.Fatalf("the peers said %q (%v)\n%s", line, err, said.String())
	}
	c := &cluster{peers: ready.Peers, path: filepath.Join(dir, "file")}
	must(t, os.WriteFile(c.path, bytes.Repeat([]byte("some bytes "), 100_000), 0o600))
	c.Client, err = client.NewDefaultClient(&client.Config{APIAddr: address(t, ready.Peers[0].REST), ProxyAddr: address(t, ready.Peers[0].Proxy)})
	must(t, err)
	return c
}

// address converts an address printed by dev to a multiaddr.
func address(t *testing.T, text string) multiaddr.Multiaddr {
	t.Helper()
	if host, port, found := strings.Cut(strings.TrimPrefix(text, "http://"), ":"); found {
		text = "/ip4/" + host + "/tcp/" + port
	}
	addr, err := multiaddr.NewMultiaddr(text)
	must(t, err)
	return addr
}

// stream collects what a method sends until it closes its channel.
func stream[T any](t *testing.T, call func(chan<- T) error) []T {
	t.Helper()
	out, failed := make(chan T), make(chan error, 1)
	go func() { failed <- call(out) }()
	var all []T
	for one := range out {
		all = append(all, one)
	}
	must(t, <-failed)
	return all
}

func codeOf(err error) int {
	if e, ok := err.(*api.Error); ok {
		return e.Code
	}
	if e, ok := err.(api.Error); ok {
		return e.Code
	}
	return 0
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
