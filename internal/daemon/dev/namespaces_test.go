package dev

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// TestNamespacesOnOnePeer runs the main cases of TestNamespaces quickly.
func TestNamespacesOnOnePeer(t *testing.T) {
	p := startPeers(t, 1, freeShift(t, 1))[0]
	for _, run := range []func(*testing.T, []Peer){testSharedCid, testForeignCid, testManagement, testRequests} {
		run(t, []Peer{p, p})
	}
}

// TestNamespaces runs its cases on one cluster, in order. Each has namespaces of its own.
func TestNamespaces(t *testing.T) {
	slow.Test(t)
	peers := startPeers(t, 2, freeShift(t, 2))
	for _, c := range []struct {
		name string
		run  func(*testing.T, []Peer)
	}{
		{"shared CID", testSharedCid}, {"foreign CID", testForeignCid}, {"own limits", testOwnLimits}, {"change feed", testChangeFeed},
		{"proxy", testProxy}, {"management", testManagement}, {"requests", testRequests}, {"replace", testReplace},
		{"request pages", testRequestPages}, {"request quota and scopes", testRequestLimits}, {"default requests", testDefaultRequests},
		{"replace absent", testReplaceAbsent}, {"listed names", testUnpinListedNames},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, peers) })
	}
}

// varying matches the parts of a response that differ between identical requests.
var varying = regexp.MustCompile(`"(timestamp|request_id)":"[^"]*"`)

// everything returns the responses to all reads of the REST API that concern id.
func (c tenant) everything(id api.Cid) string {
	var all strings.Builder
	for _, path := range []string{"/allocations", "/allocations?size=true", "/allocations/CID", "/pins", "/pins/CID", "/pins?cids=CID",
		"/pins?filter=pinned", "/pins/CID/explain", "/usage", "/namespaces", "/audit"} {
		status, text := c.call(c.peer.REST, "GET", strings.ReplaceAll(path, "CID", id.String()), "")
		if status != http.StatusOK {
			c.t.Errorf("GET %s: %d %s", path, status, text)
		}
		all.WriteString(text)
	}
	return all.String()
}

func testSharedCid(t *testing.T, peers []Peer) {
	ctx := t.Context()
	callers := map[string]tenant{"amber": newTenant(t, peers[0], "amber", api.NamespaceChange{}),
		"birch": newTenant(t, peers[1], "birch", api.NamespaceChange{}), "usual": newTenant(t, peers[1], "default", api.NamespaceChange{})}
	amber, birch, usual := callers["amber"], callers["birch"], callers["usual"]
	id := amber.store("content that three namespaces pin")
	for name, c := range callers {
		origins := must(api.ParseOrigins([]string{"/ip4/127.0.0.1/tcp/1/tls/sni/" + name + "/ws/p2p/" + peers[0].ID}))
		c.pinAndWait(id, api.PinOptions{Name: name, Metadata: map[string]string{name: name}, Origins: origins(t)})
	}
	for name, c := range callers {
		seen := c.everything(id)
		for other := range callers {
			if strings.Contains(seen, other) != (other == name) {
				t.Errorf("%s, looking for %q, sees:\n%s", name, other, seen)
			}
		}
		if usage := must(c.Usage(ctx, api.PinFilter{}))(t); usage.Content.Pins != 1 || usage.Content.Bytes == 0 {
			t.Errorf("%s uses %+v", name, usage.Content)
		}
		if proof := must(c.Prove(ctx, api.Challenge{Cid: id}))(t); len(proof.Peers) == 0 {
			t.Errorf("%s got no proof", name)
		}
	}
	all := connectAs(t, peers[0], api.Token{}).In(api.AllNamespaces)
	if pin := must(all.Allocation(ctx, id))(t); len(pin.Origins) != 3 {
		t.Errorf("the placement record has the origins %v", pin.Origins)
	}
	must(amber.Unpin(ctx, id))(t)
	must(usual.Unpin(ctx, id))(t)
	must(amber.WaitFor(ctx, id, api.StatusUnpinned, 0, time.Millisecond))(t)
	if status := must(birch.Status(ctx, id, false))(t); status.Name != "birch" || status.PeerMap[peers[0].ID].Status != api.StatusPinned {
		t.Errorf("after the others unpinned: %+v", status)
	}
	must(birch.Unpin(ctx, id))(t)
	_, err := all.Allocation(ctx, id)
	wantCode(t, "after the last unpin", err, api.CodeNotFound)
}

