package dev

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

const week = 7 * 24 * 60 * 60

var wholeTrash = api.TrashSelection{All: true}

func inTrash(ids ...api.Cid) (selection api.TrashSelection) {
	for _, id := range ids {
		selection.IDs = append(selection.IDs, api.ClaimID{Cid: id})
	}
	return selection
}

func (c tenant) admin() tenant { return connectAs(c.t, c.peer, api.Token{}) }

func (c tenant) change(change api.NamespaceChange) api.Namespace {
	c.t.Helper()
	return must(c.admin().UpdateNamespace(c.t.Context(), c.token.Namespace, change))(c.t)
}

func (c tenant) trash() []api.TrashEntry {
	c.t.Helper()
	return must(collect(c.Trash(c.t.Context(), api.TrashQuery{})))(c.t)
}

// wantTrash expects the entries of these CIDs, in this order.
func (c tenant) wantTrash(want ...api.Cid) {
	c.t.Helper()
	var got []api.Cid
	for _, entry := range c.trash() {
		got = append(got, entry.Cid)
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("the trash of %s has %v, want %v", c.token.Namespace, got, want)
	}
}

// wantTrashPreview expects how long a dry run says that the trash keeps a pin.
func (c tenant) wantTrashPreview(id api.Cid, want time.Duration, unsure bool) {
	c.t.Helper()
	p := c.previewUnpin(id, true)
	var kept time.Duration
	if p.TrashUntil != nil {
		kept = time.Until(*p.TrashUntil).Round(time.Hour)
	}
	if p.Pin.Cid != id || kept != want || p.TrashUnsure != unsure {
		c.t.Errorf("the dry run is %+v, want %v in the trash", p, want)
	}
}

// restore expects the number of restored entries, and the codes of the failures.
func (c tenant) restore(selection api.TrashSelection, pins uint64, failures ...api.Code) {
	c.t.Helper()
	result := must(c.RestoreTrash(c.t.Context(), selection))(c.t)
	if result.Pins != pins || !slices.EqualFunc(result.Failures, failures, func(f api.TrashFailure, code api.Code) bool { return f.Error.Code == code }) {
		c.t.Errorf("restored %+v, want %d pins and the failures %v", result, pins, failures)
	}
}

// pinned stores and pins text, and waits until it is complete.
func (c tenant) pinned(text string, options api.PinOptions) api.Cid {
	c.t.Helper()
	id := c.store(c.token.Namespace + text)
	c.pinAndWait(id, options)
	return id
}

func (c tenant) unpin(ids ...api.Cid) {
	c.t.Helper()
	for _, id := range ids {
		must(c.UnpinPath(c.t.Context(), id.String(), client.UnpinOptions{Force: true}))(c.t)
	}
}

// TestTrash runs its cases through a follower. Each leaves the trash empty.
func TestTrash(t *testing.T) {
	slow.Test(t)
	p := startPeers(t, 2, freeShift(t, 2))[1]
	for _, namespace := range []string{"a", api.DefaultNamespace} {
		c := newTenant(t, p, namespace, api.NamespaceChange{})
		off := c.pinned("unpinned while the trash is off", api.PinOptions{})
		c.wantTrashPreview(off, 0, false)
		c.unpin(off)
		c.wantTrash()
		c.change(api.NamespaceChange{TrashSeconds: new(uint64(week))})
		for _, test := range []struct {
			name string
			run  func(*testing.T, tenant)
		}{
			{"round trip", testTrashRoundTrip}, {"ways to unpin", testWaysToUnpin}, {"selection", testTrashSelection},
			{"pinned again", testPinnedAgain}, {"bypass", testTrashBypass},
		} {
			t.Run(namespace+"/"+test.name, func(t *testing.T) {
				c.t = t
				test.run(t, c)
				must(c.withScopes(api.ScopePurge).PurgeTrash(t.Context(), wholeTrash))(t)
				c.wantTrash()
			})
		}
	}
	t.Run("customers", func(t *testing.T) { testTrashOfCustomers(t, p) })
	t.Run("many requests", func(t *testing.T) { testTrashOfManyRequests(t, p) })
	t.Run("expiry", func(t *testing.T) { testTrashExpiry(t, p) })
}

