package link

import (
	"cmp"
	"context"
	"iter"
	"net/url"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Cluster acts for the caller in the context.
type Cluster interface {
	AllocationIn(ctx context.Context, namespace string, root api.Cid) (api.Pin, error)
	PutDownloadLink(context.Context, api.StoredToken) error
	Now() time.Time
}

// Tokens is this peer's replica of the tokens.
type Tokens interface {
	APIToken(id string) (api.StoredToken, bool, error)
	APITokens(namespace string) iter.Seq2[api.StoredToken, error]
}

// Service manages the download links of the caller in each context.
type Service struct {
	Cluster Cluster
	Tokens  Tokens
	// Stat describes content, if the caller in the context may read it.
	Stat func(context.Context, api.Path) (api.Entry, error)
	// AdmitsCreator reports whether the user who created a link still has access.
	AdmitsCreator func(creator string) bool
}

// Create issues a link. It expires after req.Expiry, or with the caller's token if that is sooner.
func (s Service) Create(ctx context.Context, req ops.LinkRequest) (api.DownloadLink, error) {
	by, err := caller.Require(ctx)
	if err != nil {
		return api.DownloadLink{}, err
	}
	id, secret, _ := auth.NewToken()
	holder := api.Caller{Namespace: by.In(), Token: id, Scopes: api.NewScopes(api.ScopeRead)}
	// An administrator can read more than the link will.
	if req, err = s.complete(api.WithCaller(ctx, holder), req); err != nil {
		return api.DownloadLink{}, err
	}
	now := s.Cluster.Now().UTC().Truncate(time.Second) // tokens are stored with a precision of seconds
	token := api.StoredToken{Hash: auth.LinkHash(secret), Upload: &api.UploadGrant{Query: req.Format + string(req.Content), Parent: by.Token},
		Token: api.Token{ID: id, Name: req.Filename, Namespace: by.In(), Scopes: holder.Scopes, Created: now, Creator: by.Principal(),
			ExpiresAt: now.Add(req.Expiry.Truncate(time.Second))}}
	if by.Token != "" {
		parent, _, err := s.Tokens.APIToken(by.Token)
		if err != nil {
			return api.DownloadLink{}, err
		}
		if !parent.ExpiresAt.IsZero() && parent.ExpiresAt.Before(token.ExpiresAt) {
			token.ExpiresAt = parent.ExpiresAt
		}
	}
	if err := s.Cluster.PutDownloadLink(ctx, token); err != nil {
		return api.DownloadLink{}, err
	}
	link := token.DownloadLink()
	link.Path = api.DownloadLinkPrefix + url.PathEscape(link.Filename) + "?" + api.DownloadLinkKey + "=" + secret
	link.URL = req.BaseURL + link.Path
	return link, nil
}

// complete checks that the caller can download what req names, and fills in the format and file name.
func (s Service) complete(ctx context.Context, req ops.LinkRequest) (ops.LinkRequest, error) {
	if safe := safeName(req.Filename); safe != req.Filename {
		return req, api.Errorf(api.CodeInvalid, "the file name is too long or not safe to save; use one such as %q", cmp.Or(safe, "report.pdf"))
	}
	entry, err := s.Stat(ctx, req.Content)
	if err != nil {
		return req, err
	}
	natural := cmp.Or(map[api.EntryType]string{api.EntryFile: "file", api.EntryDirectory: "tar", api.EntrySymlink: "tar"}[entry.Type], "car")
	req.Format = cmp.Or(req.Format, natural)
	if req.Format != natural && (req.Format == "file" || natural == "car") {
		return req, api.Errorf(api.CodeInvalid, "content of the type %s cannot be downloaded as a %s; use the format %s", entry.Type, req.Format, natural)
	}
	name := entry.Name
	if root := (api.DownloadLink{Content: req.Content}).Root(); root == entry.Cid {
		pin, err := s.Cluster.AllocationIn(ctx, caller.Of(ctx).In(), root)
		if err != nil {
			return req, err
		}
		name = pin.Name
	}
	req.Filename = cmp.Or(req.Filename, withExtension(cmp.Or(safeName(name), entry.Cid.String()), req.Format))
	return req, nil
}

// List yields the links of the caller's namespace that have not expired, and whose creator has access.
// A caller who is not an administrator gets only its own.
func (s Service) List(ctx context.Context) iter.Seq2[api.DownloadLink, error] {
	return func(yield func(api.DownloadLink, error) bool) {
		by, now := caller.Of(ctx), s.Cluster.Now()
		namespace := by.In()
		if namespace == api.AllNamespaces {
			namespace = ""
		}
		for token, err := range s.Tokens.APITokens(namespace) {
			listed := err == nil && token.IsDownloadLink() && now.Before(token.ExpiresAt) && s.AdmitsCreator(token.Creator) &&
				(by.May(api.ScopeAdmin) || token.Upload.Parent == by.Token)
			if listed && token.Upload.Parent != "" {
				_, listed, err = s.Tokens.APIToken(token.Upload.Parent)
			}
			if err != nil {
				yield(api.DownloadLink{}, err)
				return
			}
			if listed && !yield(token.DownloadLink(), nil) {
				return
			}
		}
	}
}
