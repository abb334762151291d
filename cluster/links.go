package cluster

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// maxDownloadLinks limits the download links of a namespace. A creator may have only as many as remain
// free, so a token that can only read cannot take them all.
const maxDownloadLinks = 10_000

// PutDownloadLink stores the token of a download link that the caller has created. Errors: over_quota, unsupported.
func (c *Cluster) PutDownloadLink(ctx context.Context, token api.StoredToken) error {
	return tell(ctx, c, ops.PutDownloadLink, token)
}

// RevokeDownloadLink removes a download link. Errors: not_found, also unless the caller created it or is
// an administrator.
func (c *Cluster) RevokeDownloadLink(ctx context.Context, id string) error {
	return tell(ctx, c, ops.RemoveDownloadLink, id)
}

func (l Leader) putLink(ctx context.Context, token api.StoredToken) error {
	by := caller.Of(ctx)
	if !token.IsDownloadLink() || token.Namespace != by.In() || token.Upload.Parent != by.Token || token.ExpiresAt.IsZero() {
		return api.Errorf(api.CodeInvalid, "a download link needs an expiry, and the namespace and token of its creator")
	}
	if err := l.checkLinkCount(token); err != nil {
		return err
	}
	return l.commit(ctx, state.PutAPITokenCommand{Token: token, By: by, RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
}

// checkLinkCount applies maxDownloadLinks. Links that are being committed do not count yet.
func (l Leader) checkLinkCount(link api.StoredToken) error {
	if count, err := l.deps.State.CountAPITokens(link.Namespace); err != nil || count < maxDownloadLinks/2 {
		return err
	}
	own, free := 0, maxDownloadLinks
	for other, err := range l.deps.State.APITokens(link.Namespace) {
		if err != nil || other.ID == link.ID { // a retry
			return err
		}
		if other.IsDownloadLink() {
			free--
			if other.Upload.Parent == link.Upload.Parent {
				own++
			}
		}
	}
	if own < free {
		return nil
	}
	return api.Errorf(api.CodeOverQuota, "you have %d download links, and may have only as many as remain of the %d of namespace %s; "+
		"revoke some or wait until they expire, and use a shorter expiry", own, maxDownloadLinks, link.Namespace)
}

// removeLink proposes the removal even if the link is gone, because the request may be a retry.
func (l Leader) removeLink(ctx context.Context, id string) error {
	by := caller.Of(ctx)
	token, exists, err := l.deps.State.APIToken(id)
	if err != nil {
		return err
	}
	if !exists || token.IsDownloadLink() && (by.May(api.ScopeAdmin) || token.Upload.Parent == by.Token) {
		err = l.commit(ctx, state.RemoveAPITokenCommand{ID: id, By: by, RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
		if api.CodeOf(err) != api.CodeNotFound {
			return err
		}
	}
	return api.Errorf(api.CodeNotFound, "you have no download link with the ID %.64q; 'cluster-ctl download-link ls' lists them", id)
}
