package node

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
)

// newWithSettings returns a node that is not running, and the function that changes its network settings.
func newWithSettings(t *testing.T, c Config) (*Node, func(bootstrap, routers []string)) {
	var local nodeseam.Local
	c.Cluster.Local = &local
	n, err := New(c, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	return n, local.SetNetwork
}

// countingRouter is a delegated router that knows nothing.
func countingRouter(t *testing.T) (url string, requests *atomic.Int64) {
	requests = new(atomic.Int64)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.NotFound(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL, requests
}

func TestBootstrapListChangesWithoutARestart(t *testing.T) {
	t.Parallel()
	own, first, second := start(t, publicConfig(t)), start(t, publicConfig(t)), start(t, publicConfig(t))
	n, set := newWithSettings(t, bootstrapsAt(t, addressOf(own)))
	set([]string{addressOf(first)}, nil)
	t.Cleanup(runNode(t, n))
	waitConnected(t, testContext(t), n, first.ID())
	set([]string{addressOf(second)}, nil)
	waitConnected(t, testContext(t), n, second.ID())
	if _, body := rpc(t, n, "bootstrap/list"); !strings.Contains(body, addressOf(second)) || strings.Contains(body, addressOf(first)) {
		t.Errorf("the list is %s", body)
	}
	if n.Reaches(own.ID()) {
		t.Error("it has dialled the list that was replaced before the start")
	}
}

func TestRoutersChangeWithoutARestart(t *testing.T) {
	t.Parallel()
	holder, block := start(t, publicConfig(t)), rawBlock(t, []byte("found through a new router"))
	if err := holder.PutBlocks(testContext(t), []blocks.Block{block}); err != nil {
		t.Fatal(err)
	}
	former, requests := countingRouter(t)
	c := publicConfig(t)
	c.DelegatedRouters = []string{former}
	n, set := newWithSettings(t, c)
	t.Cleanup(runNode(t, n))
	if rpc(t, n, "routing/findprovs?arg="+block.Cid().String()); requests.Swap(0) == 0 {
		t.Error("the first router was not asked")
	}
	router := serveRouter(t, holder.ID(), info(holder).Addrs[0].String(), "transport-bitswap")
	set(nil, []string{router + "/"})
	if fetchBlock(t, n, block); requests.Load() > 0 {
		t.Error("the former router is still asked")
	}
	if _, body := rpc(t, n, "config/show"); !strings.Contains(body, `"`+router+`"`) || strings.Contains(body, `"`+former+`"`) {
		t.Errorf("the config is %s", body)
	}
}

func TestPrivateNodeIgnoresNetworkSettings(t *testing.T) {
	t.Parallel()
	admitted, other := start(t, publicConfig(t)), start(t, publicConfig(t))
	router, requests := countingRouter(t)
	c := testConfig(t)
	c.Admit = append(c.Admit, admitted.ID())
	n, set := newWithSettings(t, c)
	set([]string{addressOf(admitted), addressOf(other)}, []string{router})
	t.Cleanup(runNode(t, n)) // ends after the first round of bootstrapping
	rpc(t, n, "routing/findprovs?arg="+rawBlock(t, []byte("a secret")).Cid().String())
	if n.Reaches(admitted.ID()) || n.peers.admits(other.ID()) || requests.Load() > 0 {
		t.Errorf("dialled: %v, admitted: %v, requests: %d", n.Reaches(admitted.ID()), n.peers.admits(other.ID()), requests.Load())
	}
}
