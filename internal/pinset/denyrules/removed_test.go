package denyrules

import (
	"fmt"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/state"
)

func rootOfSite(n int) api.Cid {
	hash, _ := multihash.Sum(fmt.Append(nil, n), multihash.SHA2_256, -1)
	return api.NewCid(cid.NewCidV0(hash))
}

func TestSitesStayOfflineWithoutTheirNamespace(t *testing.T) {
	const key, owned = "QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN", removedPerRecord + 1
	log, at := recordtest.NewLog(t), time.Unix(1e9, 0)
	sites, names := NewSites(log.Pinset), records.Kind[struct{}]{Name: managed.NameKind, Limit: 1}.In(log.Table())
	claim := func(namespace, key string, root api.Cid) {
		pin := api.Pin{Cid: root, Type: api.TypeData, MaxDepth: -1,
			PinOptions: api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: api.Everywhere, ReplicationFactorMax: api.Everywhere}}
		ok(t, log.Apply(state.ClaimCommand{Cid: root.Cid, Pin: &pin, At: at,
			Put: []api.Claim{{Namespace: namespace, ID: api.ClaimID{Cid: root, Key: key}, Options: pin.PinOptions, Created: at}}}.Encode()))
	}
	release := func(key string, root api.Cid) {
		pin, _, err := log.Pinset.Get(root.Cid)
		ok(t, err)
		ok(t, log.Apply(state.ClaimCommand{Cid: root.Cid, Expect: pin.Revision, At: at, Delete: []state.ClaimRef{{Namespace: "shop", Key: key}}}.Encode()))
	}
	for _, name := range []string{"shop", "other"} {
		ok(t, log.Apply(state.PutNamespaceCommand{Name: name, Mode: state.PutCreate, At: at}.Encode()))
	}
	name, _ := api.ParseIPNSName(key)
	ok(t, names.Set(t.Context(), "shop", name, struct{}{}))
	followed := rootOfSite(-1)
	claim("shop", managed.FollowKind+"1", followed)
	for n := range owned {
		claim("shop", "", rootOfSite(n))
	}
	if ok(t, sites.KeepOffline(t.Context(), log.Table(), "shop")); sites.InUse() {
		t.Fatal("the removal of a namespace whose sites are online takes them offline")
	}

	ok(t, log.Apply(state.SuspendNamespaceCommand{Name: "shop", Suspension: api.Suspension{Since: at, Reason: "phishing"}, At: at}.Encode()))
	ok(t, sites.TakeOffline(t.Context(), log.Table(), "shop"))
	ok(t, sites.KeepOffline(t.Context(), log.Table(), "shop"))
	ok(t, names.Remove(t.Context(), "shop", name))
	release(managed.FollowKind+"1", followed)
	for n := range owned {
		release("", rootOfSite(n))
	}
	ok(t, log.Apply(state.RemoveNamespaceCommand{Name: "shop", At: at}.Encode()))

	for n := range owned {
		if !sites.InUse() || !sites.ContentOffline(api.NewCid(cid.NewCidV1(cid.DagProtobuf, rootOfSite(n).Hash()))) {
			t.Fatalf("site %d is online", n)
		}
	}
	if !sites.NameRemoved(key) || sites.NameRemoved("shop.example") || sites.ContentOffline(followed) {
		t.Error("want only its own name offline, and not the site that it followed")
	}
	if claim("other", "", rootOfSite(0)); sites.ContentOffline(rootOfSite(0)) {
		t.Error("content that another customer pins is offline")
	}
}
