package ipnssync

import (
	"crypto/ed25519"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/routing/offline"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	dssync "github.com/ipfs/go-datastore/sync"
	kuborouting "github.com/ipfs/kubo/routing"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Records are deleted some time after they expire, unless they are renewed.
func TestPruneExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, valid := dssync.MutexWrap(ds.NewMapDatastore()), ipns.Validator{}
		r := &Router{records: offline.NewOfflineRouter(kuborouting.DHTValueDatastore(store), valid), published: store, validator: valid,
			cluster: Cluster{Logger: slog.New(slog.DiscardHandler)}, writeLock: make(chan struct{}, 1), lastPrune: time.Now()}
		sequence := uint64(0)
		publish := func(name byte) {
			sequence++
			key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(append(make([]byte, ed25519.SeedSize-1), name)))
			if err != nil {
				t.Fatal(err)
			}
			id, err := peer.IDFromPrivateKey(key)
			if err != nil {
				t.Fatal(err)
			}
			record, err := ipns.NewRecord(key, path.FromCid(cid.MustParse("bafkqaaa")), sequence, time.Now().Add(48*time.Hour), time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			data, err := ipns.MarshalRecord(record)
			if err != nil {
				t.Fatal(err)
			}
			if err := r.put(t.Context(), string(ipns.NameFromPeer(id).RoutingKey()), data); err != nil {
				t.Fatal(err)
			}
		}
		stored := func() int {
			found, err := store.Query(t.Context(), query.Query{KeysOnly: true})
			if err != nil {
				t.Fatal(err)
			}
			all, err := found.Rest()
			if err != nil {
				t.Fatal(err)
			}
			return len(all)
		}
		for name := range byte(10) {
			publish(name)
		}
		if got := stored(); got != 20 {
			t.Fatalf("%d records are stored, want each in two places", got)
		}
		for day := range 12 {
			time.Sleep(24 * time.Hour)
			publish(0)
			want := 20
			if day >= 9 { // two days of validity and seven of retention
				want = 2
			}
			if got := stored(); got != want {
				t.Errorf("on day %d there are %d records, want %d", day+1, got, want)
			}
		}
	})
}

func TestPruneUsesTheAgreedClock(t *testing.T) {
	store, agreed := ds.NewMapDatastore(), time.Now().Add(-2*expiredRetention)
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	if err != nil {
		t.Fatal(err)
	}
	record, err := ipns.NewRecord(key, path.FromCid(cid.MustParse("bafkqaaa")), 1, agreed.Add(time.Hour), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	data, err := ipns.MarshalRecord(record)
	if err != nil {
		t.Fatal(err)
	}
	name := ds.NewKey("/ipns/name")
	if err := store.Put(t.Context(), name, data); err != nil {
		t.Fatal(err)
	}
	r := &Router{published: store, cluster: Cluster{Logger: slog.New(slog.DiscardHandler), Wall: func() time.Time { return agreed }}}
	r.prune(t.Context())
	if has, err := store.Has(t.Context(), name); !has {
		t.Errorf("a valid record was deleted; %v", err)
	}
}
