// Package kuboclient runs Kubo's Go client against our peers.
//
// testdata/calls.txt holds each call's requests and result, recorded against a Kubo node. `make
// compat` runs the same calls against a cluster's IPFS API proxy. It is a separate module so that
// the client's version can differ from that of the embedded node.
package kuboclient

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/client/rpc"
	iface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/coreiface/options"
)

// root of the repository.
const root = "../../.."

// golden holds Kubo's results. Set KUBO_RPC=http://127.0.0.1:5001 to record it again, against a new
// node without pins.
const golden = "testdata/calls.txt"

// user is the client and the results of earlier calls.
type user struct {
	*rpc.HttpApi
	file, folder, block path.ImmutablePath
}

// calls run in this order, and their results are compared.
var calls = []struct {
	name string
	use  func(context.Context, *user) (any, error)
}{
	{"Unixfs.Add", func(ctx context.Context, u *user) (_ any, err error) {
		u.file, err = u.Unixfs().Add(ctx, files.NewBytesFile([]byte("a file")), options.Unixfs.Pin(true, "mine"), options.Unixfs.CidVersion(1))
		return u.file, err
	}},
	{"Unixfs.Add of a folder", func(ctx context.Context, u *user) (_ any, err error) {
		u.folder, err = u.Unixfs().Add(ctx, files.NewMapDirectory(map[string]files.Node{"a": files.NewBytesFile([]byte("in a folder"))}), options.Unixfs.Pin(true, ""))
		return u.folder, err
	}},
	{"Unixfs.Add without a pin", func(ctx context.Context, u *user) (any, error) {
		return u.Unixfs().Add(ctx, files.NewBytesFile([]byte("loose")), options.Unixfs.Pin(false, ""), options.Unixfs.RawLeaves(true), options.Unixfs.Chunker("size-2"))
	}},
	{"Unixfs.Add that only hashes", func(ctx context.Context, u *user) (any, error) {
		return u.Unixfs().Add(ctx, files.NewBytesFile([]byte("hashed")), options.Unixfs.HashOnly(true))
	}},
	{"Unixfs.Get", func(ctx context.Context, u *user) (any, error) { return content(u.Unixfs().Get(ctx, u.file)) }},
	{"Unixfs.Ls", func(ctx context.Context, u *user) (any, error) {
		return stream(func(out chan<- iface.DirEntry) error { return u.Unixfs().Ls(ctx, u.folder, out) },
			func(e iface.DirEntry) string { return fmt.Sprint(e.Name, " ", e.Cid, " ", e.Size, " ", e.Type) })
	}},
	{"Block.Put", func(ctx context.Context, u *user) (any, error) {
		stat, err := u.Block().Put(ctx, strings.NewReader("a block"), options.Block.Pin(true))
		if err != nil {
			return nil, err
		}
		u.block = stat.Path()
		return fmt.Sprint(stat.Path(), " ", stat.Size()), nil
	}},
	{"Block.Get", func(ctx context.Context, u *user) (any, error) {
		r, err := u.Block().Get(ctx, u.block)
		if err != nil {
			return nil, err
		}
		data, err := io.ReadAll(r)
		return string(data), err
	}},
	{"Block.Stat", func(ctx context.Context, u *user) (any, error) {
		stat, err := u.Block().Stat(ctx, u.block)
		if err != nil {
			return nil, err
		}
		return stat.Size(), nil
	}},
	{"Dag.Get", func(ctx context.Context, u *user) (any, error) {
		node, err := u.Dag().Get(ctx, u.folder.RootCid())
		if err != nil {
			return nil, err
		}
		return fmt.Sprint(len(node.Links()), " links"), nil
	}},
	{"ResolvePath", func(ctx context.Context, u *user) (any, error) {
		p, err := path.Join(u.folder, "a")
		if err != nil {
			return nil, err
		}
		found, rest, err := u.ResolvePath(ctx, p)
		return fmt.Sprint(found, rest), err
	}},
	{"Pin.Add", func(ctx context.Context, u *user) (any, error) {
		return nil, u.Pin().Add(ctx, u.file, options.Pin.Name("renamed"))
	}},
	{"Pin.Add directly of what is pinned", func(ctx context.Context, u *user) (any, error) {
		return nil, u.Pin().Add(ctx, u.file, options.Pin.Recursive(false))
	}},
	{"Pin.IsPinned", func(ctx context.Context, u *user) (any, error) { return isPinned(ctx, u, u.file) }},
	{"Pin.IsPinned of what is in a folder", func(ctx context.Context, u *user) (any, error) {
		p, err := path.Join(u.folder, "a")
		if err != nil {
			return nil, err
		}
		found, _, err := u.ResolvePath(ctx, p)
		if err != nil {
			return nil, err
		}
		return isPinned(ctx, u, found)
	}},
	{"Pin.Ls", func(ctx context.Context, u *user) (any, error) {
		return stream(func(out chan<- iface.Pin) error {
			return u.Pin().Ls(ctx, out, options.Pin.Ls.Recursive(), options.Pin.Ls.Detailed(true))
		}, shown)
	}},
	{"Pin.Ls of indirect pins", func(ctx context.Context, u *user) (any, error) {
		return stream(func(out chan<- iface.Pin) error { return u.Pin().Ls(ctx, out, options.Pin.Ls.Indirect()) }, shown)
	}},
	{"Pin.Update", func(ctx context.Context, u *user) (any, error) { return nil, u.Pin().Update(ctx, u.folder, u.block) }},
	{"Pin.Rm", func(ctx context.Context, u *user) (any, error) { return nil, u.Pin().Rm(ctx, u.file) }},
	{"Pin.Rm again", func(ctx context.Context, u *user) (any, error) { return nil, u.Pin().Rm(ctx, u.file) }},
	{"Pin.IsPinned of what is not", func(ctx context.Context, u *user) (any, error) { return isPinned(ctx, u, u.file) }},
	{"Object.AddLink", func(ctx context.Context, u *user) (any, error) {
		return u.Object().AddLink(ctx, u.folder, "b", u.file)
	}},
	{"Key.Generate", func(ctx context.Context, u *user) (any, error) {
		key, err := u.Key().Generate(ctx, "mine")
		if err != nil {
			return nil, err
		}
		return key.Name(), nil
	}},
	{"Key.List", func(ctx context.Context, u *user) (any, error) {
		keys, err := u.Key().List(ctx)
		var names []string
		for _, key := range keys {
			names = append(names, key.Name())
		}
		return names, err
	}},
	{"Key.Remove", func(ctx context.Context, u *user) (any, error) {
		_, err := u.Key().Remove(ctx, "mine")
		return nil, err
	}},
	{"Swarm.ListenAddrs", func(ctx context.Context, u *user) (any, error) {
		_, err := u.Swarm().ListenAddrs(ctx)
		return nil, err
	}},
	{"Block.Rm", func(ctx context.Context, u *user) (any, error) {
		loose, err := u.Block().Put(ctx, strings.NewReader("a loose block"))
		if err != nil {
			return nil, err
		}
		return nil, u.Block().Rm(ctx, loose.Path())
	}},
}

