package dev

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// follower reads one stream of events.
type follower struct {
	t    testing.TB
	next func() (api.Event, error, bool)
}

// follow opens a stream that begins with the caller's next event.
func (c tenant) follow(filter api.EventFilter) follower {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	var now api.EventID
	must(collect(c.Events(ctx, api.EventQuery{NoFollow: true}, client.EventOptions{Connected: func(at api.EventID) { now = at }})))(c.t)
	next, stop := iter.Pull2(c.Events(ctx, api.EventQuery{EventFilter: filter, After: now}))
	c.t.Cleanup(func() { cancel(); stop() })
	return follower{c.t, next}
}

// want reads the next events, each given as its type, namespace and name or quota, and returns the last.
func (f follower) want(texts ...string) (last api.Event) {
	f.t.Helper()
	for _, want := range texts {
		e, err, _ := f.next()
		if got := strings.TrimSpace(fmt.Sprint(e.Type, " ", e.Namespace, " ", e.Name+e.Quota)); got != want || err != nil {
			f.t.Fatalf("got the event %q (%v), want %q", got, err, want)
		}
		last = e
	}
	return last
}

func TestEvents(t *testing.T) {
	p := startPeers(t, 1, freeShift(t, 1))[0]
	admin, ctx := connectAs(t, p, api.Token{}), t.Context()
	a, b := newTenant(t, p, "a", api.NamespaceChange{MaxPins: new(uint64(1))}), newTenant(t, p, "b", api.NamespaceChange{})
	ofA, ofB, ofAll := a.follow(api.EventFilter{}), b.follow(api.EventFilter{}),
		admin.follow(api.EventFilter{Namespace: api.AllNamespaces, Types: []api.EventType{api.EventPinPinned}})
	id := a.store("content that two namespaces pin")

	// This pin stays failed when the content is fetched for another.
	must(b.Pin(ctx, id, api.PinOptions{Name: "small", MaxSize: 1}))(t)
	if failed := ofB.want("pin.accepted b small", "pin.failed b small"); failed.Reason != string(api.ReasonTooLarge) {
		t.Errorf("the event is %+v", failed)
	}
	must(a.Pin(ctx, id, api.PinOptions{Name: "of a"}))(t)
	pinned := ofA.want("pin.accepted a of a", "quota.reached a max_pins", "pin.pinned a of a")
	if status := must(a.Status(ctx, id, false))(t).PeerMap[p.ID]; pinned.Cid != id || pinned.Bytes != status.Bytes || status.Status != api.StatusPinned {
		t.Errorf("the event is %+v, and the status %+v", pinned, status)
	}

	// Another namespace gets its own events for complete content, and sees none of the first.
	request := b.pinning(202, "POST", "", fmt.Sprintf(`{"cid":"%s","name":"of b"}`, id))
	if got := ofB.want("pin.accepted b of b", "pin.pinned b of b"); got.RequestID != request.RequestID {
		t.Errorf("the event has the requestid %q, want %q", got.RequestID, request.RequestID)
	}
	must(a.Unpin(ctx, id))(t)
	ofA.want("pin.unpinned a of a", "quota.cleared a max_pins")
	ofAll.want("pin.pinned a of a", "pin.pinned b of b")
	past := must(collect(a.Events(ctx, api.EventQuery{Oldest: true, NoFollow: true})))(t)
	if len(past) != 5 || slices.ContainsFunc(past, func(e api.Event) bool { return e.Namespace != "a" }) {
		t.Errorf("the past events of a: %+v", past)
	}
	testRefusedEvents(t, admin, a, pinned.ID)

	// Neither a revoked token nor a new namespace with the same name gets further.
	if err := admin.RemoveNamespace(ctx, "a", true); err != nil {
		t.Fatal(err)
	}
	_, err, _ := ofA.next()
	wantCode(t, "the stream of a revoked token", err, api.CodeUnauthorized)
	if past := must(collect(newTenant(t, p, "a", api.NamespaceChange{}).Events(ctx, api.EventQuery{Oldest: true, NoFollow: true})))(t); len(past) > 0 {
		t.Errorf("a new namespace sees %+v", past)
	}
}

func testRefusedEvents(t *testing.T, admin, customer tenant, valid api.EventID) {
	monitor := connectAs(t, admin.peer, must(admin.CreateToken(t.Context(),
		api.Token{Namespace: api.DefaultNamespace, Scopes: api.NewScopes(api.ScopeMetrics)}))(t))
	foreign, future := valid, valid
	foreign.Cluster ^= 2
	future.Index += 1000
	for _, c := range []struct {
		by    tenant
		query string
		want  int
	}{
		{customer, "type=alert", 403}, {customer, "type=pin,peer", 403}, {customer, "namespace=b", 403}, {customer, "namespace=*", 403},
		{monitor, "type=alert", 200}, {monitor, "type=pin", 403}, {monitor, "type=repair", 403},
		{admin, "namespace=missing", 404}, {admin, "after=" + foreign.String(), 400}, {admin, "after=" + future.String(), 400},
	} {
		if status, body := c.by.call(admin.peer.REST, "GET", "/events?follow=false&"+c.query, ""); status != c.want {
			t.Errorf("%s with %s: %d %s, want %d", c.query, c.by.token.Scopes, status, body, c.want)
		}
	}
}
