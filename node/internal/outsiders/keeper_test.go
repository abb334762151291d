package outsiders

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	ds "github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	"github.com/multiformats/go-multiaddr"
)

// world is a network in memory. Every node is a server of the public DHT, and a dial of one that is down times out.
type world struct {
	t   *testing.T
	net mocknet.Mocknet

	mu        sync.Mutex
	members   []peer.ID
	down      map[peer.ID]bool
	dials     map[peer.ID]int
	bootstrap []peer.AddrInfo
	refreshes int
}

func inWorld(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, net: mocknet.New(), down: map[peer.ID]bool{}, dials: map[peer.ID]int{}}
		t.Cleanup(func() { w.check(w.net.Close()) })
		test(t, w)
	})
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) outsiders(n int) (hosts []host.Host) {
	for range n {
		h, err := w.net.GenPeer()
		w.check(err)
		for _, other := range w.net.Peers() {
			_, err := w.net.LinkPeers(h.ID(), other)
			w.check(err)
		}
		hosts = append(hosts, h)
	}
	return hosts
}

// cluster returns members that are connected to each other.
func (w *world) cluster(n int) []host.Host {
	hosts := w.outsiders(n)
	for i, h := range hosts {
		w.locked(func() { w.members = append(w.members, h.ID()) })
		w.connect(h, hosts[:i]...)
	}
	return hosts
}

func (w *world) connect(from host.Host, to ...host.Host) {
	for _, h := range to {
		w.check(from.Connect(w.t.Context(), *host.InfoFromHost(h)))
	}
}

func (w *world) setBootstrap(hosts ...host.Host) {
	var infos []peer.AddrInfo
	for _, h := range hosts {
		infos = append(infos, *host.InfoFromHost(h))
	}
	w.locked(func() { w.bootstrap = infos })
}

func (w *world) setDown(h host.Host, down bool) { w.locked(func() { w.down[h.ID()] = down }) }

func (w *world) dialsOf(h host.Host) (n int) {
	w.locked(func() { n = w.dials[h.ID()] })
	return n
}

func (w *world) Servers() (public, local []peer.ID) { return w.net.Peers(), nil }
func (w *world) Refresh()                           { w.locked(func() { w.refreshes++ }) }

func (w *world) keeper(h host.Host) Keeper {
	return Keeper{Host: h, DHT: w, Store: dssync.MutexWrap(ds.NewMapDatastore()), Key: ds.NewKey("saved"), Logger: slog.New(slog.DiscardHandler),
		IsMember: func(id peer.ID) (is bool) {
			w.locked(func() { is = slices.Contains(w.members, id) })
			return is
		},
		Bootstrap: func() (list []peer.AddrInfo) {
			w.locked(func() { list = w.bootstrap })
			return list
		},
		Dial: func(ctx context.Context, node peer.AddrInfo) error {
			var down bool
			if w.locked(func() { w.dials[node.ID]++; down = w.down[node.ID] }); down {
				<-ctx.Done()
				return ctx.Err()
			}
			return h.Connect(ctx, node)
		}}
}

func (w *world) run(k Keeper) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { k.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(stop)
	return stop
}

func (w *world) expectAfter(wait time.Duration, k Keeper, outsiders int) {
	w.t.Helper()
	time.Sleep(wait)
	synctest.Wait()
	if ids, _ := k.connected(); len(ids) != outsiders {
		w.t.Fatalf("connected to %d outsiders, want %d", len(ids), outsiders)
	}
}

func TestDialsUntilItHasEnoughOutsiders(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		k, seeds := w.keeper(w.cluster(5)[0]), w.outsiders(2)
		w.setBootstrap(seeds...)
		w.setDown(seeds[0], true)
		w.setDown(seeds[1], true)
		w.run(k)
		w.expectAfter(10*time.Minute, k, 0)
		if got := w.dialsOf(seeds[0]); got != 24 { // at 0, 1, 3, 7, 15 and 31 s, and then twice a minute
			t.Errorf("%d dials in ten minutes", got)
		}
		w.setDown(seeds[0], false)
		w.expectAfter(maxDelay, k, 1)
		w.connect(k.Host, w.outsiders(enough-1)...)
		before := w.dialsOf(seeds[1])
		w.expectAfter(10*time.Minute, k, enough)
		w.locked(func() {
			if more := w.dials[seeds[1].ID()] - before; more != 0 || w.refreshes != 1 {
				t.Errorf("with enough outsiders: %d more dials, %d refreshes", more, w.refreshes)
			}
		})
	})
}