func testTrashRoundTrip(t *testing.T, c tenant) {
	ctx, name := t.Context(), c.token.Namespace
	events := c.follow(api.EventFilter{Types: []api.EventType{api.EventPinAccepted, api.EventPinUnpinned, api.EventPinExpired}})
	id := c.pinned("a report of several blocks", api.PinOptions{Name: "report", Metadata: map[string]string{"k": "v"}, Protect: true,
		ReplicationFactorMin: 2, ReplicationFactorMax: 2, Priority: api.PriorityLow, ExpireAt: time.Now().AddDate(1, 0, 0)})
	before := must(c.Allocation(ctx, id))(t)
	eventually(t, "the pin is measured", func() bool { return !c.previewUnpin(id, true).TrashUnsure })
	c.wantTrashPreview(id, week*time.Second, false)
	c.unpin(id)
	entry := c.trash()[0]
	if !entry.Options.Same(before.PinOptions) || entry.Bytes == 0 || entry.TrashedBy != "token:"+c.token.ID ||
		entry.Until.Sub(entry.Trashed).Round(time.Minute) != week*time.Second {
		t.Errorf("the entry is %+v for the pin %+v", entry, before)
	}
	if got := must(c.Namespace(ctx, name))(t).Trash; got != (api.Trash{RetentionSeconds: week, Pins: 1, Bytes: entry.Bytes}) {
		t.Errorf("the trash is %+v", got)
	}
	c.wantHidden(id, "")
	c.admin().wantHidden(id, "namespace=*")
	if status, _ := c.call(c.peer.REST, "GET", "/content/file/ipfs/"+id.String(), ""); status != http.StatusNotFound {
		t.Errorf("a download gets the status %d", status)
	}
	_, err := c.Unpin(ctx, id)
	wantCode(t, "a second unpin", err, api.CodeNotFound)
	_, err = c.PurgeTrash(ctx, wholeTrash)
	wantCode(t, "a purge with the scope unpin", err, api.CodeForbidden)

	c.restore(inTrash(id), 1)
	after := must(c.Allocation(ctx, id))(t)
	if after.Revision, after.Claimed = before.Revision, before.Claimed; !reflect.DeepEqual(after, before) {
		t.Errorf("restored\n%+v, want\n%+v", after, before)
	}
	c.restore(inTrash(id), 0, api.CodeNotFound)
	events.want("pin.accepted "+name+" report", "pin.unpinned "+name+" report", "pin.accepted "+name+" report")
	var actions []string
	for _, record := range must(collect(c.Audit(ctx, api.AuditQuery{Cid: id})))(t) {
		actions = append(actions, record.Action)
	}
	if !slices.Equal(actions, []string{"pin", "unpin", "trash_restore"}) {
		t.Errorf("the audit log has %v", actions)
	}
	c.unpin(id)
}

// wantHidden expects that no read shows id as a pin.
func (c tenant) wantHidden(id api.Cid, query string) {
	c.t.Helper()
	for _, path := range []string{"/allocations?", "/allocations?size=true&", "/pins?", "/pins?filter=pinned&", "/sorted-pins?", "/pinlist?"} {
		if _, text := c.call(c.peer.REST, "GET", path+query, ""); strings.Contains(text, id.String()) {
			c.t.Errorf("GET %s%s shows the trash: %s", path, query, text)
		}
	}
	for path, want := range map[string]string{"/allocations/CID?": "not_found", "/pins/CID/explain?": "not_found",
		"/pins/CID?": `"unpinned"`, "/pins?cids=CID&": `"unpinned"`} {
		if _, text := c.call(c.peer.REST, "GET", strings.ReplaceAll(path, "CID", id.String())+query, ""); !strings.Contains(text, want) ||
			strings.Contains(text, "trash") || strings.Contains(text, `"pinned"`) {
			c.t.Errorf("GET %s%s: %s", path, query, text)
		}
	}
	if query != "" {
		return
	}
	c.wantRequests("?status=queued,pinning,pinned,failed&cid=" + id.String())
	if _, text := c.call(c.peer.Proxy, "POST", "/api/v0/pin/ls", ""); strings.Contains(text, id.String()) {
		c.t.Errorf("pin/ls shows the trash: %s", text)
	}
}

