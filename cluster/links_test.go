package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func TestDownloadLinksOnTheLeader(t *testing.T) {
	slow.Test(t)
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		c, read := w.cluster, api.NewScopes(api.ScopeRead)
		owner := api.WithCaller(t.Context(), api.Caller{Namespace: "a", Token: "owner", Scopes: read})
		colleague := api.WithCaller(t.Context(), api.Caller{Namespace: "a", Token: "colleague", Scopes: read})
		link, upload := storedToken("link", "a"), storedToken("url", "a")
		link.Scopes, link.ExpiresAt = read, time.Now().Add(time.Hour)
		link.Upload = &api.UploadGrant{Query: "file/ipfs/bafkqaaa/f", Parent: "owner"}
		upload.Upload, upload.ExpiresAt = link.Upload, link.ExpiresAt
		wantCode(t, "an upload URL by a reader", c.PutDownloadLink(owner, upload), api.CodeInvalid)
		wantCode(t, "in another's name", c.PutDownloadLink(colleague, link), api.CodeInvalid)

		w.lose = 1
		wantCode(t, "create", c.PutDownloadLink(owner, link), "")
		wantCode(t, "revoke another's", c.RevokeDownloadLink(colleague, "link"), api.CodeNotFound)
		w.lose = 1
		wantCode(t, "revoke", c.RevokeDownloadLink(owner, "link"), "")
		want := []string{"download_link_create a owner", "download_link_revoke a owner"}
		if got := w.audit(api.AuditQuery{Token: "owner"}); !slices.Equal(got, want) || w.hasToken("link") {
			t.Errorf("audit log %q", got)
		}

		for i := range api.MaxUploadURLs / 2 {
			link.ID = fmt.Sprint("link", i)
			wantCode(t, link.ID, c.PutDownloadLink(owner, link), "")
		}
		link.ID = "last"
		wantCode(t, "above the limit", c.PutDownloadLink(owner, link), api.CodeOverQuota)
		link.Upload = &api.UploadGrant{Query: link.Upload.Query, Parent: "colleague"}
		wantCode(t, "another token at that limit", c.PutDownloadLink(colleague, link), "")
		upload.Upload = &api.UploadGrant{Parent: "of-a"}
		wantCode(t, "an upload URL at the limit of links", c.PutAPIToken(w.as("a"), upload), "")
	})
}

// Nobody can list or use such links, so they must not keep their share of the limit.
func TestLinksOfRevokedTokenAreRemoved(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		for _, id := range []string{"revoked", "kept"} {
			wantCode(t, id, w.cluster.PutAPIToken(t.Context(), storedToken(id, "a")), "")
			w.putLink("of-"+id, id)
		}
		wantCode(t, "revoke", w.cluster.RemoveAPIToken(t.Context(), "revoked"), "")
		defer w.lead()()
		time.Sleep(2 * time.Minute)
		if w.hasToken("of-revoked") || !w.hasToken("of-kept") {
			t.Errorf("the revoked token has its link: %t, the other: %t", w.hasToken("of-revoked"), w.hasToken("of-kept"))
		}
	})
}

// putLink creates a download link in the namespace a.
func (w *tenantWorld) putLink(id, parent string) {
	w.t.Helper()
	link := storedToken(id, "a")
	link.Scopes, link.ExpiresAt = api.NewScopes(api.ScopeRead), time.Now().Add(time.Hour)
	link.Upload = &api.UploadGrant{Query: "file/ipfs/bafkqaaa", Parent: parent}
	by := api.Caller{Namespace: "a", Token: parent, Scopes: link.Scopes}
	if err := w.cluster.PutDownloadLink(api.WithCaller(w.t.Context(), by), link); err != nil {
		w.t.Fatal(err)
	}
}
