package operation

import (
	"context"
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// testPeer is a Consensus and a Remote. A follower sends every request twice, as if the first response were lost.
type testPeer struct {
	registry         *Registry
	leader           *testPeer // nil on the leader
	role             Roles
	version          uint32
	applied, written uint64
	seen             []Header
	deposed          bool // the others have elected a new leader, which it does not know yet
}

func (p *testPeer) Ask(ctx context.Context, here func(context.Context) error, there func(context.Context, peer.ID) error, _ ...api.Code) error {
	if p.leader == nil {
		return here(ctx)
	}
	_ = there(ctx, "leader")
	return there(ctx, "leader")
}

func (p *testPeer) Leads() error {
	if p.leader != nil {
		return api.ErrNoLeader
	}
	return nil
}

func (p *testPeer) Certain(_ context.Context, refusal error) error {
	if p.deposed {
		return api.ErrNoLeader
	}
	return refusal
}

func (p *testPeer) AllowsVersion(_ context.Context, version uint32) error {
	if version > p.version {
		return api.Errorf(api.CodeUnsupported, "too new")
	}
	return nil
}

func (p *testPeer) Applied() uint64         { return p.applied }
func (p *testPeer) SawWrite(index uint64)   { p.written = index }
func (p *testPeer) CatchUp(context.Context) { p.applied = p.written }

func (p *testPeer) Operate(_ context.Context, _ peer.ID, h Header, in, out any) (uint64, error) {
	result, index, err := p.leader.registry.Serve(context.Background(), p.role, h, func(into any) error {
		*into.(*bool) = in.(bool)
		return nil
	})
	*out.(*string), _ = result.(string)
	return index, err
}

func (p *testPeer) handle(ctx context.Context, _ bool) (string, error) {
	p.seen = append(p.seen, Header{By: caller.Of(ctx), RequestID: RequestID(ctx)})
	p.applied = 7
	return "done", nil
}

func newPeer(leader *testPeer) *testPeer {
	p := &testPeer{leader: leader, role: Learners, version: 5}
	p.registry = NewRegistry(p, p)
	return p
}

// The request of touch says whether it writes.
type touchOp = Op[bool, string]

var (
	touch = touchOp{Name: "Test.Touch", Roles: Members, Since: 5, Scope: api.ScopePin, Reach: route.OneNamespace, Method: "GET", Path: "/touch",
		Variants: []Variant[bool]{{Flag: param.Whole[bool], Method: "POST", Path: "/touch"}}}
	tenant = api.Caller{Namespace: "acme", Token: "1", Scopes: api.NewScopes(api.ScopePin)}
)

func newFollower(op touchOp) (*testPeer, []Endpoint) {
	p := newPeer(newPeer(nil))
	p.leader.registry.Register(op.Bind(p.leader.handle))
	return p, p.registry.Register(op.Bind(p.handle))
}

func TestCallThroughFollower(t *testing.T) {
	p, _ := newFollower(touch)
	for _, write := range []bool{false, true} {
		out, err := touch.Call(api.WithCaller(t.Context(), tenant), p.registry, write)
		if out != "done" || err != nil || (p.applied == 7) != write {
			t.Errorf("write=%v: %q, %v, at index %d", write, out, err, p.applied)
		}
	}
	if seen := p.leader.seen; len(p.seen) > 0 || seen[0].By != tenant || seen[0] != seen[1] || seen[1] == seen[2] {
		t.Errorf("the leader saw %#v, the follower %#v", seen, p.seen)
	}
}

func TestCallIsDenied(t *testing.T) {
	ctx := api.WithCaller(t.Context(), tenant)
	check := func(ctx context.Context, name string, want api.Code, change func(*touchOp)) {
		op := touch
		change(&op)
		p, _ := newFollower(op)
		_, called := op.Call(ctx, p.registry, true)
		_, served := p.Operate(ctx, "leader", Header{Name: op.Name, By: caller.Of(ctx)}, true, new(string))
		if api.CodeOf(called) != want || api.CodeOf(served) != want || len(p.leader.seen) > 0 {
			t.Errorf("%s: %v; on the leader: %v; want %s", name, called, served, want)
		}
	}
	check(t.Context(), "no caller", api.CodeUnauthorized, func(*touchOp) {})
	check(caller.Self(ctx), "no scope declared", api.CodeForbidden, func(o *touchOp) { o.Scope = "" })
	check(ctx, "no roles declared", api.CodeForbidden, func(o *touchOp) { o.Roles = 0 })
	check(ctx, "another role", api.CodeForbidden, func(o *touchOp) { o.Roles = Voters })
	check(ctx, "another scope", api.CodeForbidden, func(o *touchOp) { o.Scope = api.ScopeAdmin })
	check(ctx, "held version", api.CodeUnsupported, func(o *touchOp) { o.Since = 6 })
	check(ctx, "bad request", api.CodeInvalid, func(o *touchOp) { o.Validate = func(bool) error { return api.ErrInvalid } })
	check(api.WithCaller(ctx, api.Caller{Namespace: api.AllNamespaces}), "all namespaces", api.CodeInvalid, func(*touchOp) {})

	p, _ := newFollower(touch)
	if _, _, err := touch.Execute(ctx, p.registry, Header{}, true); !errors.Is(err, api.ErrNoLeader) {
		t.Errorf("on a follower: %v", err)
	}
}

func TestFallbackOnlyIfTheLeaderLacksTheOperation(t *testing.T) {
	p, ctx := newPeer(newPeer(nil)), caller.Self(t.Context())
	p.registry.Register(touch.Bind(p.handle).WithFallback(func(context.Context, peer.ID, Header, bool) (string, uint64, error) { return "old", 3, nil }))
	if out, err := touch.Call(ctx, p.registry, true); out != "old" || err != nil || p.applied != 3 {
		t.Errorf("older leader: %q, %v, at index %d", out, err, p.applied)
	}
	p.leader.registry.Register(touch.Sampled(api.Errorf(api.CodeUnsupported, "the handler refuses")))
	if out, err := touch.Call(ctx, p.registry, true); api.CodeOf(err) != api.CodeUnsupported {
		t.Errorf("upgraded leader: %q, %v", out, err)
	}
}

func TestIdempotencyKeyBelongsToItsCaller(t *testing.T) {
	p, endpoints := newFollower(touch)
	idOf := func(by api.Caller) string {
		for _, err := range endpoints[1].Serve(api.WithCaller(t.Context(), by), Request{ID: func() (string, error) { return "key", nil }}) {
			if err != nil {
				t.Fatal(err)
			}
		}
		return p.leader.seen[len(p.leader.seen)-1].RequestID
	}
	if first, retry, other := idOf(tenant), idOf(tenant), idOf(api.Caller{}); first != retry || first == other {
		t.Errorf("request IDs: %s, its retry %s, another caller's %s", first, retry, other)
	}
}

type laggingPeer struct{ *testPeer }

func (laggingPeer) CatchUp(context.Context) {}

func TestReadBackFailsOnlyOnALaggingPeer(t *testing.T) {
	op := touch
	for _, op.ReadBack = range []bool{false, true} {
		p, _ := newFollower(op)
		p.registry.consensus = laggingPeer{p}
		if _, err := op.Call(caller.Self(t.Context()), p.registry, true); errors.Is(err, api.ErrUnknownOutcome) != op.ReadBack {
			t.Errorf("lagging, ReadBack=%v: %v", op.ReadBack, err)
		}
		p.registry.consensus = p
		if _, err := op.Call(caller.Self(t.Context()), p.registry, true); err != nil {
			t.Errorf("caught up, ReadBack=%v: %v", op.ReadBack, err)
		}
	}
}

// A leader that is cut off lacks what its successor has stored, so its "not found" must not reach the client.
func TestDeposedLeaderDoesNotRefuse(t *testing.T) {
	for _, c := range []struct {
		deposed, anyPeer bool
		want             error
	}{{false, false, api.ErrNotFound}, {true, false, api.ErrNoLeader}, {true, true, api.ErrNotFound}} {
		op, leader := touch, newPeer(nil)
		op.AnyPeer, leader.deposed = c.anyPeer, c.deposed
		leader.registry.Register(op.Bind(func(context.Context, bool) (string, error) { return "", api.ErrNotFound }))
		_, called := op.Call(caller.Self(t.Context()), leader.registry, true)
		_, served := newPeer(leader).Operate(t.Context(), "leader", Header{Name: op.Name, By: tenant}, true, new(string))
		if !errors.Is(called, c.want) || !errors.Is(served, c.want) {
			t.Errorf("deposed=%v, AnyPeer=%v: %s; forwarded: %s", c.deposed, c.anyPeer, api.CodeOf(called), api.CodeOf(served))
		}
	}
}