// A CID that only another namespace has looks exactly like one that nobody has.
func testForeignCid(t *testing.T, peers []Peer) {
	owner := newTenant(t, peers[0], "owner", api.NamespaceChange{})
	foreign, unknown := owner.store("pinned by another namespace"), owner.store("pinned by nobody")
	owner.pinAndWait(foreign, api.PinOptions{Name: "secret"})
	for _, c := range []tenant{newTenant(t, peers[1], "curious", api.NamespaceChange{}), newTenant(t, peers[1], "default", api.NamespaceChange{})} {
		for _, request := range []string{"GET /allocations/CID", "GET /pins/CID", "GET /pins/CID?local=true", "GET /pins?cids=CID",
			"GET /pins?cids=CID&filter=stuck", "GET /pins/CID/explain", "POST /pins/CID/recover", "DELETE /pins/CID",
			"DELETE /pins/CID?dry-run=true"} {
			respond := func(id api.Cid) string {
				method, path, _ := strings.Cut(strings.ReplaceAll(request, "CID", id.String()), " ")
				status, text := c.call(c.peer.REST, method, path, "")
				return fmt.Sprint(status, " ", varying.ReplaceAllString(strings.ReplaceAll(text, id.String(), "CID"), ""))
			}
			if a, b := respond(foreign), respond(unknown); a != b || a[0] == '5' || strings.HasPrefix(a, "403") || strings.HasPrefix(a, "400") {
				t.Errorf("%s in %s:\nforeign: %s\nunknown: %s", request, c.token.Namespace, a, b)
			}
		}
		_, err := c.Prove(t.Context(), api.Challenge{Cid: foreign})
		wantCode(t, "proof", err, api.CodeNotFound)
		if pins := must(collect(c.StatusAll(t.Context(), api.StatusQuery{})))(t); len(pins) > 0 {
			t.Errorf("%s lists %+v", c.token.Namespace, pins)
		}
	}
	admin := connectAs(t, peers[1], api.Token{})
	must(admin.WaitFor(t.Context(), foreign, api.StatusUnpinned, 0, time.Millisecond))(t) // as after 'pin rm --wait'
	if status := must(admin.In(api.AllNamespaces).Status(t.Context(), foreign, false))(t); status.Namespace != "owner" {
		t.Errorf("an administrator sees %+v", status)
	}
	must(admin.Explain(t.Context(), foreign))(t)
	if n := must(admin.Count(t.Context(), api.PinFilter{}))(t); n != 0 {
		t.Errorf("the default namespace has %d pins", n)
	}
}

// The status of a claim follows its own options, even if another namespace keeps more of the content.
func testOwnLimits(t *testing.T, peers []Peer) {
	ctx, little := t.Context(), uint64(20)
	rich, poor := newTenant(t, peers[0], "rich", api.NamespaceChange{}), newTenant(t, peers[1], "poor", api.NamespaceChange{MaxBytes: &little})
	shallow := newTenant(t, peers[1], "shallow", api.NamespaceChange{})
	id := rich.store("more content than the quota of one namespace allows")
	must(poor.Pin(ctx, id, api.PinOptions{}))(t)
	eventually(t, "the request has failed", func() bool { return poor.pinning(200, "GET", "?status=failed", "").Count == 1 })
	failed := must(collect(poor.StatusAll(ctx, api.StatusQuery{Filter: api.StatusPinError})))(t)
	if len(failed) != 1 || !strings.Contains(failed[0].PeerMap[peers[0].ID].Error, "quota") {
		t.Errorf("over the quota: %+v", failed)
	}
	if retried := must(collect(rich.RecoverAll(ctx, false)))(t); len(retried) != 0 {
		t.Errorf("another namespace recovered %+v", retried)
	}
	if retried := must(collect(poor.RecoverAll(ctx, false)))(t); len(retried) != 1 {
		t.Errorf("recovered %+v", retried)
	}
	rich.pinAndWait(id, api.PinOptions{ReplicationFactorMin: len(peers), ReplicationFactorMax: len(peers)})
	shallow.pinAndWait(id, api.PinOptions{Mode: api.ModeDirect})
	var sized []api.SizedPin
	eventually(t, "a holder has measured the direct pin", func() bool {
		sized = must(collect(shallow.Sizes(ctx, api.PinFilter{})))(t)
		return len(sized) != 1 || sized[0].Blocks != nil
	})
	if len(sized) != 1 || *sized[0].Blocks != 1 {
		t.Errorf("a direct pin has the sizes %+v", sized)
	}
	if pinned := must(collect(poor.StatusAll(ctx, api.StatusQuery{Filter: api.StatusPinned})))(t); len(pinned) > 0 {
		t.Errorf("pinned only because of another namespace: %+v", pinned)
	}
}