func isPinned(ctx context.Context, u *user, p path.Path) (any, error) {
	why, pinned, err := u.Pin().IsPinned(ctx, p)
	return fmt.Sprint(pinned, " ", why), err
}

func shown(p iface.Pin) string { return fmt.Sprint(p.Path(), " ", p.Type(), " ", p.Name()) }

func content(node files.Node, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(files.ToFile(node))
	return string(data), err
}

// stream collects what a method sends until it closes its channel. The order is unspecified.
func stream[T any](call func(chan<- T) error, show func(T) string) (any, error) {
	out, failed := make(chan T), make(chan error, 1)
	go func() { failed <- call(out) }()
	var all []string
	for one := range out {
		all = append(all, show(one))
	}
	slices.Sort(all)
	return strings.Join(all, "\n   "), <-failed
}

// recorder records the client's requests.
type recorder struct {
	base string
	seen *bytes.Buffer
}

func (r recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	fmt.Fprintf(r.seen, "%s %s\n", request.Method, strings.TrimPrefix(request.URL.String(), r.base))
	if kind, params, err := mime.ParseMediaType(request.Header.Get("Content-Type")); err == nil && strings.HasPrefix(kind, "multipart/") {
		body, err := io.ReadAll(request.Body)
		if err != nil {
			return nil, err
		}
		parts := multipart.NewReader(bytes.NewReader(body), params["boundary"])
		for part, err := parts.NextPart(); err == nil; part, err = parts.NextPart() {
			data, _ := io.ReadAll(part) // reads from memory
			fmt.Fprintf(r.seen, "   %s: %q\n", part.Header.Get("Content-Type"), data)
		}
		request.Body, request.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	}
	return http.DefaultTransport.RoundTrip(request)
}

