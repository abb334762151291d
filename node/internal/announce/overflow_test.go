package announce

import (
	"context"
	"iter"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/libp2p/go-libp2p-kad-dht/provider/keystore"
	"github.com/libp2p/go-libp2p-kad-dht/provider/stats"
	"github.com/multiformats/go-multihash"
)

func numberedHash(i int) multihash.Multihash {
	hash, _ := multihash.Sum([]byte(strconv.Itoa(i)), multihash.SHA2_256, -1)
	return hash
}

// slowSweeper announces a thousand keys whenever it is polled.
type slowSweeper struct {
	schedule            stats.Schedule
	queued, peak, total int
}

func (s *slowSweeper) Stats(context.Context) (stats.Stats, error) {
	s.queued = max(0, s.queued-1000)
	return stats.Stats{Schedule: s.schedule, Queues: stats.Queues{PendingKeyProvides: int64(s.queued)}}, nil
}

func (s *slowSweeper) ProvideOnce(keys ...multihash.Multihash) error {
	s.queued, s.total = s.queued+len(keys), s.total+len(keys)
	s.peak = max(s.peak, s.queued)
	return nil
}

func (s *slowSweeper) Clear() (count int) {
	count, s.queued = s.queued, 0
	return count
}

func TestOverflow(t *testing.T) {
	const keys = 3*pageKeys + 5
	cycle := Cycle{Sources: []Source{func(context.Context) iter.Seq2[cid.Cid, error] {
		return func(yield func(cid.Cid, error) bool) {
			for i := 0; i < keys && yield(cid.NewCidV1(cid.Raw, numberedHash(i)), nil); {
				i++
			}
		}
	}}}
	for name, c := range map[string]struct {
		schedule stats.Schedule
		want     int
	}{
		"a small DHT":    {stats.Schedule{Keys: sweptKeys + 1}, 2 * keys},
		"few keys":       {stats.Schedule{Keys: 1000}, 0},
		"the public DHT": {stats.Schedule{Keys: sweptKeys + 1, AvgPrefixLength: 8}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			outward, members := &slowSweeper{schedule: c.schedule}, &slowSweeper{schedule: c.schedule, queued: 100 * maxQueued}
			list, stop := cycle.keys(nil)
			defer stop()
			o := Overflow{[]sweeper{outward, members}, func(context.Context) sweeper { return outward }, list, time.Hour, slog.New(slog.DiscardHandler), func(stats.Stats) {}}
			ctx, cancel := context.WithTimeout(t.Context(), 90*time.Minute)
			defer cancel()
			o.Run(ctx)
			if outward.total != c.want || outward.peak > 2*pageKeys || members.total+members.queued > 0 {
				t.Errorf("%s: outward %+v, members %+v", name, outward, members)
			}
		})
	}
}

func TestOnlyWideRegionsAreSampled(t *testing.T) {
	const keys, limit = 3200, 160
	ctx := t.Context()
	store, err := keystore.NewKeystore(ds.NewMapDatastore())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	sampled, err := keystore.NewResettableKeystore(ds.NewMapDatastore(), keystore.WithDatastoreFactory(
		func(string) (ds.Batching, error) { return sampledKeys{ds.NewMapDatastore(), limit}, nil }, func(string) error { return nil }))
	if err != nil {
		t.Fatal(err)
	}
	defer sampled.Close()
	count := func(keys []multihash.Multihash, err error) int {
		if err != nil {
			t.Fatal(err)
		}
		return len(keys)
	}
	for i := range keys {
		count(store.Put(ctx, numberedHash(i)))
		count(sampled.Put(ctx, numberedHash(i)))
	}
	got := [...]int{count(sampled.Get(ctx, "")), count(sampled.Get(ctx, "0110")), count(sampled.Get(ctx, "01101"))}
	if want := [...]int{limit, limit / 16, count(store.Get(ctx, "01101"))}; got != want {
		t.Errorf("regions have %d keys, want %d", got, want)
	}
	if n, err := sampled.CountKeysUpTo(ctx, "", 2*keys); n != keys {
		t.Errorf("%d keys are counted: %v", n, err)
	}
}
