package dev

import (
	"encoding/binary"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

const anyStatus = "?status=queued,pinning,pinned,failed"

func pinBody(id api.Cid, name string) string { return fmt.Sprintf(`{"cid": %q, "name": %q}`, id, name) }

// rawCid returns a CID whose content every peer has if hash is multihash.IDENTITY, and none otherwise.
func rawCid(t testing.TB, hash, key uint64) api.Cid {
	return api.NewCid(cid.NewCidV1(cid.Raw, must(multihash.Sum(binary.BigEndian.AppendUint64(nil, key), hash, -1))(t)))
}

// requestIDs lists the caller's requests, newest first.
func (c tenant) requestIDs(query string) (ids []string) {
	c.t.Helper()
	list := c.pinning(200, "GET", query, "")
	for _, result := range list.Results {
		ids = append(ids, result.RequestID)
	}
	if list.Count != len(ids) {
		c.t.Errorf("%s: count %d with the results %v", query, list.Count, ids)
	}
	return ids
}

func (c tenant) wantRequests(query string, want ...string) {
	c.t.Helper()
	if got := c.requestIDs(query); !slices.Equal(got, want) {
		c.t.Errorf("%s lists %v, want %v", query, got, want)
	}
}

func (c tenant) hasPin(id api.Cid) bool {
	_, err := c.Allocation(c.t.Context(), id)
	return api.CodeOf(err) != api.CodeNotFound
}

// Two requests for one CID are independent, through whichever peer.
func testRequests(t *testing.T, peers []Peer) {
	a, stranger := newTenant(t, peers[0], "requests", api.NamespaceChange{}), newTenant(t, peers[0], "stranger", api.NamespaceChange{})
	b, id := connectAs(t, peers[1], a.token), a.store("requested twice")
	first := a.pinning(202, "POST", "", pinBody(id, "first"), "Idempotency-Key", "k")
	second := b.pinning(202, "POST", "", pinBody(id, "second"))
	if first.RequestID == second.RequestID || first.Created >= second.Created {
		t.Fatalf("%+v and %+v", first, second)
	}
	if again := b.pinning(202, "POST", "", pinBody(id, "first"), "Idempotency-Key", "k"); again.RequestID != first.RequestID {
		t.Errorf("a retry got %+v", again)
	}
	eventually(t, "both are pinned", func() bool { return len(a.requestIDs("")) == 2 })
	b.wantRequests("?cid="+id.String(), second.RequestID, first.RequestID)
	b.wantRequests("?name=first", first.RequestID)
	b.wantRequests("?name=SEC&match=ipartial", second.RequestID)
	b.wantRequests("?status=queued,pinning,failed")
	if got := b.pinning(200, "GET", "/"+first.RequestID, ""); got.Created != first.Created || got.Pin.Name != "first" || got.Status != "pinned" {
		t.Errorf("the first request is now %+v", got)
	}
	if got := b.pinning(200, "GET", "/"+id.String(), ""); got.RequestID != second.RequestID {
		t.Errorf("the CID addresses %+v", got)
	}
	stranger.wantRequests(anyStatus + "&cid=" + id.String())
	for _, path := range []string{first.RequestID, id.String(), id.String() + ".", "nonsense"} {
		stranger.pinning(404, "GET", "/"+path, "")
		stranger.pinning(404, "DELETE", "/"+path, "")
		stranger.pinning(404, "POST", "/"+path, pinBody(id, ""))
	}
	b.pinning(202, "DELETE", "/"+second.RequestID, "")
	a.pinning(404, "GET", "/"+second.RequestID, "")
	a.wantRequests("", first.RequestID)
	a.pinning(202, "DELETE", "/"+first.RequestID, "")
	if b.hasPin(id) {
		t.Error("the CID is pinned without a request")
	}
}

func testReplace(t *testing.T, peers []Peer) {
	c := newTenant(t, peers[1], "replace", api.NamespaceChange{})
	from, to, missing := rawCid(t, multihash.IDENTITY, 1), rawCid(t, multihash.IDENTITY, 2), rawCid(t, multihash.SHA2_256, 3)
	kept, old := c.pinning(202, "POST", "", pinBody(from, "kept")), c.pinning(202, "POST", "", pinBody(from, "old"))
	next := c.pinning(202, "POST", "/"+from.String(), pinBody(missing, "next"), "Idempotency-Key", "k")
	if again := c.pinning(202, "POST", "/"+from.String(), pinBody(missing, "next"), "Idempotency-Key", "k"); again.RequestID != next.RequestID {
		t.Errorf("a retry got %+v", again)
	}
	c.pinning(404, "GET", "/"+old.RequestID, "")
	c.pinning(404, "POST", "/"+old.RequestID, pinBody(to, ""))
	c.wantRequests(anyStatus, next.RequestID, kept.RequestID)
	c.wantRequests("?status=queued,pinning,failed&name=next", next.RequestID)
	c.pinning(202, "DELETE", "/"+kept.RequestID, "")
	if !c.hasPin(from) {
		t.Error("the old content was released before its replacement is complete")
	}
	// The replacement is replaced before it completes, and then that is replaced with its own CID.
	third := c.pinning(202, "POST", "/"+next.RequestID, pinBody(to, "third"))
	last := c.pinning(202, "POST", "/"+third.RequestID, pinBody(to, "last"), "Idempotency-Key", "k")
	c.wantRequests(anyStatus, last.RequestID)
	eventually(t, "only the last claim remains", func() bool { return must(c.Namespace(t.Context(), "replace"))(t).Usage.Pins == 1 })
	if again := c.pinning(202, "POST", "/"+third.RequestID, pinBody(to, "last"), "Idempotency-Key", "k"); again.RequestID != last.RequestID {
		t.Errorf("a late retry got %+v", again)
	}
	if c.hasPin(from) || c.hasPin(missing) || !c.hasPin(to) {
		t.Errorf("pinned: %+v", must(collect(c.Allocations(t.Context(), api.PinFilter{})))(t))
	}
	// Replacing a protected pin with its own CID takes no copies from it.
	must(c.PinPath(t.Context(), from.String(), api.PinOptions{Protect: true, ReplicationFactorMin: 2, ReplicationFactorMax: 2}, false))(t)
	c.pinning(202, "POST", "/"+from.String(), fmt.Sprintf(`{"cid": %q, "meta": {"holdfast-replication": "1"}}`, from))
	eventually(t, "the pin is replaced", func() bool { return must(c.Namespace(t.Context(), "replace"))(t).Usage.Pins == 2 })
	if pin := must(c.Allocation(t.Context(), from))(t); pin.ReplicationFactorMin != 2 || !pin.Protect {
		t.Errorf("the replacement is %+v", pin)
	}
}

// Requests that never got their content leave room for the next, even in the smallest quota.
func testReplaceAbsent(t *testing.T, peers []Peer) {
	c := newTenant(t, peers[1], "absent", api.NamespaceChange{MaxPins: new(uint64(1)), MaxPending: new(uint64(1))})
	last := c.pinning(202, "POST", "", pinBody(rawCid(t, multihash.SHA2_256, 10), "site"))
	for key := range uint64(4) {
		last = c.pinning(202, "POST", "/"+last.RequestID, pinBody(rawCid(t, multihash.SHA2_256, 11+key), "site"))
	}
	last = c.pinning(202, "POST", "/"+last.RequestID, pinBody(rawCid(t, multihash.IDENTITY, 20), "site"))
	c.wantRequests(anyStatus, last.RequestID)
	eventually(t, "only the last request counts", func() bool {
		usage := must(c.Namespace(t.Context(), "absent"))(t).Usage
		return usage.Pins == 1 && usage.Pending == 0
	})
}

// Paging by created returns each request once, with the exact count.
func testRequestPages(t *testing.T, peers []Peer) {
	c := newTenant(t, peers[0], "pages", api.NamespaceChange{})
	var want, got []string
	for i := range uint64(12) {
		want = append(want, c.pinning(202, "POST", "", pinBody(rawCid(t, multihash.IDENTITY, 10+i%3), "")).RequestID)
	}
	c.pinning(202, "POST", "", pinBody(rawCid(t, multihash.SHA2_256, 20), "never pinned"))
	slices.Reverse(want)
	eventually(t, "all are pinned", func() bool { return len(c.requestIDs("?limit=100")) == len(want) })
	for before := ""; len(got) < len(want); {
		page := c.pinning(200, "GET", "?limit=5"+before, "")
		if page.Count != len(want)-len(got) || len(page.Results) == 0 {
			t.Fatalf("after %d results: %+v", len(got), page)
		}
		for _, result := range page.Results {
			got, before = append(got, result.RequestID), "&before="+url.QueryEscape(result.Created)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func testRequestLimits(t *testing.T, peers []Peer) {
	one, admin := uint64(1), connectAs(t, peers[0], api.Token{})
	c, body := newTenant(t, peers[0], "limited", api.NamespaceChange{MaxPins: &one}), pinBody(rawCid(t, multihash.IDENTITY, 30), "")
	path := "/" + c.pinning(202, "POST", "", body).RequestID
	if refusal := c.pinning(409, "POST", "", body); refusal.Error.Reason != "INSUFFICIENT_FUNDS" {
		t.Errorf("over the quota: %+v", refusal)
	}
	if _, text := admin.call(peers[0].REST, "GET", "/metrics", ""); !strings.Contains(text, "\nholdfast_quota_refusals_total 1\n") {
		t.Error("the refusal was not counted")
	}
	for scopes, refused := range map[string][][2]string{
		"pin,unpin,add": {{"GET", ""}, {"GET", path}},
		"read,unpin":    {{"POST", ""}, {"POST", path}},
		"read,pin":      {{"DELETE", path}, {"POST", path}, {"GET", "?namespace=default"}},
	} {
		token := must(admin.CreateToken(t.Context(), api.Token{Namespace: "limited", Scopes: must(api.ParseScopes(scopes))(t)}))(t)
		for _, request := range refused {
			connectAs(t, peers[1], token).pinning(403, request[0], request[1], body)
		}
	}
	admin.wantRequests(anyStatus+"&namespace=limited", path[1:])
}

// In the default namespace, requests and the pins of the REST API see each other.
func testDefaultRequests(t *testing.T, peers []Peer) {
	c, id := connectAs(t, peers[1], api.Token{}), rawCid(t, multihash.IDENTITY, 40)
	c.pinAndWait(id, api.PinOptions{Name: "plain"})
	plain := c.pinning(200, "GET", "/"+id.String(), "")
	request := c.pinning(202, "POST", "", pinBody(id, "remote"))
	if got := c.pinning(200, "GET", "/"+id.String(), ""); got.RequestID != id.String() || got.Created != plain.Created || got.Pin.Name != "plain" {
		t.Errorf("the pin was %+v and is %+v", plain, got)
	}
	c.wantRequests(anyStatus, request.RequestID, id.String())
	if statuses := must(collect(c.StatusAll(t.Context(), api.StatusQuery{})))(t); len(statuses) != 1 || statuses[0].Name != "remote" {
		t.Errorf("statuses: %+v", statuses)
	}
	next := c.pinning(202, "POST", "/"+id.String(), pinBody(rawCid(t, multihash.IDENTITY, 41), "next"))
	c.wantRequests(anyStatus, next.RequestID, request.RequestID)
	must(c.Unpin(t.Context(), id))(t)
	c.wantRequests(anyStatus, next.RequestID)

	// With enough pins of its own, the default namespace lists statuses by merging those of all pins.
	for key := range uint64(10) {
		must(c.Pin(t.Context(), rawCid(t, multihash.IDENTITY, 50+key), api.PinOptions{}))(t)
	}
	if statuses := must(collect(c.StatusAll(t.Context(), api.StatusQuery{})))(t); len(statuses) != 11 {
		t.Errorf("statuses: %+v", statuses)
	}
}

// Below the command version of claims, the request ID is the CID and namespaces are unsupported.
func TestRequestsOnHeldVersion(t *testing.T) {
	c := connectAs(t, startPeersWith(t, 1, freeShift(t, 1), map[string]string{"CLUSTER_CLUSTER_HOLD_VERSION": "true"})[0], api.Token{})
	id, next := rawCid(t, multihash.IDENTITY, 1), rawCid(t, multihash.IDENTITY, 2)
	c.pinning(202, "POST", "", pinBody(id, "first"))
	c.pinning(202, "POST", "", pinBody(id, "second"))
	c.wantRequests(anyStatus, id.String())
	c.pinning(404, "GET", "/"+id.String()+".key", "")
	c.pinning(202, "POST", "/"+id.String(), pinBody(next, ""))
	c.wantRequests(anyStatus, next.String())
	c.pinning(202, "DELETE", "/"+next.String(), "")
	c.wantRequests(anyStatus)
	_, err := c.CreateToken(t.Context(), api.Token{Namespace: api.DefaultNamespace, Scopes: api.NewScopes(api.ScopeRead)})
	wantCode(t, "creating a token", err, api.CodeUnsupported)
	_, err = collect(c.Audit(t.Context(), api.AuditQuery{}))
	wantCode(t, "reading the audit log", err, api.CodeUnsupported)
}

func TestReplaceAtTheLimitOfRequests(t *testing.T) {
	slow.Test(t)
	c := newTenant(t, startPeers(t, 2, freeShift(t, 2))[1], "a", api.NamespaceChange{})
	body, last := pinBody(rawCid(t, multihash.SHA2_256, 1), ""), ""
	for range api.MaxClaimsPerCid {
		last = c.pinning(202, "POST", "", body).RequestID
	}
	last = c.pinning(202, "POST", "/"+last, body).RequestID
	c.pinning(409, "POST", "", body)
	moved := c.pinning(202, "POST", "/"+last, pinBody(rawCid(t, multihash.SHA2_256, 2), ""))
	last = c.pinning(202, "POST", "", body).RequestID
	c.pinning(409, "POST", "/"+moved.RequestID, body)
	// The content never arrives, so the replaced requests stay.
	for range api.MaxClaimsPerCid - 2 {
		last = c.pinning(202, "POST", "/"+last, body).RequestID
	}
	c.pinning(409, "POST", "/"+last, body)
}