func testWaysToUnpin(t *testing.T, c tenant) {
	ctx := t.Context()
	proxy := func(command string) {
		if status, text := c.call(c.peer.Proxy, "POST", "/api/v0/pin/"+command, ""); status != http.StatusOK {
			t.Fatalf("pin/%s: %d %s", command, status, text)
		}
	}
	request := func(text string) (api.Cid, pinningResponse) {
		id := c.store(c.token.Namespace + text)
		made := c.pinning(http.StatusAccepted, "POST", "", pinBody(id, text))
		eventually(t, "the request is pinned", func() bool { return c.pinning(http.StatusOK, "GET", "/"+made.RequestID, "").Status == "pinned" })
		return id, made
	}
	bulk, removed, updated := c.pinned("bulk", api.PinOptions{}), c.pinned("pin rm", api.PinOptions{}), c.pinned("old", api.PinOptions{Name: "old"})
	for range 2 { // the second is a retry
		for result, err := range c.Bulk(ctx, slices.Values([]api.BulkLine{{Cid: bulk, Unpin: true}}), "key") {
			if must(0, err)(t); result.Err != nil {
				t.Errorf("a bulk unpin: %v", result.Err)
			}
		}
	}
	proxy("rm?arg=" + removed.String())
	proxy(fmt.Sprintf("update?arg=%s&arg=%s", updated, c.store("new")))
	eventually(t, "the old version is gone", func() bool { return !c.hasPin(updated) })
	deleted, first := request("deleted")
	c.pinning(http.StatusAccepted, "DELETE", "/"+first.RequestID, "")
	c.pinning(http.StatusNotFound, "GET", "/"+first.RequestID, "")
	replaced, second := request("replaced")
	next := c.pinning(http.StatusAccepted, "POST", "/"+second.RequestID, pinBody(c.store(c.token.Namespace+"replacement"), "next"))
	eventually(t, "the replaced request is gone", func() bool { return !c.hasPin(replaced) })
	c.pinning(http.StatusAccepted, "POST", "/"+next.RequestID, fmt.Sprintf(`{"cid":%q,"name":"renamed"}`, next.Pin.Cid))
	eventually(t, "the renamed request is gone", func() bool {
		return len(must(c.admin().Claimants(ctx, must(api.DecodeCid(next.Pin.Cid))(t)))(t).Claims) == 1
	})
	c.wantTrash(replaced, deleted, updated, removed, bulk)

	c.restore(wholeTrash, 5)
	for _, was := range []pinningResponse{first, second} {
		if now := c.pinning(http.StatusOK, "GET", "/"+was.RequestID, ""); now.Created != was.Created || now.Pin != was.Pin || now.Status != "pinned" {
			t.Errorf("restored %+v, want %+v", now, was)
		}
	}
	if pin := must(c.Allocation(ctx, updated))(t); pin.Name != "old" || len(pin.Metadata) > 0 {
		t.Errorf("the old version is restored as %+v", pin)
	}
}

