package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"mime/multipart"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/http/tenancy"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// shardedFile is a cluster of five peers with one sharded pin of two copies, as its leader shows it.
type shardedFile struct {
	*Cluster
	via    *cluster.Cluster
	users  *tenancy.Service
	pin    api.Pin
	shards []api.Pin
	leaf   api.Cid
}

func withShardedFile(t *testing.T, namespace string, scenario func(ctx context.Context, f shardedFile)) {
	withCodedFile(t, namespace, "", nil, scenario)
}

// withCodedFile is withShardedFile with an erasure code and settings, both optional.
func withCodedFile(t *testing.T, namespace string, code api.Erasure, configure func(*config.Config), scenario func(context.Context, shardedFile)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, Options{Peers: 5, Seed: envNumber(t, "SIM_SEED", 1), Configure: configure})
		defer c.Close()
		c.createNamespace(api.Namespace{Name: "a"})
		d := c.Leader().proc.Load().daemon
		f := shardedFile{Cluster: c, via: d.Cluster(), users: tenancy.New(tenancy.Deps{Cluster: d.Cluster(), Pinset: d.Pinset(), Wall: time.Now})}
		ctx := api.WithCaller(t.Context(), api.Caller{Namespace: namespace})

		data := make([]byte, 1<<20)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		leaf, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum(data[:32<<10])
		c.must(err)
		f.leaf = api.NewCid(leaf)
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		part, err := form.CreateFormFile("file", "content")
		c.must(err)
		_, err = part.Write(data)
		c.must(errors.Join(err, form.Close()))
		params := api.NewAddParams()
		params.PinOptions, params.Chunker, params.CidVersion, params.RawLeaves = replicas(2, 2), "size-32768", 1, true
		params.Shard, params.ShardSize, params.Erasure = code == "", api.MinShardSize, code
		c.must(d.Adder().Add(ctx, multipart.NewReader(&body, form.Boundary()), params, func(out api.AddedOutput) error {
			f.pin.Cid = out.Cid
			return nil
		}))
		time.Sleep(10 * time.Second) // for the peers' reports
		f.pin, err = f.via.Allocation(ctx, f.pin.Cid)
		c.must(err)
		f.shards = everyItem(c, d.Pinset().Shards(f.pin.Sharding.Layout))
		scenario(ctx, f)
	})
}

func everyItem[T any](c *Cluster, items iter.Seq2[T, error]) (all []T) {
	c.t.Helper()
	for item, err := range items {
		c.must(err)
		all = append(all, item)
	}
	return all
}

// wantStatus checks every way to ask for the status, and returns one answer.
func (f shardedFile) wantStatus(ctx context.Context, complete int, filter api.TrackerStatus) copies.Summary {
	f.t.Helper()
	one, err := f.users.Status(ctx, f.pin.Cid, false)
	f.must(err)
	batched, err := f.users.Status(watch.Batched(ctx), f.pin.Cid, false)
	f.must(err)
	polled, err := f.via.Watcher().Wait(ctx, "", f.pin.Cid, func(watch.Update) (bool, error) { return true, nil })
	f.must(err)
	all := slices.Concat([]api.GlobalPinInfo{one, batched, polled.Status}, everyItem(f.Cluster, f.users.StatusAll(ctx, api.StatusQuery{})),
		everyItem(f.Cluster, f.users.StatusAll(ctx, api.StatusQuery{Filter: filter})),
		everyItem(f.Cluster, f.users.StatusAll(api.WithCaller(ctx, api.Caller{Namespace: api.AllNamespaces}), api.StatusQuery{Filter: filter})))
	for i, info := range all {
		if len(all) != 6 || copies.In(info).Complete != complete || info.Sharding == nil || info.Sharding.Survives != complete-1 {
			f.t.Fatalf("answer %d of %d should have %d copies: %+v\n%+v", i, len(all), complete, info.Sharding, info)
		}
	}
	f.wantSameLocally(ctx, one)
	return copies.Of(f.pin, one)
}