func testChangeFeed(t *testing.T, peers []Peer) {
	quiet, busy := newTenant(t, peers[1], "quiet", api.NamespaceChange{}), newTenant(t, peers[0], "busy", api.NamespaceChange{})
	first, other, last := quiet.store("first"), quiet.store("other"), quiet.store("last")
	start := must(quiet.Pin(t.Context(), first, api.PinOptions{Name: "mine"}))(t).Index
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var seen []string
	for change, err := range quiet.Changes(ctx, start-1, true) {
		seen = append(seen, must(change, err)(t).Cid.String()+" "+change.Pin.Name)
		if len(seen) > 1 {
			break
		}
		must(busy.Pin(ctx, other, api.PinOptions{}))(t)
		must(busy.Pin(ctx, first, api.PinOptions{Name: "theirs"}))(t)
		must(quiet.Pin(ctx, last, api.PinOptions{Name: "mine"}))(t)
	}
	if want := []string{first.String() + " mine", last.String() + " mine"}; !slices.Equal(seen, want) {
		t.Errorf("got %v, want %v", seen, want)
	}
	// A follower ends with its token.
	var ended error
	for change, err := range quiet.Changes(ctx, start-1, true) {
		if ended = err; err == nil && change.Cid == last {
			admin := connectAs(t, peers[1], api.Token{})
			must(0, admin.RevokeToken(ctx, quiet.token.ID))(t)
			must(admin.In("quiet").Pin(ctx, other, api.PinOptions{}))(t)
		}
		if change.Cid == other {
			t.Fatal("a revoked token received a change")
		}
	}
	wantCode(t, "following with a revoked token", ended, api.CodeUnauthorized)
}

func testProxy(t *testing.T, peers []Peer) {
	mine, theirs := newTenant(t, peers[0], "proxy-a", api.NamespaceChange{}), newTenant(t, peers[0], "proxy-b", api.NamespaceChange{})
	ipfs := func(c tenant, command string) string {
		_, text := c.call(c.peer.Proxy, "POST", "/api/v0/"+command, "")
		return text
	}
	old, leaf, next := mine.store("the first block.and a second one"), mine.store("the first block."), mine.store("the next version")
	mine.pinAndWait(old, api.PinOptions{})
	for _, command := range []string{"pin/ls", "pin/ls?type=indirect", "pin/ls?arg=" + leaf.String()} {
		if text := ipfs(mine, command); !strings.Contains(text, leaf.String()) || !strings.Contains(text, `"indirect`) {
			t.Errorf("%s: %s", command, text)
		}
		if text := ipfs(theirs, command); strings.Contains(text, old.String()) || strings.Contains(text, `"indirect`) {
			t.Errorf("%s in another namespace: %s", command, text)
		}
	}
	theirs.pinAndWait(leaf, api.PinOptions{})
	if _, text := theirs.call(peers[0].REST, "DELETE", "/pins/"+leaf.String()+"?dry-run=true", ""); !strings.Contains(text, `"last_copy":true`) {
		t.Errorf("a preview shows another namespace's pin: %s", text)
	}
	theirs.pinAndWait(old, api.PinOptions{})
	if text := ipfs(mine, "pin/update?arg="+old.String()+"&arg="+next.String()); !strings.Contains(text, `"Pins"`) {
		t.Fatalf("pin update: %s", text)
	}
	if pins := must(collect(mine.Allocations(t.Context(), api.PinFilter{})))(t); len(pins) != 1 || pins[0].Cid != next {
		t.Errorf("after the update: %+v", pins)
	}
	must(theirs.Allocation(t.Context(), old))(t)
}

