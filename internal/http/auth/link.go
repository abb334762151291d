package auth

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
)

// errNoLink is the error for any invalid download link. It is not unauthorized, at which a browser
// would ask for a password.
var errNoLink = api.Errorf(api.CodeForbidden, "this download link has expired, was revoked or is incomplete; request a new one")

// LinkHash returns what the cluster stores of a download link's secret. It differs from the hash of a
// token, so no release accepts the secret as an API token or in an upload URL.
func LinkHash(secret string) [32]byte { return sha256.Sum256([]byte("download link " + secret)) }

// AuthenticateLink returns the token of the download link in r's URL, and the caller that reads for it.
// Other credentials of r are ignored.
func (a *Authenticator) AuthenticateLink(r *http.Request) (api.StoredToken, api.Caller, *api.Error) {
	secret := r.URL.Query().Get(api.DownloadLinkKey)
	id, _, ok := ParseToken(secret)
	if !ok {
		return api.StoredToken{}, api.Caller{}, errNoLink
	}
	token, found, err := a.tokens.lookUp(id)
	if err == nil && !found { // it may just have been created through another peer
		if err = a.tokens.catchUp(r.Context()); err == nil {
			token, _, err = a.tokens.lookUp(id)
		}
	}
	switch hash := LinkHash(secret); {
	case err != nil:
	case !token.IsDownloadLink() || subtle.ConstantTimeCompare(hash[:], token.Hash[:]) != 1:
		err = errNoLink
	default:
		err = a.RecheckLink(token)
	}
	if err != nil {
		return api.StoredToken{}, api.Caller{}, err
	}
	return token, api.Caller{From: origin(r), Namespace: token.Namespace, Token: id, Scopes: token.Scopes}, nil
}

// RecheckLink returns an error if a download link, or the token or user that created it, is no longer accepted.
// The link's holder learns nothing about that token, nor the reason for a suspension.
func (a *Authenticator) RecheckLink(token api.StoredToken) *api.Error {
	err := a.Recheck(token.ID)
	if err == nil && token.Upload.Parent != "" {
		err = a.Recheck(token.Upload.Parent)
	}
	if err == nil && !a.Policy().AdmitsCreator(token.Creator) {
		return errNoLink
	}
	if err != nil && err != ErrOwnerSuspended && err.Code != api.CodeUnavailable {
		return errNoLink
	}
	return err
}
