package orbitdb

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The tests in this file pin indexes that the service did not write, as anyone with the scope pin can.

func (p pinned) index(t *testing.T) (index, *store) {
	t.Helper()
	blocks := &store{node: p.deps.Node}
	x, err := readIndex(t.Context(), blocks, p.log.Address, p.first.Indexes[0])
	if err != nil {
		t.Fatal(err)
	}
	return x, blocks
}

func TestForgedIndexDoesNotReplaceOneWithMoreContent(t *testing.T) {
	for name, forge := range map[string]func(*index, *sets, *api.Pin){
		"only the head": func(x *index, s *sets, _ *api.Pin) {
			x.Log.Entries, _ = s.insert(t.Context(), nil, []link{{hash: mustHash(x.Log.Heads[0])}})
		},
		"expires": func(_ *index, _ *sets, pin *api.Pin) { pin.ExpireAt = time.Now().Add(time.Minute) },
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPinned(t)
			x, blocks := p.index(t)
			pin := p.cluster.pins[0]
			forge(&x, newSets(blocks), &pin)
			x.Log.Count = 1000
			if err := x.write(t.Context(), blocks); err != nil {
				t.Fatal(err)
			}
			pin.Cid = x.cid
			p.cluster.pins = append(p.cluster.pins, pin)
			_, _ = p.add(t, x.Log.Heads[0])
			if p.cluster.find(p.first.Indexes[0]) < 0 {
				t.Errorf("%s: the genuine index was unpinned", name)
			}
		})
	}
}

// The blocks below a raw link are not charged, so an update must not turn it into a dag-cbor link.
func TestSetBehindARawLinkIsRefused(t *testing.T) {
	p := newPinned(t)
	x, blocks := p.index(t)
	x.Log.Entries.raw = true
	if _, err := newSets(blocks).insert(t.Context(), x.Log.Entries, []link{{}}); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("got %v", err)
	}
}

type chargingCluster struct {
	*memoryCluster
	claim api.Claim
}

func (c chargingCluster) ClaimsOn(context.Context, api.Cid) ([]api.Claim, error) {
	return []api.Claim{c.claim}, nil
}

func TestOnlyTheChargeOfARecursivePinIsExtended(t *testing.T) {
	p := newPinned(t)
	x, _ := p.index(t)
	for mode, want := range map[api.PinMode]uint64{api.ModeRecursive: x.size, api.ModeDirect: 0} {
		p.deps.Cluster = chargingCluster{p.cluster, api.Claim{Bytes: x.size, Options: api.PinOptions{Mode: mode}}}
		if got, err := (update{Service: p.Service}).charge(t.Context(), x, x); got != want || err != nil {
			t.Errorf("a %s base: charged %d, want %d: %v", mode, got, want, err)
		}
	}
}

// stallingNode never delivers a block that it lacks.
type stallingNode struct{ Node }

func (stallingNode) Block(ctx context.Context, _ cid.Cid) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestSlowWalksOfOneNamespaceDoNotBlockAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t)
		p.deps.Node = stallingNode{p.deps.Node}
		head, missing := p.log.Fill(ann, 1), api.NewCid(hash{}.cid(cid.DagCBOR))
		slow := api.WithCaller(t.Context(), api.Caller{Namespace: "slow"})
		for range maxWalks {
			go func() { _, _ = p.Pin(slow, api.OrbitDBRequest{Manifest: missing, Heads: []api.Cid{missing}}) }()
		}
		synctest.Wait()
		if db, err := p.add(t, head); err != nil || !slices.Contains(db.Heads, head) {
			t.Errorf("%v, %v", db.Heads, err)
		}
	})
}