func testManagement(t *testing.T, peers []Peer) {
	ctx, admin := t.Context(), connectAs(t, peers[0], api.Token{})
	customer := newTenant(t, peers[1], "customer", api.NamespaceChange{})
	read, all := api.NewScopes(api.ScopeRead), api.NewScopes(api.ScopeAdmin)
	for _, name := range []string{"default", "nowhere"} {
		_, err := customer.Namespace(ctx, name)
		wantCode(t, "namespace "+name, err, api.CodeForbidden)
		_, err = collect(customer.Audit(ctx, api.AuditQuery{Namespace: name}))
		wantCode(t, "audit of "+name, err, api.CodeForbidden)
	}
	for code, tokens := range map[api.Code][]api.Token{
		api.CodeNotFound: {{Namespace: "nowhere", Scopes: read}},
		api.CodeInvalid: {{Namespace: "customer"}, {Namespace: "customer", Scopes: all}, {Namespace: "*", Scopes: read},
			{Namespace: "customer", Scopes: read, Name: "a\nb"}, {Namespace: "customer", Scopes: read, ExpiresAt: time.Unix(1, 0)}},
	} {
		for _, token := range tokens {
			_, err := admin.CreateToken(ctx, token)
			wantCode(t, fmt.Sprintf("%+v", token), err, code)
		}
	}
	deputy := connectAs(t, peers[1], must(admin.CreateToken(ctx, api.Token{Namespace: "default", Scopes: all, ExpiresAt: time.Now().Add(time.Hour)}))(t))
	for _, expiry := range []time.Time{{}, time.Now().Add(2 * time.Hour)} {
		_, err := deputy.CreateToken(ctx, api.Token{Namespace: "default", Scopes: read, ExpiresAt: expiry})
		wantCode(t, "a token that outlives its creator", err, api.CodeForbidden)
	}
	if child := must(deputy.CreateToken(ctx, api.Token{Namespace: "default", Scopes: read, ExpiresAt: deputy.token.ExpiresAt}))(t); child.Creator != "token:"+deputy.token.ID {
		t.Errorf("created by %q", child.Creator)
	}
	must(customer.CreateUploadURL(ctx, api.NewAddParams(), time.Hour))(t)
	if tokens := must(collect(admin.Tokens(ctx, "customer")))(t); len(tokens) != 1 || tokens[0].ID != customer.token.ID || tokens[0].Secret != "" {
		t.Errorf("tokens: %+v", tokens)
	}
	id := customer.store("audited")
	must(customer.Pin(ctx, id, api.PinOptions{}))(t)
	must(deputy.In("customer").Unpin(ctx, id))(t)
	full, own := must(collect(admin.Audit(ctx, api.AuditQuery{Cid: id})))(t), must(collect(customer.Audit(ctx, api.AuditQuery{Cid: id})))(t)
	if len(full) != 2 || len(own) != 2 || own[0] != full[0] || own[1].From != "" || own[1].Token != deputy.token.ID {
		t.Errorf("the administrator's audit: %+v\nthe customer's: %+v", full, own)
	}
	must(0, admin.RemoveNamespace(ctx, "customer", false))(t)
	successor := newTenant(t, peers[1], "customer", api.NamespaceChange{})
	if records := must(collect(successor.Audit(ctx, api.AuditQuery{Cid: id})))(t); len(records) > 0 {
		t.Errorf("a new namespace of the same name sees %+v", records)
	}
}
