package auth

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// tokenTTL is the lifetime of an access token. A new password or cluster secret revokes one earlier.
	tokenTTL = 24 * time.Hour
	// keyRounds is the PBKDF2 iteration count for token keys. It must be equal on all peers.
	keyRounds = 600_000
)

// IssueToken returns an access token for the user whose password r carries. It accepts no other
// credential: an access token could otherwise be renewed forever, and an API token widened.
func (p *Policy) IssueToken(r *http.Request) (api.Caller, api.AccessToken, *Refusal) {
	if _, _, isToken := ParseToken(secretOf(r)); isToken || !p.Required() {
		return api.Caller{}, api.AccessToken{}, &Refusal{Err: api.ErrWantsPassword}
	}
	user, refusal := p.checkPassword(r)
	if refusal != nil {
		return api.Caller{}, api.AccessToken{}, refusal
	}
	expiry := p.shared.tokens.now().Add(tokenTTL).Truncate(time.Second)
	token, err := p.signToken(user, expiry)
	if err != nil {
		return api.Caller{}, api.AccessToken{}, &Refusal{Err: api.AsError(err)}
	}
	return administrator(r, user), api.AccessToken{Token: token, ExpiresAt: expiry.UTC()}, nil
}

// signToken returns "user.expiry.HMAC". The HMAC key is derived from the user's password (or its
// hash) and the cluster secret, so every peer with the same users accepts the token, and a leaked
// token does not allow offline password guessing. The holder of a used join token knows the
// secret and can guess, at the cost of keyRounds per attempt.
func (p *Policy) signToken(user string, expiry time.Time) (string, error) {
	claim := base64.RawURLEncoding.EncodeToString([]byte(user)) + "." + strconv.FormatInt(expiry.Unix(), 10)
	key, err := p.tokenKeys[user]()
	if err != nil {
		return "", fmt.Errorf("derive the access token key: %w", err)
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(claim))
	return claim + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil)), nil
}

// deriveTokenKeys returns, for each user, a function that derives the HMAC key on first use.
func (c Config) deriveTokenKeys() map[string]func() ([]byte, error) {
	keys := make(map[string]func() ([]byte, error), len(c.Users))
	for user, password := range c.Users {
		keys[user] = sync.OnceValues(func() ([]byte, error) {
			salt := hmac.New(sha256.New, c.TokenKey)
			salt.Write([]byte("holdfast token\x00" + user))
			return pbkdf2.Key(sha256.New, password, salt.Sum(nil), keyRounds, sha256.Size)
		})
	}
	return keys
}

// accessTokenUser returns the user whose valid access token r carries.
func (p *Policy) accessTokenUser(r *http.Request, now time.Time) (string, bool) {
	given := bearer(r)
	name, rest, _ := strings.Cut(given, ".")
	until, _, _ := strings.Cut(rest, ".")
	user, nameErr := base64.RawURLEncoding.DecodeString(name)
	expiry, timeErr := strconv.ParseInt(until, 10, 64)
	if nameErr != nil || timeErr != nil || len(p.TokenKey) == 0 || p.Users[string(user)] == "" || now.Unix() >= expiry {
		return "", false
	}
	want, err := p.signToken(string(user), time.Unix(expiry, 0))
	return string(user), err == nil && hmac.Equal([]byte(given), []byte(want))
}

// bearer returns the bearer token of r, or "".
func bearer(r *http.Request) string {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(text)
}
