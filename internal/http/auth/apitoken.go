package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"regexp"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// An API token is "hf_ID_SECRET", both parts in lowercase hexadecimal.
const (
	idBytes     = 8
	secretBytes = 24
)

// NewToken returns a random API token: its public ID, the text that its holder presents, and the
// hash of that text, which is all that the cluster stores.
func NewToken() (id, secret string, hash [32]byte) {
	var random [idBytes + secretBytes]byte
	_, _ = rand.Read(random[:]) // never fails (crypto/rand)
	id = hex.EncodeToString(random[:idBytes])
	secret = api.TokenPrefix + id + "_" + hex.EncodeToString(random[idBytes:])
	return id, secret, sha256.Sum256([]byte(secret))
}

// ParseToken returns the ID and hash of an API token, and false if secret is not well formed.
func ParseToken(secret string) (id string, hash [32]byte, ok bool) {
	rest, ok := strings.CutPrefix(secret, api.TokenPrefix)
	id, random, _ := strings.Cut(rest, "_")
	if !ok || !isHex(id, idBytes) || !isHex(random, secretBytes) {
		return "", hash, false
	}
	return id, sha256.Sum256([]byte(secret)), true
}

func isHex(text string, bytes int) bool {
	return len(text) == 2*bytes && strings.Trim(text, "0123456789abcdef") == ""
}

// secretOf returns the bearer token or basic-auth password of r, trimmed, to be read as an API token.
func secretOf(r *http.Request) string {
	if _, password, ok := r.BasicAuth(); ok {
		return strings.TrimSpace(password)
	}
	return bearer(r)
}

// tokenStart matches a word that starts like an API token.
var tokenStart = regexp.MustCompile(`(?i)(^|[^\w.-])` + api.TokenPrefix)

// MentionsAPIToken reports whether r seems meant to present an API token, even if that is cut off,
// quoted or in the wrong place. Such a mistake must not result in more rights.
func MentionsAPIToken(r *http.Request) bool {
	values := r.Header["Authorization"]
	if len(values) == 0 {
		return false
	}
	user, password, _ := r.BasicAuth()
	return tokenStart.MatchString(strings.Join(values, " ") + " " + user + " " + password)
}

// HasBearerAPIToken reports whether r presents an API token as a bearer token.
func HasBearerAPIToken(r *http.Request) bool {
	_, _, ok := ParseToken(bearer(r))
	return ok
}
