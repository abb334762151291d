package dev

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// publishName points the name of the peer's own key to path, and returns the name.
func publishName(t *testing.T, p Peer, path string) string {
	t.Helper()
	status, body := connectAs(t, p, api.Token{}).call(p.Proxy, "POST", "/api/v0/name/publish?arg="+path, "")
	var published struct{ Name string }
	if err := json.Unmarshal([]byte(body), &published); err != nil || status != 200 {
		t.Fatalf("name/publish: %d %s", status, body)
	}
	return "/ipns/" + published.Name
}

func (c tenant) awaitFollow(name string, state api.FollowState, versions int) (f api.Follow) {
	c.t.Helper()
	eventually(c.t, "the follow is "+string(state), func() bool {
		f = must(c.Follow(c.t.Context(), name))(c.t)
		return f.State == state && len(f.Versions) == versions
	})
	return f
}

func TestFollowsOfNamespaces(t *testing.T) {
	p, ctx := startPeers(t, 1, freeShift(t, 1))[0], t.Context()
	a, b := newTenant(t, p, "a", api.NamespaceChange{MaxBytes: new(uint64(2000))}), newTenant(t, p, "b", api.NamespaceChange{})
	admin, ownAdmin := connectAs(t, p, api.Token{}), adminIn(t, p, "a")
	first, second := a.store("first"), a.store("second")
	spec := api.FollowSpec{Name: publishName(t, p, "/ipfs/"+first.String())}
	a.pinAndWait(first, api.PinOptions{Name: "my own"})
	must(a.AddFollow(ctx, spec))(t)
	a.awaitFollow(spec.Name, api.FollowCurrent, 1)
	testRefusedFollows(t, a, b, spec)

	publishName(t, p, "/ipfs/"+second.String())
	must(ownAdmin.CheckFollow(ctx, spec.Name))(t)
	if f := a.awaitFollow(spec.Name, api.FollowCurrent, 1); f.Target != second || must(a.Allocation(ctx, first))(t).Name != "my own" {
		t.Errorf("the follow has %+v, and the user's pin must stay", f)
	}

	wantEventsOnce(t, a, second)

	var text strings.Builder
	for i := range 200 {
		text.WriteString(strings.Repeat("x", i%7) + string(rune('一'+i)) + " distinct blocks")
	}
	large := a.store(text.String())
	publishName(t, p, "/ipfs/"+large.String())
	must(ownAdmin.CheckFollow(ctx, spec.Name))(t)
	if f := a.awaitFollow(spec.Name, api.FollowFailing, 2); !a.hasPin(second) {
		t.Errorf("a version over the quota replaced the complete one: %+v", f)
	}
	must(admin.UpdateNamespace(ctx, "a", api.NamespaceChange{MaxBytes: new(uint64(1 << 20))}))(t)
	a.awaitFollow(spec.Name, api.FollowCurrent, 1)

	spec.Options.MaxSize = 100 // the namespace a has already fetched more
	must(b.AddFollow(ctx, spec))(t)
	eventually(t, "the size is refused", func() bool { return strings.Contains(must(b.Follow(ctx, spec.Name))(t).LastError, "max-size") })
	spec.Options.MaxSize, spec.Reset.Clear = 0, []string{"max-size"}
	must(b.AddFollow(ctx, spec))(t)
	b.awaitFollow(spec.Name, api.FollowCurrent, 1)
	if err := b.RemoveFollow(ctx, spec.Name, true); err != nil || !b.hasPin(large) {
		t.Errorf("removing a follow but not its pins: %v", err)
	}

	if err := admin.RemoveNamespace(ctx, "a", true); err != nil {
		t.Fatal(err)
	}
	if left := must(collect(adminIn(t, p, api.AllNamespaces).Follows(ctx)))(t); len(left) > 0 {
		t.Errorf("follows are left: %+v", left)
	}
}

// wantEventsOnce expects that a complete version was accepted and pinned once.
func wantEventsOnce(t *testing.T, c tenant, version api.Cid) {
	var got []api.EventType
	eventually(t, "the version has pin.pinned", func() bool {
		got = nil
		for _, e := range must(collect(c.Events(t.Context(), api.EventQuery{Oldest: true, NoFollow: true})))(t) {
			if e.Cid == version {
				got = append(got, e.Type)
			}
		}
		return slices.Contains(got, api.EventPinPinned)
	})
	if !slices.Equal(got, []api.EventType{api.EventPinAccepted, api.EventPinPinned}) {
		t.Errorf("the version has the events %v", got)
	}
}

func adminIn(t *testing.T, p Peer, namespace string) *client.Client {
	return must(client.New(client.Config{Addrs: []string{p.REST}, Namespace: namespace}))(t)
}

// testRefusedFollows expects that a follows spec, and that b does not.
func testRefusedFollows(t *testing.T, a, b tenant, spec api.FollowSpec) {
	ctx := t.Context()
	for what, test := range map[string]struct {
		spec api.FollowSpec
		want api.Code
	}{
		"a short interval":          {api.FollowSpec{Name: spec.Name, IntervalSeconds: 5}, api.CodeForbidden},
		"placement":                 {api.FollowSpec{Name: spec.Name, Options: api.PinOptions{Avoid: []string{"zone=a"}}}, api.CodeForbidden},
		"DNSLink on a private peer": {api.FollowSpec{Name: "site.test"}, api.CodeUnsupported},
	} {
		_, err := a.AddFollow(ctx, test.spec)
		wantCode(t, what, err, test.want)
	}
	_, err := a.AddFollow(ctx, api.FollowSpec{Name: spec.Name, Options: api.PinOptions{ReplicationFactorMin: 9, ReplicationFactorMax: 9}})
	if api.CodeOf(err) != api.CodeNotEnoughPeers || !strings.Contains(err.Error(), "each pin needs at least 9 peers") {
		t.Errorf("too many replicas: %v", err)
	}
	_, err = b.Follow(ctx, spec.Name)
	wantCode(t, "another namespace's follow", err, api.CodeNotFound)
	wantCode(t, "removing another namespace's follow", b.RemoveFollow(ctx, spec.Name, false), api.CodeNotFound)
	wantCode(t, "removing without unpin", a.withScopes(api.ScopeRead, api.ScopePin).RemoveFollow(ctx, spec.Name, false), api.CodeForbidden)
	if ofA, ofB := must(collect(a.Follows(ctx)))(t), must(collect(b.Follows(ctx)))(t); len(ofA) != 1 || len(ofB) != 0 || len(ofA[0].Options.Avoid) > 0 {
		t.Errorf("a sees %+v, and b sees %+v", ofA, ofB)
	}
}
