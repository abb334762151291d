package ipnssync

import (
	"context"
	"crypto/ed25519"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/routing/offline"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// slowDisk takes a second for its first write, and counts the syncs.
type slowDisk struct {
	ds.Datastore
	writes, syncs atomic.Int32
}

func (d *slowDisk) Put(ctx context.Context, key ds.Key, value []byte) error {
	if d.writes.Add(1) == 1 {
		time.Sleep(time.Second)
	}
	return d.Datastore.Put(ctx, key, value)
}

func (d *slowDisk) Sync(ctx context.Context, key ds.Key) error {
	d.syncs.Add(1)
	return d.Datastore.Sync(ctx, key)
}

// Concurrent records leave the newest one in both places, in any order. A duplicate causes no sync.
func TestKeepNewest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
		if err != nil {
			t.Fatal(err)
		}
		id, err := peer.IDFromPrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		name := ipns.NameFromPeer(id)
		record := func(sequence uint64) []byte {
			r, err := ipns.NewRecord(key, path.FromCid(cid.MustParse("bafkqaaa")), sequence, time.Now().Add(time.Hour), time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			data, err := ipns.MarshalRecord(r)
			if err != nil {
				t.Fatal(err)
			}
			return data
		}
		disk := &slowDisk{Datastore: dssync.MutexWrap(ds.NewMapDatastore())}
		valid := ipns.Validator{}
		r := &Router{records: offline.NewOfflineRouter(dssync.MutexWrap(ds.NewMapDatastore()), valid), published: disk, validator: valid, cluster: Cluster{Logger: slog.New(slog.DiscardHandler)}, writeLock: make(chan struct{}, 1)}
		older, newer := record(1), record(2)
		var keeping sync.WaitGroup
		for _, one := range [][]byte{older, newer} {
			keeping.Go(func() { _ = r.put(t.Context(), string(name.RoutingKey()), one) })
			time.Sleep(time.Millisecond)
		}
		keeping.Wait()
		if last, err := disk.Get(t.Context(), namesys.IpnsDsKey(name)); err != nil || string(last) != string(newer) {
			t.Errorf("an older record is taken for the last one, %v", err)
		}
		syncs := disk.syncs.Load()
		for range 10 {
			if err := r.put(t.Context(), string(name.RoutingKey()), newer); err != nil {
				t.Error(err)
			}
		}
		if more := disk.syncs.Load() - syncs; more != 0 {
			t.Errorf("what was there was synced %d times", more)
		}
	})
}