// wantSameLocally checks that each running holder has the same status in its local queries as in all.
func (f shardedFile) wantSameLocally(ctx context.Context, all api.GlobalPinInfo) {
	f.t.Helper()
	for _, p := range f.Peers() {
		want := copies.In(all).Holder(p.ID)
		if !f.pin.AllocatedTo(p.ID) || want.State() == copies.Unreachable || p.proc.Load() == nil {
			continue
		}
		via := p.proc.Load().daemon.Cluster()
		one, err := via.Status(ctx, f.pin.Cid, true)
		f.must(err)
		answers := []api.GlobalPinInfo{one}
		for _, q := range []api.StatusQuery{{}, {Filter: want.Status}, {Cids: []api.Cid{f.pin.Cid, f.leaf}}} {
			q.Local = true
			answers = append(answers, slices.DeleteFunc(everyItem(f.Cluster, via.StatusAll(ctx, q)),
				func(info api.GlobalPinInfo) bool { return info.Cid != f.pin.Cid })...)
		}
		for i, info := range answers {
			if got := copies.In(info).Holder(p.ID); len(answers) != 4 || len(info.PeerMap) != 1 || got.Complete() != want.Complete() {
				f.t.Errorf("local answer %d of %d on %s is %s, want %s", i, len(answers), p.Name, got.Status, want.Status)
			}
		}
	}
}

func TestShardStatusShowsOnePin(t *testing.T) {
	for _, namespace := range []string{api.DefaultNamespace, "a"} {
		t.Run(namespace, func(t *testing.T) {
			withShardedFile(t, namespace, func(ctx context.Context, f shardedFile) {
				f.wantStatus(ctx, 2, api.StatusPinned)
				usage, err := f.users.Usage(ctx, api.PinFilter{})
				if size := f.pin.Sharding.Bytes; err != nil || usage.Content.Pins != 1 || usage.PinsLeftOut != 0 ||
					usage.Content.Bytes*10/size != 10 || usage.Copies.Bytes*10/size != 20 {
					t.Errorf("usage of %d bytes: %+v, %v", size, usage, err)
				}
				reader := api.WithCaller(ctx, api.Caller{Namespace: namespace, Token: "reader", Scopes: api.NewScopes(api.ScopeRead)})
				if above, err := f.users.Above(reader, []api.Cid{f.leaf, f.pin.Cid}); err != nil || above[0] != f.pin.Cid || above[1].Defined() {
					t.Errorf("the pins above a leaf and the root: %v, %v", above, err)
				}
				if below := everyItem(f.Cluster, f.users.Below(reader)); len(below) != 32 {
					t.Errorf("%d indirect pins", len(below))
				}
				if e, err := f.users.Explain(reader, f.pin.Cid); err != nil || !strings.Contains(e.Summary, "survives 1 more peer failure") {
					t.Errorf("explanation: %q, %v", e.Summary, err)
				}
				for _, change := range everyItem(f.Cluster, f.via.Changes(ctx, 0, false)) {
					if change.Cid != f.pin.Cid {
						t.Errorf("the change feed has %s", change.Cid)
					}
				}
				f.wantShardsShown(reader, false)
				f.wantShardsShown(caller.Self(ctx), true)
			})
		})
	}
}

func (f shardedFile) wantShardsShown(ctx context.Context, shown bool) {
	f.t.Helper()
	if info, err := f.users.Status(ctx, f.shards[0].Cid, false); err != nil || copies.In(info).HasCopy() != shown {
		f.t.Errorf("status of a shard: %+v, %v", info, err)
	}
	if e, err := f.users.Explain(ctx, f.shards[0].Cid); strings.Contains(e.Summary, "a shard of "+f.pin.Cid.String()) != shown {
		f.t.Errorf("explanation of a shard: %q, %v", e.Summary, err)
	}
	if n, err := f.users.Count(ctx, api.PinFilter{Types: []api.PinType{api.TypeShard}}); n > 0 != shown {
		f.t.Errorf("%d shards are listed: %v", n, err)
	}
}

