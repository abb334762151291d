package node

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	bsmsg "github.com/ipfs/boxo/bitswap/message"
	bspb "github.com/ipfs/boxo/bitswap/message/pb"
	"github.com/ipfs/boxo/bitswap/network"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	"golang.org/x/time/rate"
)

// rootRouter is a delegated router that knows the providers of one CID. It answers for others after missTime.
type rootRouter struct {
	root      cid.Cid
	providers []peer.AddrInfo
	missTime  time.Duration
	misses    atomic.Int32
	ended     atomic.Int32 // misses that were answered or abandoned
}

func (r *rootRouter) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	if c, err := cid.Decode(path.Base(request.URL.Path)); err != nil || c.Hash().String() != r.root.Hash().String() {
		r.misses.Add(1)
		select {
		case <-time.After(r.missTime):
		case <-request.Context().Done():
		}
		r.ended.Add(1)
		http.NotFound(w, request)
		return
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	for _, provider := range r.providers {
		fmt.Fprintf(w, `{"Schema":"peer","ID":%q,"Addrs":[%q]}`+"\n", provider.ID, provider.Addrs[0])
	}
}

// routedBy returns the settings of a public node that has no other source of records.
func routedBy(t *testing.T, router *rootRouter) Config {
	server := httptest.NewServer(router)
	t.Cleanup(server.Close)
	c := publicConfig(t)
	c.DelegatedRouters = []string{server.URL}
	return c
}

// copyBlock gives a node one block of another.
func copyBlock(t *testing.T, from, to *Node, c cid.Cid) {
	t.Helper()
	data, err := from.LocalBlock(testContext(t), c)
	if err != nil {
		t.Fatal(err)
	}
	b, err := blocks.NewBlockWithCid(data, c)
	if err == nil {
		err = to.PutBlocks(testContext(t), []blocks.Block{b})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestInterruptedFetchLooksUpTheRoot(t *testing.T) {
	t.Parallel()
	provider := start(t, publicConfig(t))
	root := add(t, provider, random(t, 1<<20), "chunker=size-65536")
	resumed := func(t *testing.T) *Node {
		t.Parallel()
		n := start(t, routedBy(t, &rootRouter{root: root, providers: []peer.AddrInfo{info(provider)}}))
		copyBlock(t, provider, n, root)
		return n
	}
	t.Run("whole copy", func(t *testing.T) {
		if err := resumed(t).Fetch(testContext(t), dataPin(root), nil, nil, nil); err != nil {
			t.Error(err)
		}
	})
	t.Run("shards", func(t *testing.T) {
		n, ctx := resumed(t), testContext(t)
		file, err := provider.ops.current().core.DAG.Get(ctx, root)
		if err != nil {
			t.Fatal(err)
		}
		for _, err := range n.Stream(ctx, dataPin(root), nil)(ctx, []cid.Cid{file.Links()[0].Cid}) {
			if err != nil {
				t.Error(err)
			}
		}
	})
}

func TestDeadContentDelaysNoOtherLookup(t *testing.T) {
	t.Parallel()
	provider := start(t, publicConfig(t))
	root := add(t, provider, random(t, 1000), "")
	router := &rootRouter{root: root, providers: []peer.AddrInfo{info(provider)}, missTime: time.Hour}
	c := routedBy(t, router)
	c.StallTimeout = time.Hour // the dead pins keep their places in the queue
	n := start(t, c)
	ctx, cancel := context.WithCancel(testContext(t))
	var dead sync.WaitGroup
	defer dead.Wait()
	defer cancel()
	for i := range 300 {
		pin := dataPin(rawBlock(t, fmt.Append(nil, "dead", i)).Cid())
		pin.Namespace = "noisy"
		dead.Go(func() { _ = n.Fetch(ctx, pin, nil, nil, nil) })
	}
	for router.misses.Load() < 8 && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	if err := n.Fetch(ctx, dataPin(root), nil, nil, nil); err != nil {
		t.Error(err)
	}
	if ended := router.ended.Load(); ended > 0 {
		t.Errorf("the live pin finished after %d lookups of dead content had ended", ended)
	}
}

func TestNoFetchFailsBeforeItsLookup(t *testing.T) {
	t.Parallel()
	router := &rootRouter{root: rawBlock(t, []byte("unused")).Cid(), missTime: 2 * time.Second}
	c := routedBy(t, router)
	c.StallTimeout, c.StallLimit = 500*time.Millisecond, 1
	n, ctx := start(t, c), testContext(t)
	const many = 70
	var dead sync.WaitGroup
	for i := range many {
		pin := dataPin(rawBlock(t, fmt.Append(nil, "dead", i)).Cid())
		dead.Go(func() { _ = n.Fetch(ctx, pin, nil, nil, nil) })
	}
	if dead.Wait(); router.misses.Load() < many || ctx.Err() != nil {
		t.Errorf("%d fetches failed after %d lookups; %v", many, router.misses.Load(), ctx.Err())
	}
}

func TestFetchSaysWhatItsLookupFound(t *testing.T) {
	t.Parallel()
	complete, partial := start(t, publicConfig(t)), start(t, publicConfig(t))
	root := add(t, complete, random(t, 1<<20), "chunker=size-65536")
	copyBlock(t, complete, partial, root)
	gone, err := peer.AddrInfoFromString(deadAddr)
	if err != nil {
		t.Fatal(err)
	}
	for want, found := range map[string][]peer.AddrInfo{
		"no provider found; this peer has no connection to the public network": nil,
		"found 1 provider, none reachable":                                     {*gone},
		"found 2 providers and connected to 1, which lacks or withholds block": {*gone, info(partial)},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			c := routedBy(t, &rootRouter{root: root, providers: found})
			c.StallTimeout, c.StallLimit = 3*time.Second, 1
			if err := start(t, c).Fetch(testContext(t), dataPin(root), nil, nil, nil); err == nil || !strings.Contains(err.Error(), want) {
				t.Error(err)
			}
		})
	}
}