func testTrashSelection(t *testing.T, c tenant) {
	ctx := t.Context()
	var ids []api.Cid
	for n := range 5 {
		ids = append(ids, c.pinned(fmt.Sprint("page", n), api.PinOptions{}))
	}
	c.unpin(ids...)
	all := c.trash()
	var paged []api.TrashEntry
	for q := (api.TrashQuery{Limit: 2}); len(paged) < len(all); q.Before = paged[len(paged)-1].Trashed {
		page := must(collect(c.Trash(ctx, q)))(t)
		if paged = append(paged, page...); len(page) == 0 || len(page) > 2 {
			t.Fatalf("a page has %d entries", len(page))
		}
	}
	if !reflect.DeepEqual(paged, all) {
		t.Errorf("the pages have %+v, want %+v", paged, all)
	}
	for _, query := range []string{"", "?all=true&cids=" + ids[0].String(), "?cids=", "?since=", "?all=false", "?sinse=2020-01-01&all=true"} {
		if status, text := c.withScopes(api.ScopePurge).call(c.peer.REST, "DELETE", "/trash"+query, ""); status != http.StatusBadRequest {
			t.Errorf("DELETE /trash%s: %d %s", query, status, text)
		}
	}
	c.restore(api.TrashSelection{TrashFilter: api.TrashFilter{Since: all[1].Trashed}}, 2)
	purged := must(c.withScopes(api.ScopePurge).PurgeTrash(ctx, api.TrashSelection{TrashFilter: api.TrashFilter{Before: all[3].Trashed}}))(t)
	if c.wantTrash(ids[2], ids[1]); purged.Pins != 1 || purged.Bytes != all[4].Bytes {
		t.Errorf("purged %+v", purged)
	}
	many := inTrash(ids[1], ids[1])
	for n := range uint64(200) { // more than one request takes
		many.IDs = append(many.IDs, api.ClaimID{Cid: rawCid(t, multihash.SHA2_256, n)})
	}
	if result := must(c.RestoreTrash(ctx, many))(t); result.Pins != 1 || result.Failed != 200 || len(result.Failures) != api.MaxTrashFailures {
		t.Errorf("restored %d, and %d failed", result.Pins, result.Failed)
	}
}

func testPinnedAgain(t *testing.T, c tenant) {
	ctx := t.Context()
	id := c.pinned("content that is pinned twice", api.PinOptions{Name: "first"})
	c.unpin(id)
	charged := must(c.Namespace(ctx, c.token.Namespace))(t).Usage.Bytes
	c.pinAndWait(id, api.PinOptions{Name: "second"})
	if c.wantTrash(); must(c.Namespace(ctx, c.token.Namespace))(t).Usage.Bytes != charged {
		t.Error("pinning it again changed the charge")
	}
	c.unpin(id)
	for _, weaker := range []api.PinOptions{{Mode: api.ModeDirect}, {ExpireAt: time.Now().Add(time.Hour)}} {
		c.pinAndWait(id, weaker)
		c.restore(inTrash(id), 0, api.CodeConflict)
		if c.unpin(id); c.trash()[0].Options.Name != "second" {
			t.Errorf("a pin with %+v displaced the entry: %+v", weaker, c.trash())
		}
	}
}

func testTrashBypass(t *testing.T, c tenant) {
	ctx, admin := t.Context(), c.admin()
	failed := c.store(c.token.Namespace + " has more than its max-size")
	must(c.Pin(ctx, failed, api.PinOptions{MaxSize: 1}))(t)
	eventually(t, "the pin has failed", func() bool {
		return api.ServiceStatusOf(api.Pin{}, must(c.Status(ctx, failed, false))(t)) == api.ServiceFailed
	})
	c.wantTrashPreview(failed, week*time.Second, c.token.Namespace != api.DefaultNamespace)
	c.unpin(failed)
	if c.token.Namespace == api.DefaultNamespace { // it does not record whether a pin was ever complete
		c.wantTrash(failed)
		must(admin.PurgeTrash(ctx, wholeTrash))(t)
	}

	spec := api.FollowSpec{Name: publishName(t, c.peer, "/ipfs/"+c.store(c.token.Namespace+" follows this").String())}
	must(c.AddFollow(ctx, spec))(t)
	c.awaitFollow(spec.Name, api.FollowCurrent, 1)
	must(0, c.RemoveFollow(ctx, spec.Name, false))(t)

	early, late := c.pinned("denied in the trash", api.PinOptions{}), c.pinned("denied before the unpin", api.PinOptions{})
	c.unpin(early)
	must(admin.Deny(ctx, early, "spam"))(t)
	must(admin.Deny(ctx, late, "spam"))(t)
	c.wantTrashPreview(late, 0, false)
	c.unpin(late)
	c.restore(wholeTrash, 0, api.CodeForbidden)
	c.wantTrash(early)
	if removed := must(admin.RemoveClaims(ctx, early))(t).Claims; len(removed) != 1 || !removed[0].InTrash || removed[0].Namespace != c.token.Namespace {
		t.Errorf("the takedown removed %+v", removed)
	}
	c.wantTrash()
}

