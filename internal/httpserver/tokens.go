package httpserver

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

// tokenLife is how long a token stands for its user's password. There is no way to
// take one back but to change the password.
const tokenLife = 24 * time.Hour

// keyRounds is what one try of a password on a token costs who knows the cluster's
// secret, and each peer once for every user. All peers have to use the same.
const keyRounds = 600_000

// A token is a user, a time, and a proof that whoever made it knew the user's
// password and the cluster's key: so every peer with the same users takes it, and
// strangers cannot try passwords on a token that was seen. Whoever has a used join
// token knows the cluster's key, and can, slowly.
func (a *Access) token(user string, end time.Time) (string, error) {
	claim := base64.RawURLEncoding.EncodeToString([]byte(user)) + "." + strconv.FormatInt(end.Unix(), 10)
	key, err := a.userKeys[user]()
	if err != nil {
		return "", fmt.Errorf("make the key of a user's tokens: %w", err)
	}
	proof := hmac.New(sha256.New, key)
	proof.Write([]byte(claim))
	return claim + "." + base64.RawURLEncoding.EncodeToString(proof.Sum(nil)), nil
}

// makeKeys returns what proves each user's tokens. A key is made when it is first
// wanted.
func (a *Access) makeKeys() map[string]func() ([]byte, error) {
	keys := make(map[string]func() ([]byte, error), len(a.Users))
	for user, password := range a.Users {
		keys[user] = sync.OnceValues(func() ([]byte, error) {
			salt := hmac.New(sha256.New, a.TokenKey)
			salt.Write([]byte("holdfast token\x00" + user))
			return pbkdf2.Key(sha256.New, password, salt.Sum(nil), keyRounds, sha256.Size)
		})
	}
	return keys
}

// holdsToken says whether a request has a token that counts now.
func (a *Access) holdsToken(r *http.Request, now time.Time) bool {
	given := bearer(r)
	name, rest, _ := strings.Cut(given, ".")
	until, _, _ := strings.Cut(rest, ".")
	user, badName := base64.RawURLEncoding.DecodeString(name)
	end, badTime := strconv.ParseInt(until, 10, 64)
	if badName != nil || badTime != nil || len(a.TokenKey) == 0 || a.Users[string(user)] == "" || now.Unix() >= end {
		return false
	}
	right, err := a.token(string(user), time.Unix(end, 0))
	return err == nil && hmac.Equal([]byte(given), []byte(right))
}

// bearer is the text behind the scheme of that name; "" without one.
func bearer(r *http.Request) string {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(text)
}

// asksForToken says whether a request is that of IPFS Cluster's clients for a token.
func (a *API) asksForToken(r *http.Request) bool {
	return a.Tokens && r.Method == http.MethodPost && r.URL.Path == "/token"
}

// giveToken answers a request with the right credentials. Only a password gets one:
// a token that got the next would never end.
func (a *Access) giveToken(w http.ResponseWriter, r *http.Request, deny func(http.ResponseWriter, *api.Error)) {
	user, known := a.authenticated(r)
	if !known {
		deny(w, api.ErrWantsPassword)
		return
	}
	end := time.Now().Add(tokenLife).Truncate(time.Second)
	token, err := a.token(user, end)
	if err != nil {
		deny(w, api.AsError(err))
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	WriteBody(w, http.StatusOK, api.AccessToken{Token: token, ExpiresAt: end.UTC()})
}
