package node

import (
	"context"
	"errors"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// clusterRules are deny rules that a test changes while a node runs.
type clusterRules struct {
	mu       sync.Mutex
	revision uint64
	hashes   []multihash.Multihash
}

func (r *clusterRules) set(denied ...cid.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.revision, r.hashes = r.revision+1, nil
	for _, c := range denied {
		r.hashes = append(r.hashes, c.Hash())
	}
}

func (r *clusterRules) Revision() (uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.revision, nil
}

func (r *clusterRules) Hashes() ([]multihash.Multihash, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hashes, nil
}

func (r *clusterRules) HasRules() bool {
	hashes, _ := r.Hashes()
	return len(hashes) > 0
}

func (r *clusterRules) Denies(hash multihash.Multihash) (bool, error) {
	hashes, err := r.Hashes()
	return slices.ContainsFunc(hashes, func(h multihash.Multihash) bool { return slices.Equal(h, hash) }), err
}

func startWithRules(t *testing.T, c Config, denied ...cid.Cid) (*Node, *clusterRules) {
	rules := &clusterRules{}
	rules.set(denied...)
	c.Denied = c.Denied.With(rules)
	return start(t, c), rules
}

func pollUntil(t *testing.T, ctx context.Context, what string, done func() bool) {
	t.Helper()
	for !done() {
		if !backoff.Sleep(ctx, 20*time.Millisecond) {
			t.Fatal("timed out before " + what)
		}
	}
}

func TestDeniedCidsAreNotAnnounced(t *testing.T) {
	t.Parallel()
	for _, provide := range []Provide{ProvideRoots, ProvideAll} {
		t.Run(string(provide), func(t *testing.T) {
			t.Parallel()
			ctx, between, c := testContext(t), inDHT(t, deadAddr, ""), testConfig(t)
			c.Public, c.Routing, c.Provide = true, RoutingDHT, provide
			c.Bootstrap = []string{info(between).Addrs[0].String() + "/p2p/" + between.ID().String()}
			root, head := rawBlock(t, []byte("root")), rawBlock(t, []byte("head")).Cid()
			holder, rules := startWithRules(t, c, root.Cid(), head)
			if err := errors.Join(holder.PutBlocks(ctx, []blocks.Block{root}), holder.Pin(ctx, []api.Pin{dataPin(root.Cid())})); err != nil {
				t.Fatal(err)
			}
			pinDatabase(t, holder, "head")
			_, allowed := pinDatabase(t, holder, "allowed")
			pollUntil(t, ctx, "the allowed head was announced", func() bool { return findsProvider(t, between, allowed) })

			if holder.Announcing(ctx) == nil {
				t.Error("the provider has lost its statistics")
			}
			cycle, err := holder.ops.current().core.ProvidingKeyChanFunc(ctx)
			if err != nil {
				t.Fatal(err)
			}
			for listed := range cycle {
				if denied, _ := rules.Denies(listed.Hash()); denied {
					t.Errorf("the next cycle has %s", listed)
				}
			}
			for _, denied := range []cid.Cid{root.Cid(), head} {
				if findsProvider(t, between, denied) {
					t.Errorf("%s was announced", denied)
				}
			}
			rules.set()
			pollUntil(t, ctx, "both were announced without the rules", func() bool {
				return findsProvider(t, between, root.Cid()) && findsProvider(t, between, head)
			})
		})
	}
}

func TestRulesApplyToMFSAndAnnouncingCommands(t *testing.T) {
	t.Parallel()
	n, rules := startWithRules(t, testConfig(t))
	root := site(t, n, []byte("large"))
	server := httptest.NewServer(n.RPC())
	defer server.Close()
	run := func(command string) string {
		return second(post(t, server.URL+"/api/v0/"+strings.ReplaceAll(command, "ROOT", root), "", nil))
	}
	if problem := run("files/cp?arg=/ipfs/ROOT&arg=/copy"); problem != "" {
		t.Fatal(problem)
	}
	rules.set(cid.MustParse(root))
	for _, command := range []string{"files/ls?arg=/copy", "files/stat?arg=/ipfs/ROOT/index.html", "routing/provide?arg=ROOT", "provide/once?arg=ROOT"} {
		if problem := run(command); !strings.Contains(problem, "denylist") {
			t.Errorf("%s: error %q", command, problem)
		}
	}
	for _, command := range []string{"files/ls?long=true", "files/stat?arg=/copy", "files/rm?arg=/copy&recursive=true"} { // to find and remove it
		if problem := run(command); problem != "" {
			t.Errorf("%s: %s", command, problem)
		}
	}
}

// readMounted reads a file, or the names in a directory.
func readMounted(path string, flag int) error {
	file, err := os.OpenFile(path, flag, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.IsDir() {
		_, err = file.Readdirnames(0)
		return err
	}
	_, err = io.Copy(io.Discard, file)
	return err
}

// A rule applies also to what the kernel has cached.
func TestMountsDeny(t *testing.T) {
	t.Parallel()
	ctx, large := testContext(t), random(t, 300_000)
	n, rules := startWithRules(t, testConfig(t))
	dir, file := cid.MustParse(site(t, n, []byte("large"))), add(t, n, large, "raw-leaves=true&chunker=size-65536")
	small, chunk := add(t, n, []byte("small"), "raw-leaves=true"), rawBlock(t, large[3*65536:4*65536]).Cid()
	server := httptest.NewServer(n.RPC())
	defer server.Close()
	for name, c := range map[string]cid.Cid{"dir": dir, "file": file, "small": small} {
		if problem := second(post(t, server.URL+"/api/v0/files/cp?arg=/ipfs/"+c.String()+"&arg=/"+name, "", nil)); problem != "" {
			t.Fatal(problem)
		}
	}
	at, err := n.Mount(ctx, t.TempDir())
	if err != nil {
		t.Skip("this machine cannot mount FUSE:", err)
	}
	defer func() { _ = n.Unmount(context.Background()) }()
	ipfs := func(c cid.Cid) string { return filepath.Join(at.IPFS, c.String()) }
	reads := []struct {
		path string
		flag int
	}{{path: ipfs(small)}, {path: ipfs(file)}, {path: ipfs(dir)}, {path: ipfs(dir) + "/index.html"},
		{path: at.MFS + "/small"}, {path: at.MFS + "/file"}, {path: at.MFS + "/dir"}, {at.MFS + "/small", os.O_RDWR}, {at.MFS + "/file", os.O_RDWR}}
	allRead := func() {
		t.Helper()
		for _, read := range reads {
			if err := readMounted(read.path, read.flag); err != nil {
				t.Errorf("%+v: %v", read, err)
			}
		}
	}
	allRead()
	rules.set(small, chunk, dir)
	soon, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for _, read := range reads {
		pollUntil(t, soon, read.path+" was denied", func() bool { return readMounted(read.path, read.flag) != nil })
	}
	rules.set(rawBlock(t, []byte("other")).Cid())
	allRead()
	rules.set(small, chunk)
	if err := errors.Join(os.Remove(at.MFS+"/small"), os.WriteFile(at.MFS+"/file", nil, 0o600)); err != nil {
		t.Errorf("remove and overwrite denied files: %v", err)
	}
}
