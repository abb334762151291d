package upload

import (
	"cmp"
	"context"
	"crypto/subtle"
	"io"
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// maxQueryBytes limits the stored options of an upload.
const maxQueryBytes = 16 << 10

// checkInterval is how often a running upload checks that its access was not withdrawn.
const checkInterval = time.Second

// errNoURL is the error for any invalid upload URL. It cannot say which case applies, because a
// used URL leaves no record.
var errNoURL = api.Errorf(api.CodeForbidden, "this upload URL was already used, has expired, was revoked or never existed; request a new one")

// CreateURL issues a single-use URL through which its bearer can add content to the caller's
// namespace. It expires after expiry, or with the caller's token if that is sooner.
func (s *Service) CreateURL(ctx context.Context, grant api.UploadGrant, expiry time.Duration) (api.UploadURL, error) {
	by, err := caller.Require(ctx)
	if err != nil {
		return api.UploadURL{}, err
	}
	now := s.deps.Wall().UTC()
	grant.Parent = by.Token
	id, secret, hash := auth.NewToken()
	token := api.StoredToken{Hash: hash, Upload: &grant, Token: api.Token{ID: id, Namespace: by.In(),
		Scopes: api.NewScopes(api.ScopeAdd), Created: now, Creator: by.Principal(), ExpiresAt: now.Add(expiry)}}
	if grant.Parent != "" {
		parent, _, err := s.deps.Pinset.APIToken(grant.Parent)
		if err != nil {
			return api.UploadURL{}, err
		}
		if !parent.ExpiresAt.IsZero() && parent.ExpiresAt.Before(token.ExpiresAt) {
			token.ExpiresAt = parent.ExpiresAt
		}
	}
	// Refuse now, while they can be corrected, options that the URL's user would not be allowed.
	if err := s.checkOptions(api.WithCaller(ctx, holderOf(token, by)), grant.Query, 0); err != nil {
		return api.UploadURL{}, err
	}
	if err := s.deps.Cluster.PutAPIToken(ctx, token); err != nil {
		return api.UploadURL{}, err
	}
	return api.UploadURL{ID: id, Path: api.UploadURLPrefix + secret, ExpiresAt: token.ExpiresAt, MaxSize: grant.MaxBytes}, nil
}

// checkOptions checks that the caller could add size bytes with the options in query.
func (s *Service) checkOptions(ctx context.Context, query string, size uint64) error {
	if len(query) > maxQueryBytes {
		return api.Errorf(api.CodeTooLarge, "the options of the upload have %d bytes; the limit is %d: use less metadata",
			len(query), maxQueryBytes)
	}
	params, err := s.deps.Parse(query)
	if err != nil {
		return err
	}
	return s.deps.Adder.Check(ctx, params, size)
}

// holderOf returns the identity under which client adds content through an upload URL: its own
// address, with the namespace and scopes of the URL's token.
func holderOf(token api.StoredToken, client api.Caller) api.Caller {
	return api.Caller{From: client.From, Via: client.Via, Namespace: token.Namespace, Token: token.ID, Scopes: token.Scopes}
}

// AddByURL adds the body of r with the options of an upload URL, and returns the root. The URL is
// used up before the body is read, but after all checks that need only the headers.
func (s *Service) AddByURL(r *http.Request, secret, filename string) (api.AddedOutput, error) {
	token, err := s.findURL(r.Context(), secret)
	if err != nil {
		return api.AddedOutput{}, err
	}
	check := s.ownerCheck(token)
	if err := check(); err != nil {
		return api.AddedOutput{}, err
	}
	r = r.WithContext(r.Context())
	r.Body = &checkedBody{ReadCloser: r.Body, check: check, checked: time.Now()}
	by := holderOf(token, caller.Of(r.Context()))
	route.ReportCaller(r.Context(), by)
	ctx := api.WithCaller(r.Context(), by)
	params, err := s.deps.Parse(token.Upload.Query)
	if err != nil {
		return api.AddedOutput{}, err
	}
	body, err := newURLBody(r, filename, token.Upload.MaxBytes, params.Wrap)
	if err != nil {
		return api.AddedOutput{}, err
	}
	if err := s.deps.Adder.Check(ctx, params, body.minSize); err != nil {
		return api.AddedOutput{}, err
	}
	if err := s.deps.Cluster.RemoveAPIToken(ctx, token.ID); api.CodeOf(err) == api.CodeNotFound {
		return api.AddedOutput{}, errNoURL
	} else if err != nil {
		return api.AddedOutput{}, err
	}
	params.ExpectedSize = body.minSize
	return s.add(ctx, body.next, params)
}

// findURL returns the token of an upload URL that is valid now.
func (s *Service) findURL(ctx context.Context, secret string) (api.StoredToken, error) {
	id, hash, ok := auth.ParseToken(secret)
	if !ok {
		return api.StoredToken{}, errNoURL
	}
	// The URL may have been created, or its creator's token revoked, through another peer a moment ago.
	if _, err := s.deps.Cluster.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
		return api.StoredToken{}, err
	}
	token, err := s.liveToken(id)
	switch {
	case err != nil:
		return api.StoredToken{}, err
	case token.Upload == nil || subtle.ConstantTimeCompare(hash[:], token.Hash[:]) != 1:
		return api.StoredToken{}, errNoURL
	case token.Upload.Parent != "":
		_, err = s.liveToken(token.Upload.Parent)
	}
	return token, err
}

// ownerCheck returns a function that fails if the token or user that created an upload URL was removed, or its namespace is
// suspended. An upload may outlast that token's expiry, which findURL has checked.
func (s *Service) ownerCheck(token api.StoredToken) func() error {
	var expired bool // the leader removes an expired token, which must not look like a revocation
	return func() error {
		if admits := s.deps.AdmitsCreator; admits != nil && !admits(token.Creator) {
			return errNoURL
		}
		if token.Upload.Parent != "" && !expired {
			parent, found, err := s.deps.Pinset.APIToken(token.Upload.Parent)
			if err != nil || !found {
				return cmp.Or[error](err, errNoURL)
			}
			expired = !parent.ExpiresAt.IsZero() && parent.ExpiresAt.Sub(s.deps.CredentialTime()) <= checkInterval
		}
		if namespace, _ := s.deps.Pinset.Namespace(token.Namespace); namespace.Suspended() {
			return auth.ErrOwnerSuspended
		}
		return nil
	}
}

// checkedBody ends an upload whose access was withdrawn. It calls check at most once in checkInterval.
type checkedBody struct {
	io.ReadCloser
	check   func() error
	checked time.Time
	err     error
}

func (b *checkedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.err == nil && time.Since(b.checked) >= checkInterval {
		b.checked, b.err = time.Now(), b.check()
	}
	if b.err != nil {
		return 0, b.err
	}
	return n, err
}

// liveToken returns a token, or errNoURL if it is absent or has expired.
func (s *Service) liveToken(id string) (api.StoredToken, error) {
	token, found, err := s.deps.Pinset.APIToken(id)
	if err == nil && (!found || !token.ExpiresAt.IsZero() && !s.deps.CredentialTime().Before(token.ExpiresAt)) {
		err = errNoURL
	}
	return token, err
}
