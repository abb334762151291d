package dev

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestTakedownRemovesEveryClaim(t *testing.T) {
	p, ctx := startPeers(t, 1, freeShift(t, 1))[0], t.Context()
	a, reader, admin := newTenant(t, p, "a", api.NamespaceChange{}), newTenant(t, p, api.DefaultNamespace, api.NamespaceChange{}), connectAs(t, p, api.Token{})
	good, bad := a.store("good"), a.store("bad")
	as := func(codec uint64) api.Cid { return api.NewCid(cid.NewCidV1(codec, bad.Hash())) }
	spec := api.FollowSpec{Name: publishName(t, p, "/ipfs/"+good.String())}
	must(a.AddFollow(ctx, spec))(t)
	a.awaitFollow(spec.Name, api.FollowCurrent, 1)
	a.pinAndWait(bad, api.PinOptions{Protect: true})
	for _, form := range []api.Cid{bad, as(cid.Raw), as(cid.DagProtobuf), as(cid.DagJOSE)} {
		must(admin.Pin(ctx, form, api.PinOptions{Protect: true}))(t)
	}
	old := a.store("old")
	request := a.pinning(http.StatusAccepted, "POST", "", fmt.Sprintf(`{"cid":%q}`, old))
	a.pinning(http.StatusAccepted, "POST", "/"+request.RequestID, fmt.Sprintf(`{"cid":%q}`, as(cid.DagJSON))) // it never completes

	_, err := admin.RemoveClaims(ctx, bad)
	wantCode(t, "removal without a rule", err, api.CodeInvalid)
	rule := must(admin.Deny(ctx, as(cid.DagCBOR), "spam"))(t)
	if log := fmt.Sprint(must(collect(reader.Audit(ctx, api.AuditQuery{})))(t)); !strings.Contains(log, rule.ID) ||
		strings.Contains(log, rule.Cid.String()) || strings.Contains(log, rule.Reason) {
		t.Errorf("a reader of the audit log must see only the rule's ID: %s", log)
	}
	if _, err := a.WaitFor(ctx, as(cid.DagJSON), api.StatusPinned, 0, 10*time.Millisecond); !strings.Contains(fmt.Sprint(err), "has denied") {
		t.Errorf("the wait for a denied pin: %v", err)
	}
	preview, removed := must(admin.Claimants(ctx, bad))(t).Claims, must(admin.RemoveClaims(ctx, bad))(t).Claims
	if left := must(admin.Claimants(ctx, bad))(t).Claims; len(preview) != 6 || !slices.Equal(preview, removed) || len(left) > 0 {
		t.Errorf("listed %v\nremoved %v\nleft %v", preview, removed, left)
	}
	a.pinning(http.StatusOK, "GET", "/"+request.RequestID, "") // no longer replaced

	publishName(t, p, "/ipfs/"+bad.String())
	_, _ = adminIn(t, p, "a").CheckFollow(ctx, spec.Name) // the state shows the outcome
	if f := a.awaitFollow(spec.Name, api.FollowFailing, 1); !strings.Contains(fmt.Sprint(f), "denylist") || !a.hasPin(good) || a.hasPin(bad) {
		t.Errorf("a follow of a denied CID: %+v", f)
	}
	wantCode(t, "removal of the rule", admin.RemoveDenyRule(ctx, bad), "")
	wantCode(t, "second removal", admin.RemoveDenyRule(ctx, bad), api.CodeNotFound)
	must(adminIn(t, p, "a").CheckFollow(ctx, spec.Name))(t)
	eventually(t, "the follow pins the allowed CID", func() bool { return a.hasPin(bad) })
}
