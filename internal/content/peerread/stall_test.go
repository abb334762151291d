package peerread

import (
	"context"
	"fmt"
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
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"

	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// bitswapPair returns the block services of two connected nodes that run bitswap.
func bitswapPair(t *testing.T) (reader, provider blockservice.BlockService) {
	t.Helper()
	network, err := mocknet.FullMeshLinked(2)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { network.Close() })
	var services []blockservice.BlockService
	for _, host := range network.Hosts() {
		store := blockstore.NewBlockstore(dssync.MutexWrap(ds.NewMapDatastore()))
		service := blockservice.New(store, bitswap.New(t.Context(), bsnet.NewFromIpfsHost(host), nil, store))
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
		reader, provider := bitswapPair(t)
		members := Members{NewSession: func() contract.Reading { return newWorld().read }, StallTimeout: 20 * time.Second}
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

		read("during the stall", members.StallTimeout+time.Second)
		read("after the stall", time.Second)
	})
}