func TestNoHTTPToPrivateAddresses(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	internal := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer internal.Close()
	gone, err := peer.AddrInfoFromString(deadAddr)
	if err != nil {
		t.Fatal(err)
	}
	at := func(host, protocol string) peer.AddrInfo {
		address := fmt.Sprintf("%s/tcp/%d/%s", host, internal.Listener.Addr().(*net.TCPAddr).Port, protocol)
		return peer.AddrInfo{ID: gone.ID, Addrs: []multiaddr.Multiaddr{multiaddr.StringCast(address)}}
	}
	named := []peer.AddrInfo{at("/ip4/127.0.0.1", "http"), at("/ip4/127.0.0.1", "ws"), at("/dns4/localhost", "ws")}
	root := rawBlock(t, []byte("behind a private address")).Cid()
	c := routedBy(t, &rootRouter{root: root, providers: named})
	c.HTTPRetrieval, c.StallTimeout, c.StallLimit = true, 2*time.Second, 1
	err = start(t, c).Fetch(testContext(t), dataPin(root), named, nil, nil)
	if requests.Load() > 0 || err == nil || !strings.Contains(err.Error(), "none reachable: an HTTP address is private") ||
		!strings.Contains(err.Error(), "an origin was not dialled") {
		t.Errorf("%d requests; %v", requests.Load(), err)
	}
}

func TestHTTPProviderGetsFewBroadcasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		message, sent := bsmsg.New(false), &recordingSender{}
		for i := range 10 * broadcastBurst {
			message.AddEntry(rawBlock(t, fmt.Append(nil, i)).Cid(), 1, bspb.Message_Wantlist_Have, i%2 == 0)
		}
		err := fewBroadcasts{sent, rate.NewLimiter(broadcastsPerSecond, broadcastBurst)}.SendMsg(t.Context(), message)
		if err != nil || sent.direct != 5*broadcastBurst || sent.broadcast != broadcastBurst {
			t.Errorf("%+v, %v", sent, err)
		}
	})
}

type recordingSender struct {
	network.MessageSender
	direct, broadcast int
}

func (r *recordingSender) SendMsg(_ context.Context, message bsmsg.BitSwapMessage) error {
	for _, want := range message.Wantlist() {
		if want.SendDontHave {
			r.direct++
		} else {
			r.broadcast++
		}
	}
	return nil
}
