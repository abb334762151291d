package cluster

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// maxDownloadLinks is the number of tokens of any kind at which a namespace gets no more download links.
// It is below the limit of upload URLs, so that a token that can only read cannot prevent uploads.
const maxDownloadLinks = api.MaxUploadURLs / 2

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
	count, err := l.deps.State.CountAPITokens(token.Namespace)
	if err != nil {
		return err
	}
	_, retried, err := l.deps.State.APIToken(token.ID)
	if err != nil {
		return err
	}
	if count >= maxDownloadLinks && !retried {
		return api.Errorf(api.CodeOverQuota, "namespace %s has reached the limit of %d download links, upload URLs and tokens; "+
			"revoke some links or wait until they expire, and use a shorter expiry", token.Namespace, maxDownloadLinks)
	}
	return l.commit(ctx, state.PutAPITokenCommand{Token: token, By: by, RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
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
