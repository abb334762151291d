package peerread

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/libp2p/go-libp2p/core/peer"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"

	"github.com/holdfast-ipfs/holdfast/node/contract"
)

type slowStore struct {
	blockstore.Blockstore
	readTime func(cid.Cid) time.Duration
}

func (s slowStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	time.Sleep(s.readTime(c))
	return s.Blockstore.Get(ctx, c)
}

// searchCounter is a router that finds nothing.
type searchCounter struct{ atomic.Int64 }

func (s *searchCounter) FindProvidersAsync(context.Context, cid.Cid, int) <-chan peer.AddrInfo {
	s.Add(1)
	none := make(chan peer.AddrInfo)
	close(none)
	return none
}

// bitswapPair returns the block services of two connected nodes that run bitswap. A read of a store takes readTime.
func bitswapPair(t *testing.T, router *searchCounter, readTime func(cid.Cid) time.Duration) (reader, provider blockservice.BlockService) {
	t.Helper()
	network, err := mocknet.FullMeshLinked(2)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { network.Close() })
	var services []blockservice.BlockService
	for _, host := range network.Hosts() {
		store := blockstore.NewBlockstore(dssync.MutexWrap(ds.NewMapDatastore()))
		service := blockservice.New(store, bitswap.New(t.Context(), bsnet.NewFromIpfsHost(host), router, slowStore{store, readTime}, ReplyTimeout()))
		t.Cleanup(func() { service.Close(); host.Peerstore().Close() })
		services = append(services, service)
	}
	if err := network.ConnectAllButSelf(); err != nil {
		t.Fatal(err)
	}
	return services[0], services[1]
}

func TestReadResumesAfterSessionLosesItsPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, provider := bitswapPair(t, new(searchCounter), func(cid.Cid) time.Duration { return 0 })
		members := Members{NewSession: func() contract.Reading { return newWorld().read }}
		session := blockservice.NewSession(t.Context(), members.Service(reader))
		read := func(text string, within time.Duration) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), within)
			defer cancel()
			b := blocks.NewBlock([]byte(text))
			if err := provider.AddBlock(ctx, b); err != nil {
				t.Fatal(err)
			}
			if _, err := session.GetBlock(ctx, b.Cid()); err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			time.Sleep(time.Second)
		}
		read("before the stall", time.Second)

		// Bitswap counts these answers as it does late replies, and removes the provider from the session.
		var absent []cid.Cid
		for i := range 32 {
			absent = append(absent, blocks.NewBlock(fmt.Append(nil, i)).Cid())
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		<-session.GetBlocks(ctx, absent)
		time.Sleep(time.Second)

		read("during the stall", 2*sendDelay)
		read("after the stall", time.Second)
	})
}

// A provider that answers at once and then needs 400 ms is not given up.
func TestSessionWaitsForBusyProvider(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []blocks.Block
		var ids []cid.Cid
		for i := range 64 {
			all = append(all, blocks.NewBlock(fmt.Append(nil, i)))
			ids = append(ids, all[i].Cid())
		}
		var searches searchCounter
		reader, provider := bitswapPair(t, &searches, func(c cid.Cid) time.Duration {
			if c == ids[0] || c == ids[1] {
				return time.Millisecond
			}
			return 400 * time.Millisecond
		})
		if err := provider.AddBlocks(t.Context(), all); err != nil {
			t.Fatal(err)
		}
		session, received := NewBitswapSession(t.Context(), reader.Exchange().(Bitswap)), 0
		for _, request := range [][]cid.Cid{ids[:1], ids[1:2], ids[2:]} {
			in, err := session.GetBlocks(t.Context(), request)
			if err != nil {
				t.Fatal(err)
			}
			for range in {
				received++
			}
			synctest.Wait()
		}
		if received != len(ids) || searches.Load() > 0 {
			t.Errorf("%d blocks arrived after %d searches for another provider", received, searches.Load())
		}
		time.Sleep(time.Second)
	})
}

// Bitswap limits the wants that a session without peers broadcasts. Each one costs a message to every connected node.
func TestSessionWithoutPeersRepeatsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, _ := bitswapPair(t, new(searchCounter), func(cid.Cid) time.Duration { return 0 })
		ctx, cancel := context.WithCancel(t.Context())
		exchange := reader.Exchange().(Bitswap)
		session := NewBitswapSession(ctx, exchange)
		var wanted [2]int
		for request := range wanted {
			var absent []cid.Cid
			for i := range 200 {
				absent = append(absent, blocks.NewBlock(fmt.Append(nil, request, i)).Cid())
			}
			if _, err := session.GetBlocks(ctx, absent); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * sendDelay)
			wanted[request] = len(exchange.GetWantlist())
		}
		if wanted[0] == 0 || wanted[1] != wanted[0] {
			t.Errorf("the want list grew from %d to %d blocks", wanted[0], wanted[1])
		}
		cancel()
		time.Sleep(time.Second)
	})
}
