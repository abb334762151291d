package dev

import (
	"fmt"
	"strings"
	"testing"

	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestUnusedNamesGoWithTheirNamespace(t *testing.T) {
	p, ctx := startPeers(t, 1, freeShift(t, 1))[0], t.Context()
	c, admin, id := newTenant(t, p, "a", api.NamespaceChange{}), adminIn(t, p, "a"), rawCid(t, multihash.IDENTITY, 1)
	kept := must(admin.PublishPinset(ctx))(t).Name
	refused := func(what string) {
		wantCode(t, "remove a namespace with "+what, c.admin().RemoveNamespace(ctx, "a", false), api.CodeConflict)
		must(admin.OwnedName(ctx, kept))(t)
	}
	refused("a publication")
	eventually(t, "the index is published", func() bool { return must(admin.OwnedName(ctx, kept))(t).Path != "" })
	must(0, admin.UnpublishPinset(ctx))(t)
	eventually(t, "the index is unpinned", func() bool { return must(c.Namespace(ctx, "a"))(t).Usage.Pins == 0 })
	c.pinAndWait(id, api.PinOptions{})
	refused("a pin")
	c.unpin(id)
	must(admin.CreateOwnedName(ctx, "site"))(t)
	must(admin.PublishOwnedName(ctx, api.NamePublish{Label: "site", NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + id.String()), NoPin: true}}))(t)
	refused("a name")
	must(0, admin.RemoveOwnedName(ctx, "site"))(t)
	must(0, c.admin().RemoveNamespace(ctx, "a", false))(t)
}

func TestOriginsAndOfflineSitesGoWithTheirNamespace(t *testing.T) {
	p, ctx := startPeers(t, 1, freeShift(t, 1))[0], t.Context()
	c, admin, id := newTenant(t, p, "a", api.NamespaceChange{}), adminIn(t, p, "a"), rawCid(t, multihash.IDENTITY, 1)
	const origin = "https://app.example.org"
	want := func(present bool) {
		t.Helper()
		allowed := strings.Contains(fmt.Sprint(must(admin.Settings(ctx))(t)), origin)
		if offline := must(admin.Namespace(ctx, "a"))(t).Suspension.SitesOffline; allowed != present || offline != present {
			t.Errorf("origin allowed: %t, sites offline: %t, want %t", allowed, offline, present)
		}
	}
	c.pinAndWait(id, api.PinOptions{})
	must(admin.ChangeSettings(ctx, api.SettingsChange{Set: map[string]string{"restapi.origins": origin}}))(t)
	must(c.admin().SuspendSites(ctx, "a", "phishing"))(t)
	wantCode(t, "remove a namespace with a pin", c.admin().RemoveNamespace(ctx, "a", false), api.CodeConflict)
	want(true)
	must(admin.Unpin(ctx, id))(t)
	must(0, c.admin().RemoveNamespace(ctx, "a", false))(t)
	must(c.admin().CreateNamespace(ctx, "a", api.NamespaceChange{}))(t)
	want(false)
}