// volatile matches key IDs and other values that differ between nodes.
var volatile = regexp.MustCompile(`12D3KooW[a-zA-Z0-9]+|k51[a-z0-9]+`)

// play makes all calls and returns what they sent and got.
func play(t *testing.T, base string) string {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var seen bytes.Buffer
	client, err := rpc.NewURLApiWithClient(base, &http.Client{Transport: recorder{base, &seen}})
	if err != nil {
		t.Fatal(err)
	}
	u := &user{HttpApi: client}
	for _, call := range calls {
		fmt.Fprintf(&seen, "\n# %s\n", call.name)
		got, err := call.use(ctx, u)
		if err != nil {
			fmt.Fprintf(&seen, "=> error: %v\n", err)
			if u.file == (path.ImmutablePath{}) {
				t.Fatalf("the others need what is added:%s", seen.String())
			}
		} else {
			fmt.Fprintf(&seen, "=> %v\n", got)
		}
	}
	return volatile.ReplaceAllString(seen.String(), "<id>")
}

func TestCalls(t *testing.T) {
	if base := os.Getenv("KUBO_RPC"); base != "" {
		if err := os.WriteFile(golden, []byte(play(t, base)), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	recorded, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	want, got := strings.Split(string(recorded), "\n# "), strings.Split(play(t, start(t)), "\n# ")
	if len(want) != len(got) {
		t.Fatalf("%d calls are recorded, and there are %d; record them anew", len(want)-1, len(got)-1)
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("a node of Kubo's:\n%s\nthe cluster:\n%s", want[i], got[i])
		}
	}
}

// start builds and runs peers, and returns the proxy address of one.
func start(t *testing.T) string {
	dir := t.TempDir()
	program := filepath.Join(dir, "cluster-service")
	build := exec.Command("go", "build", "-o", program, "./cluster-service")
	build.Dir = root
	if bin := os.Getenv("E2E_BIN"); bin != "" {
		program = filepath.Join(bin, "cluster-service")
	} else if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var said bytes.Buffer
	cmd := exec.Command(program, "dev", "--json")
	cmd.Env, cmd.Stderr = []string{"HOME=" + dir, "TMPDIR=" + dir, "PATH=" + os.Getenv("PATH")}, &said
	stdout, err := cmd.StdoutPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		if err := cmd.Wait(); err != nil {
			t.Errorf("the peers ended with %v\n%s", err, said.String())
		}
	})
	line, err := bufio.NewReader(stdout).ReadBytes('\n')
	var ready struct{ Peers []struct{ Proxy string } }
	if err != nil || json.Unmarshal(line, &ready) != nil || len(ready.Peers) == 0 {
		t.Fatalf("the peers said %q (%v)\n%s", line, err, said.String())
	}
	parts := strings.Split(ready.Peers[0].Proxy, "/") // of /ip4/127.0.0.1/tcp/9095
	if len(parts) != 5 {
		t.Fatalf("the proxy is at %q", ready.Peers[0].Proxy)
	}
	return "http://" + parts[2] + ":" + parts[4]
}
