package dirsync

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// A site can be published for ever within a quota that has room for a few versions.
func TestDeploysFitTheQuota(t *testing.T) {
	slow.Test(t)
	addr := startPeers(t, 1, t.TempDir())
	customer := func(t *testing.T, quota api.NamespaceChange) *user {
		t.Parallel()
		u := newUser(t, addr, "")
		u.Params.ReplicationFactorMin, u.Params.ReplicationFactorMax, u.Publish = 1, 1, "www"
		must(u.admin.UpdateNamespace(t.Context(), u.namespace, quota))(t)
		eventually(t, "the cluster has names", func() bool { _, err := u.CreateOwnedName(t.Context(), "www"); return err == nil })
		return u
	}
	maxBytes := new(uint64(50 << 10))
	t.Run("small-changes", func(t *testing.T) {
		u := customer(t, api.NamespaceChange{MaxBytes: maxBytes})
		u.writeRandom("image", 10<<10)
		u.deploy(100, func(i int) { u.write("index.html", fmt.Append(nil, "version ", i)) })
	})
	t.Run("new-content", func(t *testing.T) {
		u := customer(t, api.NamespaceChange{MaxBytes: maxBytes})
		u.deploy(12, func(int) { u.writeRandom("image", 10<<10) })
	})
	t.Run("max-pins", func(t *testing.T) {
		u := customer(t, api.NamespaceChange{MaxBytes: maxBytes, MaxPins: new(uint64(6))})
		u.deploy(12, func(int) { u.writeRandom("image", 10<<10) })
	})
	for name, quota := range map[string]api.NamespaceChange{"trash": {MaxBytes: maxBytes}, "trash-max-pins": {MaxPins: new(uint64(7))}} {
		t.Run(name, func(t *testing.T) {
			quota.TrashSeconds = new(uint64(86400))
			testDeploysWithTrash(t, customer(t, quota))
		})
	}
	for name, seconds := range map[string]uint64{"": 0, "-trash": 86400} {
		t.Run("room-for-two"+name, func(t *testing.T) {
			quota := api.NamespaceChange{MaxBytes: new(uint64(25 << 10)), MaxPins: new(uint64(5)), TrashSeconds: &seconds}
			testDeploysWithRoomForTwo(t, customer(t, quota), seconds > 0)
		})
	}
	t.Run("broken-builds", func(t *testing.T) {
		u := customer(t, api.NamespaceChange{MaxBytes: maxBytes, TrashSeconds: new(uint64(86400))})
		u.writeRandom(indexPage, 10<<10)
		must(u.try())(t)
		check(t, u.remove(indexPage))
		u.Publish = ""
		for range 12 {
			u.writeRandom("image", 10<<10)
			u.wantKept("looks unbuilt")
		}
		if n := must(u.admin.Namespace(t.Context(), u.namespace))(t); n.Trash.Pins > 4 || n.Trash.Bytes > 0 {
			t.Errorf("the trash is %+v", n.Trash)
		}
		u.writeRandom(indexPage, 10)
		u.Publish = "www"
		good := must(u.try())(t)
		u.expect(good.Published != "", "the good build", good)
	})
	t.Run("broken-build-between-kept", func(t *testing.T) {
		u := customer(t, api.NamespaceChange{MaxBytes: new(uint64(35 << 10))})
		u.Keep = 2
		build := func(index string) {
			u.write(indexPage, []byte(index))
			u.writeRandom("image", 10<<10)
		}
		build("first")
		first := must(u.try())(t)
		build("")
		u.Publish = ""
		broken := u.wantKept("looks unbuilt")
		u.Publish = "www"
		build("second")
		second := must(u.try())(t)
		u.wantVersions(second.Cid, broken.Cid, first.Cid)
		build("third")
		var third Result
		eventually(t, "the next deploy succeeds", func() bool { // once the name has released the first version
			var err error
			third, err = u.try()
			return err == nil
		})
		u.wantVersions(third.Cid, second.Cid)
	})
	t.Run("broken-build-without-name", func(t *testing.T) {
		u := customer(t, api.NamespaceChange{MaxBytes: new(uint64(25 << 10))})
		u.Publish = ""
		u.writeRandom(indexPage, 10<<10)
		first := must(u.try())(t)
		check(t, u.remove(indexPage))
		u.writeRandom("image", 10<<10)
		broken := u.wantKept("looks unbuilt")
		u.writeRandom(indexPage, 10<<10)
		if _, err := u.try(); api.CodeOf(err) != api.CodeOverQuota {
			t.Errorf("a version that does not fit beside the good one gives %v", err)
		}
		u.wantVersions(broken.Cid, first.Cid)
		u.writeRandom(indexPage, 10)
		u.wantVersions(must(u.try())(t).Cid)
	})
	t.Run("expiry", func(t *testing.T) {
		u := customer(t, api.NamespaceChange{MaxBytes: maxBytes})
		u.Params.ExpireIn = time.Hour
		u.writeRandom(indexPage, 10)
		got := must(u.try())(t)
		u.expect(strings.Contains(strings.Join(got.Warnings, "\n"), "the name www keeps"), "a published version that expires", got)
	})
	t.Run("absent-targets", func(t *testing.T) {
		u := customer(t, api.NamespaceChange{MaxPending: new(uint64(3))})
		for range 12 {
			u.writeRandom("image", 100)
			target := api.NameTarget{Path: api.Path("/ipfs/" + u.add(true).String())}
			must(u.PublishOwnedName(t.Context(), api.NamePublish{Label: "www", NameTarget: target}))(t)
		}
	})
}

