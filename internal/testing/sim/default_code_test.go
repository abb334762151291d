package sim

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// codedNamespace is a namespace with an erasure code for pins of three chunks or more.
type codedNamespace struct {
	*Cluster
	name string
}

func (c *Cluster) newCodedNamespace(name string) codedNamespace {
	c.newMovedDAG()
	c.createNamespace(api.Namespace{Name: name})
	n := codedNamespace{c, name}
	c.must(n.setCode("2+1"))
	time.Sleep(5 * time.Second) // for the peers' reports
	return n
}

func (n codedNamespace) setCode(code api.Erasure) error {
	return n.Use(n.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.UpdateNamespace(ctx, n.name, api.NamespaceChange{Erasure: &code, ErasureMinSize: new(uint64(api.MinShardSize))})
		return err
	})
}

func (n codedNamespace) request() (context.Context, *daemon.Daemon) {
	return api.WithCaller(context.Background(), api.Caller{Namespace: n.name}), n.Leader().proc.Load().daemon
}

func (n codedNamespace) add(chunks string, expectedSize uint64, options api.PinOptions) api.Cid {
	data := newDataset(n.world.report, chunks)
	upload, params := data.upload("unixfs")
	params.PinOptions, params.ExpectedSize = options, expectedSize
	ctx, via := n.request()
	n.must(via.Adder().Add(ctx, upload, params, func(api.AddedOutput) error { return nil }))
	return data.root
}

func (n codedNamespace) pin(chunks, key string, options api.PinOptions) api.Cid {
	data := newDataset(n.world.report, chunks)
	ctx, via := n.request()
	n.must(n.Origin.PutBlocks(ctx, data.blocks))
	options.Origins = n.Origin.addresses()
	_, err := via.Cluster().Pin(ctx, api.PinRequest{Cid: data.root, Claim: key, Options: options})
	n.must(err)
	return data.root
}

// expect checks that pins have the code and a state, or else no sharding.
func (n codedNamespace) expect(state api.ShardingState, ids ...api.Cid) {
	n.t.Helper()
	for i, id := range ids {
		pin, _ := movedDAG{Cluster: n.Cluster, root: id}.stored()
		if s := cmp.Or(pin.Sharding, &api.Sharding{Erasure: "2+1"}); pin.Revision == 0 || s.State != state || s.Erasure != "2+1" {
			n.t.Errorf("pin %d of %s has %+v, want the state %q", i, n.name, pin.Sharding, state)
		}
	}
}

func TestNamespaceCodesItsLargePins(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		n, unmetered, none := c.newCodedNamespace("a"), c.newCodedNamespace(api.DefaultNamespace), api.PinOptions{}
		if err := n.setCode("3+1"); api.CodeOf(err) != api.CodeNotEnoughPeers {
			t.Errorf("a code for four peers: %v", err)
		}
		direct := n.add("abcd", 1<<20, none)
		n.expect(api.ShardsStored, direct, unmetered.add("abce", 1<<20, none))
		coded := []api.Cid{n.add("abcf", 0, none), unmetered.add("abcg", 0, none), n.pin("abch", "", none), n.pin("abci", "0123456789abcdef", none),
			unmetered.pin("abcj", "", none), unmetered.pin("abcj", "", none), unmetered.pin("abck", "0123456789abcdef", none)}
		shared := unmetered.add("klma", 1<<20, replicas(2, 2))
		base := n.add("kl", 2*datasetChunk, none)
		whole := []api.Cid{shared, n.add("klma", 1<<20, none), base, n.add("klmb", 1<<20, api.PinOptions{PinUpdate: base}),
			n.pin("klmc", "", api.PinOptions{PinUpdate: base}), n.pin("klmd", "", replicas(2, 2)), n.pin("klme", "follow1", none),
			n.pin("klmf", "", api.PinOptions{UserAllocations: []peer.ID{c.Leader().ID}}),
			unmetered.pin("klmi", "", replicas(2, 2)), unmetered.pin("km", "", none),
			n.add("klmg", 0, api.PinOptions{Metadata: map[string]string{"holdfast-sync": "site"}})}
		ctx, via := n.request()
		_, err := ops.Convert.Call(ctx, via.Cluster().Operations(), ops.ConvertRequest{Cid: direct, To: ops.ToWhole})
		c.must(err)
		time.Sleep(time.Minute)
		whole = append(whole, n.add("abcd", 1<<20, none), n.add("abcd", 0, none), n.pin("abcd", "0123456789abcdef", none))
		time.Sleep(10 * time.Second)
		n.expect(api.ShardsStored, coded...)
		for claim := range via.Pinset().PendingClaims(api.DefaultNamespace, api.ClaimID{}) {
			t.Errorf("%s stays pending", claim.ID)
		}
		c.must(n.setCode(api.ErasureOff))
		n.expect("", append(whole, n.add("klmh", 1<<20, none))...)
	})
}

func TestNamespaceCodeAppliesWhenAnotherNamespaceLeaves(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		other, limited := c.newCodedNamespace("other"), c.newCodedNamespace("limited")
		ctx, via := other.request()
		_, err := via.Cluster().UpdateNamespace(ctx, limited.name, api.NamespaceChange{MaxBytes: new(uint64(1 << 30))}) // it is charged at once
		c.must(err)
		var ids []api.Cid
		for i, n := range []codedNamespace{c.newCodedNamespace("a"), c.newCodedNamespace(api.DefaultNamespace), limited} {
			chunks := "abc" + "def"[i:i+1]
			ids = append(ids, other.add(chunks, 0, replicas(2, 2)))
			time.Sleep(5 * time.Second)
			n.pin(chunks, "", api.PinOptions{})
		}
		time.Sleep(30 * time.Second)
		other.expect("", ids...)
		for _, id := range ids {
			_, err := via.Cluster().Unpin(ctx, api.UnpinRequest{Cid: id})
			c.must(err)
		}
		time.Sleep(time.Minute)
		other.expect(api.ShardsStored, ids...)
	})
}

func TestNamespaceCodeWaitsForAPeer(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		n, p := c.newCodedNamespace("a"), c.Peers()[2]
		p.Stop()
		time.Sleep(30 * time.Second)
		id := n.add("abcd", 1<<20, api.PinOptions{})
		time.Sleep(10 * time.Second)
		n.expect(api.ShardsSplitting, id)
		c.Start(p)
		time.Sleep(2 * time.Minute)
		n.expect(api.ShardsStored, id)
	})
}

func TestNamespaceCodeAppliesToAnImportedPendingClaim(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		n, data := c.newCodedNamespace(api.DefaultNamespace), newDataset(c.world.report, "abcd")
		ctx, via := n.request()
		c.must(c.Origin.PutBlocks(ctx, data.blocks))
		line := api.BulkLine{Cid: data.root, Options: api.PinOptions{Origins: c.Origin.addresses()},
			Import: &api.Import{Claim: &api.Claim{Namespace: n.name, ID: api.ClaimID{Cid: data.root}, Pending: true}}}
		for result := range via.Cluster().Bulk(ctx, slices.Values([]api.BulkLine{line})) {
			if result.Err != nil {
				c.t.Fatal(result.Err)
			}
		}
		time.Sleep(time.Minute)
		n.expect(api.ShardsStored, data.root)
	})
}