func TestShardStatusNamesAnUnavailableShard(t *testing.T) {
	slow.Test(t)
	withShardedFile(t, api.DefaultNamespace, func(ctx context.Context, f shardedFile) {
		leader := f.Leader()
		var holders []*Peer // of a shard, as far as possible without those of the root
		rootHolders := 0
		for _, shard := range f.shards {
			if left := len(slices.DeleteFunc(slices.Clone(f.pin.Allocations), shard.AllocatedTo)); !shard.AllocatedTo(leader.ID) && left > rootHolders {
				holders, rootHolders = []*Peer{f.ByID(shard.Allocations[0]), f.ByID(shard.Allocations[1])}, left
			}
		}
		for _, p := range holders {
			p.Crash(0)
		}
		for range 2 { // before and after repair has tried
			status := f.wantStatus(ctx, 0, api.StatusError)
			names := func(h copies.Holder) bool {
				return strings.Contains(h.Error, status.Info().Sharding.Worst[0].String()) && strings.Contains(h.Error, holders[0].Name)
			}
			if status.Service() == api.ServiceFailed || !status.Any(names) {
				t.Errorf("%s: %+v", status.Service(), status.Info())
			}
			if pinned := everyItem(f.Cluster, f.users.StatusAll(ctx, api.StatusQuery{Filter: api.StatusPinned})); len(pinned) > 0 {
				t.Errorf("listed as pinned: %+v", pinned)
			}
			own, err := statusquery.ListedHoldings(ctx, f.users, f.pin.Cid)
			if err != nil || copies.In(own).Complete < rootHolders || own.Sharding != nil {
				t.Errorf("the holders' own reports: %+v, %v", own, err)
			}
			time.Sleep(3 * time.Minute)
		}
		f.Start(holders...)
		f.until("the pin", func() error {
			if info, err := f.via.Status(ctx, f.pin.Cid, false); err != nil || copies.In(info).Complete < 2 {
				return fmt.Errorf("%+v, %v", info, err)
			}
			return nil
		})
	})
}

func TestShardStatusAfterRecover(t *testing.T) {
	withShardedFile(t, api.DefaultNamespace, func(ctx context.Context, f shardedFile) {
		holder := f.Peers()[slices.IndexFunc(f.Peers(), func(p *Peer) bool { return p.Disk.Has(f.leaf.Cid) })]
		holder.Disk.Lose(f.leaf.Cid)
		_, err := f.users.Recover(ctx, f.pin.Cid, false)
		f.must(err)
		if time.Sleep(5 * time.Second); !holder.Disk.Has(f.leaf.Cid) {
			t.Error("the lost block of a shard was not fetched again")
		}
		f.wantStatus(ctx, 2, api.StatusPinned)
	})
}

// Only messages take simulated time, so it counts the rounds of requests.
func TestSmallShardedPinsShareStatusRequests(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		d, query := c.newMovedDAG(), api.StatusQuery{}
		c.WaitAllUp()
		for i := range 40 {
			query.Cids = append(query.Cids, api.NewCid(c.publishTree(i, true)[0].Cid()))
			d.pinAs(query.Cids[i], inLargeShards([]api.Erasure{"", "2+1"}[i%2]))
		}
		c.AwaitSettled()
		d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
			began, safe := time.Now(), 0
			for info, err := range via.StatusAll(ctx, query) {
				safe += oneIf(err == nil && info.Sharding != nil && info.Sharding.Survives == 1)
			}
			if took := time.Since(began); safe != len(query.Cids) || took > 12*baseDelay {
				t.Errorf("%d pins survive a failure, and their status took %s", safe, took)
			}
			return nil
		})
	})
}