// withoutEarlyRetirement is a cluster of 0.5 that has refused a version.
type withoutEarlyRetirement struct{ Cluster }

func (withoutEarlyRetirement) SyncRetire(context.Context, api.SyncRetention) ([]api.SyncVersion, error) {
	return nil, api.Errorf(api.CodeUnsupported, "the peer would ignore published")
}

// With room for two versions, one that is not published does not block the next deploy.
func testDeploysWithRoomForTwo(t *testing.T, u *user, hasTrash bool) {
	ctx := t.Context()
	store := func(after string) (result Result) {
		t.Helper()
		u.writeRandom("image", 10<<10)
		eventually(t, "a sync succeeds after "+after, func() bool { // a name releases its last target a moment later
			var err error
			if result, err = u.try(); api.CodeOf(err) != api.CodeOverQuota {
				check(t, err)
			}
			return err == nil
		})
		return result
	}
	deploy := func(after string) Result {
		t.Helper()
		result := store(after)
		u.wantVersions(result.Cid)
		return result
	}
	for range 4 {
		deploy("other deploys")
	}
	last := deploy("other deploys")
	target := api.NameTarget{Path: api.Path("/ipfs/" + last.Previous.String())}
	must(u.PublishOwnedName(ctx, api.NamePublish{Label: "www", NameTarget: target}))(t)
	published := deploy("a rollback")

	u.Publish, u.Keep = "", 0
	unpublished := store("a deploy")
	u.Publish, u.Keep = "www", 1
	u.writeRandom("image", 30<<10)
	if _, err := u.try(); api.CodeOf(err) != api.CodeOverQuota {
		t.Errorf("a version that is too large gives %v", err)
	}
	u.writeRandom("image", 10<<10)
	if _, err := Run(ctx, withoutEarlyRetirement{u}, u.Options); api.CodeOf(err) != api.CodeOverQuota {
		t.Errorf("an older peer gives %v", err)
	}
	u.wantVersions(unpublished.Cid, published.Cid)
	deploy("a run that ended before its publication")

	if hasTrash {
		restored := must(u.RestoreTrash(ctx, api.TrashSelection{All: true}))(t)
		if !strings.Contains(restored.Warning, "over its quota") {
			t.Errorf("the restore gives %+v", restored)
		}
		u.Params.Protect = true // for the new version alone
		deploy("a restore of all versions")
	}
}

// Retired versions leave the trash early instead of blocking a deploy, but what was unpinned stays.
func testDeploysWithTrash(t *testing.T, u *user) {
	ctx := t.Context()
	u.writeRandom("image", 100)
	u.Params.Name = "unpinned"
	unpinned := u.add(false)
	must(u.Unpin(ctx, unpinned))(t)
	u.Params.Name = "site"
	var last Result
	for range 14 {
		u.writeRandom("image", 10<<10)
		last = must(u.try())(t)
	}
	eventually(t, "only the last version is charged", func() bool {
		n := must(u.admin.Namespace(ctx, u.namespace))(t)
		return n.Quota.MaxBytes == 0 || n.Usage.Bytes < 11<<10
	})
	var entries []api.Cid
	eventually(t, "the trash has the previous version and few others", func() bool {
		entries = nil
		for entry, err := range u.Trash(ctx, api.TrashQuery{}) {
			if check(t, err); (entry.TrashedBy != "") != (entry.Cid == unpinned) {
				t.Fatalf("the entry is %+v", entry)
			}
			entries = append(entries, entry.Cid)
		}
		return slices.Contains(entries, last.Previous) && len(entries) <= 1+7
	})
	if !slices.Contains(entries, unpinned) {
		t.Errorf("the trash has %v, but not the unpinned %s", entries, unpinned)
	}
	if restored := must(u.RestoreTrash(ctx, api.TrashSelection{All: true}))(t); restored.Failed > 0 {
		t.Errorf("the restore gives %+v", restored)
	}
	if n := must(u.admin.Namespace(ctx, u.namespace))(t); n.Usage.Bytes < uint64(len(entries))*10<<10 {
		t.Errorf("restored versions are not charged: %+v", n)
	}
}

// deploy syncs a site of a little over 10 KiB after each change. Only the last version must then be charged, and the
// one before it must be among the at most four others that stay.
func (u *user) deploy(times int, change func(i int)) {
	t := u.t
	var last Result
	for i := range times {
		change(i)
		last = must(u.try())(t)
	}
	eventually(t, "only the last version is charged", func() bool {
		usage := must(u.admin.Namespace(t.Context(), u.namespace))(t).Usage
		return usage.Bytes == last.NewBytes+last.ReusedBytes && usage.Pins <= 6
	})
	must(u.Allocation(t.Context(), last.Previous))(t)
}