func TestNewBootstrapListIsDialledAtOnce(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		k, seeds := w.keeper(w.cluster(1)[0]), w.outsiders(2)
		w.setBootstrap(seeds[0])
		w.setDown(seeds[0], true)
		w.run(k)
		w.expectAfter(35*time.Second, k, 0)
		w.setBootstrap(seeds[1])
		before := w.dialsOf(seeds[0])
		w.expectAfter(checkInterval, k, 1)
		if w.expectAfter(time.Minute, k, 1); w.dialsOf(seeds[0]) != before {
			t.Error("the former bootstrap node is still dialled")
		}
	})
}

// Outsiders are saved without a clean stop, and a bootstrap node that does not answer delays none of them.
func TestRemembersOutsiders(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		k, seed := w.keeper(w.cluster(5)[0]), w.outsiders(1)[0]
		w.setBootstrap(seed)
		w.setDown(seed, true)
		stop := w.run(k)
		w.expectAfter(time.Minute, k, 0)
		w.connect(k.Host, w.outsiders(3)...)
		w.expectAfter(checkInterval, k, 3)
		saved, err := k.Store.Get(t.Context(), k.Key)
		w.check(err)
		stop()

		restarted := w.keeper(w.cluster(1)[0])
		w.check(restarted.Store.Put(t.Context(), k.Key, saved))
		if got := restarted.load(t.Context()).nodes; len(got) != 3 {
			t.Errorf("saved %v, want only the outsiders", got)
		}
		w.run(restarted)
		w.expectAfter(0, restarted, 3)
	})
}

func TestEmptyBootstrapListDialsNobody(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		members, outsider := w.cluster(2), w.outsiders(1)[0]
		k := w.keeper(members[0])
		k.save(t.Context(), &memory{nodes: []peer.AddrInfo{*host.InfoFromHost(outsider)}, changed: true})
		w.connect(members[1], outsider)
		w.run(w.keeper(members[1]))
		w.run(k)
		w.expectAfter(time.Minute, k, 0)
	})
}

func TestSharesOnlyWithMembersAndNoPrivateAddress(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		members, others := w.cluster(3), w.outsiders(2) // the third member lacks the protocol
		w.connect(members[0], others...)
		w.run(w.keeper(members[0]))
		synctest.Wait()
		id := others[0].ID()
		for _, text := range []string{"/ip4/192.168.1.1/tcp/22", "/ip4/127.0.0.1/tcp/22", "/ip4/1.2.3.4/tcp/1/p2p/" + id.String() + "/p2p-circuit", "/ip4/1.2.3.4/tcp/4001"} {
			members[0].Peerstore().AddAddr(id, multiaddr.StringCast(text), peerstore.PermanentAddrTTL)
		}
		shared := w.keeper(members[1]).askMembers(t.Context())
		i := slices.IndexFunc(shared, func(node peer.AddrInfo) bool { return node.ID == id })
		if want := fmt.Sprintf("[%s /ip4/1.2.3.4/tcp/4001]", others[0].Addrs()[0]); len(shared) != 2 || fmt.Sprint(shared[i].Addrs) != want {
			t.Errorf("shared %v, want two nodes, and one at %s", shared, want)
		}
		if got, err := w.keeper(others[1]).ask(t.Context(), members[0].ID()); err == nil {
			t.Errorf("an outsider got %v", got)
		}
	})
}

func TestDecodeKeepsItsLimits(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		texts := []string{"", "nonsense", "/ip4/1.2.3.4/tcp/1"}
		for _, h := range w.outsiders(maxRemembered + 1) {
			texts = append(texts, "/p2p/"+h.ID().String())
			for port := range 3 * maxAddresses {
				texts = append(texts, fmt.Sprintf("/ip4/1.2.3.4/tcp/%d/p2p/%s", port/2, h.ID()))
			}
		}
		if got := slices.Compact(encode(decode(texts))); len(got) != maxRemembered*maxAddresses {
			t.Errorf("%d addresses", len(got))
		}
	})
}
