package dirsync

import (
	"fmt"
	"testing"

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
	t.Run("absent-targets", func(t *testing.T) {
		u := customer(t, api.NamespaceChange{MaxPending: new(uint64(3))})
		for range 12 {
			u.writeRandom("image", 100)
			target := api.NameTarget{Path: api.Path("/ipfs/" + u.add(true).String())}
			must(u.PublishOwnedName(t.Context(), api.NamePublish{Label: "www", NameTarget: target}))(t)
		}
	})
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
