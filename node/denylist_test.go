package node

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func denying(t *testing.T, rules ...string) *denylist.Lists {
	t.Helper()
	list := filepath.Join(t.TempDir(), "list")
	if err := os.WriteFile(list, []byte(strings.Join(rules, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	lists, err := denylist.Open([]string{list}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return lists
}

// post runs a command over HTTP and returns its body and the error in its status or trailer.
func post(t *testing.T, url, kind string, body io.Reader) (answer []byte, problem string) {
	t.Helper()
	response, err := http.Post(url, kind, body)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if answer, err = io.ReadAll(response.Body); err != nil {
		t.Fatalf("%s: %v", url, err)
	}
	if response.StatusCode != http.StatusOK {
		return nil, string(answer)
	}
	return answer, response.Trailer.Get("X-Stream-Error")
}

// RPC commands refuse denied content, whether it is local or on another node. It can still be
// fetched, pinned and kept through GC.
func TestRPCDenies(t *testing.T) {
	ctx := testContext(t)
	holder, large := start(t, testConfig(t)), random(t, 300_000)
	root := site(t, holder, large)
	index, file := indexOf(t, holder, root), add(t, holder, large, "raw-leaves=true&chunker=size-65536")
	hidden := large[3*65536 : 4*65536]
	secret := add(t, holder, []byte("secret"), "raw-leaves=true").String()
	c := testConfig(t)
	c.Denied = denying(t, "/ipfs/"+secret, "/ipfs/"+rawBlock(t, hidden).Cid().String(), "/ipfs/"+root+"/index.html", "/ipns/bad.test")
	n := start(t, c)
	joinCluster(n, holder)
	waitConnected(t, ctx, n, holder.ID())
	server := httptest.NewServer(n.RPC())
	defer server.Close()
	base := server.URL + "/api/v0/"
	refused := func(commands ...string) {
		t.Helper()
		for _, command := range commands {
			if answer, problem := post(t, base+command, "", nil); !strings.Contains(problem, "denylist") || bytes.Contains(answer, hidden[:64]) {
				t.Errorf("%s: %d bytes, error %q", command, len(answer), problem)
			}
		}
	}
	reads := []string{"cat?arg=" + secret, "block/get?arg=" + secret, "dag/get?arg=" + secret, "files/cp?arg=/ipfs/" + secret + "&arg=/copy",
		"cat?arg=" + root + "/index.html", "cat?arg=/ipfs/" + root + "/sub/../index.html", "cat?arg=/ipns/bad.test/page", "name/resolve?arg=bad.test",
		"cat?arg=" + file.String(), "get?arg=" + root, "dag/export?arg=" + root}
	refused(reads...)
	body, kind := upload(t, []byte(root+"/index.html\n"))
	if _, problem := post(t, base+"cat", kind, body); !strings.Contains(problem, "denylist") {
		t.Errorf("a path in the request body: error %q", problem)
	}
	if answer, problem := post(t, base+"cat?arg="+index, "", nil); string(answer) != "<h1>hello</h1>" || problem != "" {
		t.Errorf("a file that is denied by path only: %q, error %q", answer, problem)
	}

	pin := dataPin(file)
	if err := n.Fetch(ctx, pin, []peer.AddrInfo{info(holder)}, nil, nil); err != nil {
		t.Fatal(err)
	}
	if err := n.Pin(ctx, []api.Pin{pin}); err != nil {
		t.Fatal(err)
	}
	if err := n.GC(ctx, func(api.RepoGCKey) {}); err != nil {
		t.Fatal(err)
	}
	if got, err := n.LocalBlock(ctx, rawBlock(t, hidden).Cid()); err != nil || !bytes.Equal(got, hidden) {
		t.Errorf("a denied block of a pin after GC: %v", err)
	}
	body, kind = upload(t, []byte("secret"))
	for _, problem := range []string{second(post(t, base+"files/write?arg=/own&create=true&raw-leaves=true&cid-version=1", kind, body)), second(post(t, base+"files/cp?arg=/ipfs/"+file.String()+"&arg=/large", "", nil))} {
		if problem != "" {
			t.Fatal(problem)
		}
	}
	refused(append(reads, "cat?offline=true&arg="+file.String(), "files/read?arg=/large", "files/read?arg=/own")...)
}

func second(_ []byte, problem string) string { return problem }

// Bitswap serves denied blocks to the nodes of the cluster only.
func TestBitswapDenies(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ctx := testContext(t)
	secret, open := rawBlock(t, []byte("secret")), rawBlock(t, []byte("open"))
	c := publicConfig(t)
	c.Denied = denying(t, "/ipfs/"+secret.Cid().String())
	n := start(t, c)
	if err := n.PutBlocks(ctx, []blocks.Block{secret, open}); err != nil {
		t.Fatal(err)
	}
	c = testConfig(t)
	c.StallLimit, c.StallTimeout = 1, time.Second
	outside := start(t, c)
	outside.Peer([]peer.AddrInfo{info(n)})
	if err := outside.ops.current().core.PeerHost.Connect(ctx, info(n)); err != nil {
		t.Fatal(err)
	}
	if _, err := outside.ops.current().core.Blocks.GetBlock(ctx, open.Cid()); err != nil {
		t.Fatal(err)
	}
	if err := outside.Fetch(ctx, dataPin(secret.Cid()), nil, nil, nil); err == nil {
		t.Error("a node outside the cluster got a denied block")
	}
	member := start(t, testConfig(t))
	joinCluster(n, member)
	waitConnected(t, ctx, member, n.ID())
	fetchBlock(t, member, secret)
}
