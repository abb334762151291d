package dev

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func (b *backedUp) mustRestore(t *testing.T, to restore.Cluster) {
	t.Helper()
	if _, failures, err := b.restore(t, to, restore.Options{}); err != nil || len(failures) > 0 {
		t.Fatalf("got %v, %v", failures, err)
	}
}

func TestRestoredTreeIsAnOrdinaryPin(t *testing.T) {
	admin, all := newRestoreTarget(t)
	admin.kuboCall("files/write?arg=/note&create=true", "a note")
	var pins []api.Pin
	eventually(t, "the tree is pinned", func() bool {
		pins = must(collect(admin.Allocations(t.Context(), api.PinFilter{})))(t)
		return len(pins) == 1
	})
	b, tree := snapshotOf(t, admin), pins[0].Cid
	b.mustRestore(t, all) // the current tree stays its peer's
	admin.kuboCall("files/rm?arg=/note")
	eventually(t, "the tree is unpinned", func() bool { return !admin.hasPin(tree) })
	b.mustRestore(t, all)
	if pin := must(admin.Allocation(t.Context(), tree))(t); pin.IsFiles() || pin.Name != pins[0].Name {
		t.Errorf("the restored tree is %+v", pin)
	}
}

func TestRestoredTargetOfANameExpires(t *testing.T) {
	admin, all := newRestoreTarget(t)
	ctx, old, current := t.Context(), admin.store("old"), admin.store("current")
	publish := func(c api.Cid) {
		must(admin.PublishOwnedName(ctx, api.NamePublish{Label: "site", NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + c.String())}}))(t)
	}
	expiry := func(c api.Cid) time.Time { return must(admin.Allocation(ctx, c))(t).ExpireAt }
	must(admin.CreateOwnedName(ctx, "site"))(t)
	publish(old)
	b := snapshotOf(t, admin)
	publish(current)
	eventually(t, "the old target is released", func() bool { return !expiry(old).IsZero() })
	must(admin.UnpinPath(ctx, old.String(), client.UnpinOptions{Force: true}))(t)
	b.mustRestore(t, all)
	if time.Until(expiry(old)).Round(time.Hour) != api.DefaultNameLifetime || !expiry(current).IsZero() {
		t.Errorf("the old target expires at %s, and the current one at %s", expiry(old), expiry(current))
	}
	admin.wantText(old, "old")
}

func TestRestoredVersionDisplacesNoNewerOne(t *testing.T) {
	slow.Test(t)
	admin, all := newRestoreTarget(t)
	ctx, spec := t.Context(), api.FollowSpec{Keep: 2}
	follow := func(texts ...string) (first api.Cid) {
		for _, text := range texts {
			c := admin.store(text)
			first, spec.Name = cmp.Or(first, c), publishName(t, admin.peer, "/ipfs/"+c.String())
			must(admin.AddFollow(ctx, spec))(t)
			eventually(t, "the follow has "+text, func() bool {
				f := must(admin.CheckFollow(ctx, spec.Name))(t)
				return f.Target == c && f.State == api.FollowCurrent
			})
		}
		return first
	}
	follow("one", "two", "three")
	b := snapshotOf(t, admin)
	must(0, admin.RemoveFollow(ctx, spec.Name, false))(t)
	kept := follow("four", "five") // numbered from 1 again
	b.mustRestore(t, all)
	eventually(t, "two versions are left", func() bool { return len(must(admin.CheckFollow(ctx, spec.Name))(t).Versions) == 2 })
	if !admin.hasPin(kept) {
		t.Error("a restored version has displaced a newer one")
	}
}

func TestRestoreKeepsAccessClosed(t *testing.T) {
	slow.Test(t)
	ctx, users := t.Context(), api.SettingsChange{Set: map[string]string{"http.users.ann": "a-long-password"}}
	withToken := func() tenant { // it outlasts the first password
		open, _ := newRestoreTarget(t)
		newTenant(t, open.peer, api.DefaultNamespace, api.NamespaceChange{})
		return connectAs(t, open.peer, must(open.CreateToken(ctx, api.Token{Namespace: api.DefaultNamespace, Scopes: api.NewScopes(api.ScopeAdmin)}))(t))
	}
	source, admin := withToken(), withToken()
	anonymous := connectAs(t, source.peer, api.Token{})
	private := anonymous.store("private")
	anonymous.pinAndWait(private, api.PinOptions{})
	must(source.ChangeSettings(ctx, users))(t)
	b := snapshotOf(t, source)
	for _, options := range []restore.Options{{}, {DryRun: true}, {Cids: []api.Cid{private}}, {Into: api.DefaultNamespace}} {
		options.SkipTokens = true
		if _, _, err := b.restore(t, admin.In(api.AllNamespaces), options); err == nil || !strings.Contains(err.Error(), "http.users") || admin.hasPin(private) {
			t.Fatalf("into a cluster without users, with %+v: %v", options, err)
		}
	}
	if _, _, err := b.restore(t, admin.In(api.AllNamespaces), restore.Options{SkipTokens: true, DryRun: true, AllowOpen: true}); err != nil {
		t.Errorf("with leave to open it: %v", err)
	}
	must(admin.ChangeSettings(ctx, users))(t)
	if _, failures, err := b.restore(t, admin.In(api.AllNamespaces), restore.Options{SkipTokens: true}); err != nil || len(failures) > 0 {
		t.Fatalf("got %v, %v", failures, err)
	}
	admin.wantText(private, "private")
}
