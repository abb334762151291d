package sim

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func (n codedNamespace) allow(codes string) error {
	ctx, via := n.request()
	_, err := via.Cluster().UpdateNamespace(ctx, n.name, api.NamespaceChange{ErasureAllowed: &codes})
	return err
}

// asCustomer returns a context with a token of the namespace that lacks the scope admin.
func (n codedNamespace) asCustomer() context.Context {
	by := api.Caller{Namespace: n.name}
	by.Token, by.Scopes = "t", api.NewScopes(api.ScopeRead, api.ScopePin, api.ScopeUnpin, api.ScopeAdd)
	return api.WithCaller(context.Background(), by)
}

// offer returns the root of content that the origin has.
func (n codedNamespace) offer(chunks string) api.Cid {
	data := newDataset(n.world.report, chunks)
	n.must(n.Origin.PutBlocks(context.Background(), data.blocks))
	return data.root
}

// askForCode returns the errors of all ways in which a caller can ask for a code. whole is one of its pins.
func (n codedNamespace) askForCode(ctx context.Context, whole api.Cid, code api.Erasure) map[string]error {
	_, via := n.request()
	options, errs := api.PinOptions{Erasure: code, Origins: n.Origin.addresses()}, map[string]error{}
	upload, params := newDataset(n.world.report, "xy"+n.name[:1]).upload("unixfs")
	params.Erasure = code
	errs["upload"] = via.Adder().Check(ctx, params, 1)
	errs["add"] = via.Adder().Add(ctx, upload, params, func(api.AddedOutput) error { return nil })
	_, errs["pin"] = via.Cluster().Pin(ctx, api.PinRequest{Cid: n.offer("pq" + n.name[:1]), Options: options})
	lines := []api.BulkLine{{Line: 1, Cid: n.offer("rs" + n.name[:1]), Options: options}}
	for result := range via.Cluster().Bulk(ctx, slices.Values(lines)) {
		if errs["bulk"] = nil; result.Err != nil {
			errs["bulk"] = result.Err
		}
	}
	_, errs["convert"] = ops.Convert.Call(ctx, via.Cluster().Operations(), ops.ConvertRequest{Cid: whole, To: ops.ToErasure, Erasure: code})
	return errs
}

func TestCustomersUseOnlyAllowedCodes(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		for _, name := range []string{"a", api.DefaultNamespace} {
			n := c.newCodedNamespace(name)
			admin, _ := n.request()
			whole := n.add("ab"+name[:1], 0, replicas(2, 2))
			expect := func(ctx context.Context, code api.Erasure, refusal string) {
				t.Helper()
				for way, err := range n.askForCode(ctx, whole, code) {
					refused := api.CodeOf(err) == api.CodeForbidden && strings.Contains(err.Error(), "(allowed: "+refusal+")")
					if refusal != "" && !refused || refusal == "" && err != nil {
						t.Errorf("%s with %s in %s: %v", way, code, name, err)
					}
				}
				time.Sleep(20 * time.Second)
			}
			c.must(n.allow("none"))
			expect(n.asCustomer(), "3+1", "2+1")
			c.must(n.allow("2+2"))
			expect(n.asCustomer(), "3+1", "2+1,2+2")
			expect(n.asCustomer(), "2+1", "")
			expect(n.asCustomer(), "2+2", "")
			expect(admin, "3+1", "")
		}
	})
}

func TestCustomersInheritNoForbiddenCode(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		n, other := c.newCodedNamespace("a"), c.newCodedNamespace("b")
		_, via := n.request()
		base, shared := n.add("abcd", 0, api.PinOptions{Erasure: "3+1"}), other.add("klmn", 0, api.PinOptions{Erasure: "3+1"})
		n.pin("klmn", "", replicas(2, 2))
		c.must(n.allow("none"))
		convert := func(id api.Cid) error {
			_, err := ops.Convert.Call(n.asCustomer(), via.Cluster().Operations(), ops.ConvertRequest{Cid: id, To: ops.ToErasure, Erasure: "3+1"})
			return err
		}
		if c.must(convert(base)); api.CodeOf(convert(shared)) != api.CodeForbidden {
			t.Error("a namespace takes the code of a shared pin")
		}
		update := api.PinOptions{PinUpdate: base, Origins: n.Origin.addresses()}
		next, err := via.Cluster().Pin(n.asCustomer(), api.PinRequest{Cid: n.offer("abce"), Options: update})
		if c.must(err); next.Pin.Sharding == nil || next.Pin.Sharding.Erasure != "" {
			t.Errorf("the new version has %+v, want replicated shards", next.Pin.Sharding)
		}
	})
}

func TestAllowedCodesNeedTheirCommandVersion(t *testing.T) {
	simulate(t, Options{Peers: 3, CommandVersion: api.PromisesSince - 1}, func(c *Cluster) {
		n, unmetered := c.newCodedNamespace("a"), c.newCodedNamespace(api.DefaultNamespace)
		if err := n.allow("none"); api.CodeOf(err) != api.CodeUnsupported {
			t.Errorf("got %v", err)
		}
		coded, whole := n.pin("abcd", "", api.PinOptions{}), unmetered.pin("abce", "", api.PinOptions{})
		time.Sleep(time.Minute)
		n.expect(api.ShardsStored, coded)
		n.expect("", whole)
	})
}