func testTrashOfCustomers(t *testing.T, p Peer) {
	ctx, on := t.Context(), api.NamespaceChange{TrashSeconds: new(uint64(week)), MaxPins: new(uint64(2))}
	b, c := newTenant(t, p, "b", on), newTenant(t, p, "c", on)
	admin := b.admin()
	shared, own := b.pinned("shared", api.PinOptions{Name: "of b"}), b.pinned("own", api.PinOptions{})
	c.pinAndWait(shared, api.PinOptions{Name: "of c"})
	quota := b.follow(api.EventFilter{Types: []api.EventType{api.EventQuotaCleared, api.EventQuotaReached, api.EventPinUnpinned}})
	b.unpin(shared, own)
	c.wantTrash()
	c.restore(inTrash(own), 0, api.CodeNotFound)
	if purged := must(c.withScopes(api.ScopePurge).PurgeTrash(ctx, wholeTrash))(t); purged.Pins > 0 || strings.Contains(c.everything(shared), "of b") {
		t.Errorf("c purged %+v and sees %s", purged, c.everything(shared))
	}
	for _, namespace := range []string{"b", "b/trash"} {
		if status, text := c.call(p.REST, "GET", "/trash?namespace="+namespace, ""); status != http.StatusForbidden {
			t.Errorf("c reads the trash of %s: %d %s", namespace, status, text)
		}
	}
	_, err := b.Pin(ctx, b.store("third"), api.PinOptions{})
	wantCode(t, "a pin beside a full trash", err, api.CodeOverQuota)

	must(admin.SuspendNamespace(ctx, "b", "unpaid"))(t)
	_, err = adminIn(t, p, "b").RestoreTrash(ctx, wholeTrash)
	wantCode(t, "a restore in a suspended namespace", err, api.CodeForbidden)
	must(admin.ResumeNamespace(ctx, "b"))(t)
	b.change(api.NamespaceChange{MaxPins: new(uint64(1)), TrashSeconds: new(uint64(0))})
	b.restore(inTrash(own), 1)
	b.restore(wholeTrash, 0, api.CodeOverQuota)
	b.unpin(own)
	quota.want("pin.unpinned b of b", "pin.unpinned b", "pin.unpinned b")
	b.wantTrash(shared)

	wantCode(t, "removal with a trash", admin.RemoveNamespace(ctx, "b", false), api.CodeConflict)
	wantCode(t, "forced removal", admin.RemoveNamespace(ctx, "b", true), "")
	if left := must(admin.Claimants(ctx, shared))(t).Claims; len(left) != 1 || left[0].Namespace != "c" {
		t.Errorf("the claims are %+v", left)
	}
	wantCode(t, "forced removal with the trash on", admin.RemoveNamespace(ctx, "c", true), "")
}

// Every write to a CID reads all claims on it, so a customer must not pile them up in the trash.
func testTrashOfManyRequests(t *testing.T, p Peer) {
	c := newTenant(t, p, "d", api.NamespaceChange{TrashSeconds: new(uint64(week))})
	id := c.pinned("requested often", api.PinOptions{})
	for range api.MaxClaimsPerCid + 2 {
		c.pinning(http.StatusAccepted, "DELETE", "/"+c.pinning(http.StatusAccepted, "POST", "", pinBody(id, "")).RequestID, "")
	}
	if entries := c.trash(); len(entries) != api.MaxClaimsPerCid {
		t.Errorf("the trash has %d entries", len(entries))
	}
}

func testTrashExpiry(t *testing.T, p Peer) {
	c := newTenant(t, p, "e", api.NamespaceChange{TrashSeconds: new(uint64(1))})
	id := c.pinned("kept for a second", api.PinOptions{})
	c.unpin(id)
	eventually(t, "the entry expires", func() bool { return len(must(c.admin().Claimants(t.Context(), id))(t).Claims) == 0 })
	records := must(collect(c.Audit(t.Context(), api.AuditQuery{Cid: id})))(t)
	if usage := must(c.Namespace(t.Context(), "e"))(t).Usage; usage != (api.NamespaceUsage{}) || records[len(records)-1].Action != "trash_expire" {
		t.Errorf("the usage is %+v, and the audit log has %+v", usage, records)
	}
}
