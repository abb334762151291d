package auth

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"net/http"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A session is a browser's login. Its value is an expiry time and an API token or access token,
// encrypted with a key derived from the cluster secret. Every peer can therefore resume it, also after
// a restart. It never contains a password, and Authenticate does not accept it.

const (
	sessionTTL = 12 * time.Hour
	// maxEndedSessions is how many logouts a peer remembers for one principal.
	maxEndedSessions = 64
)

// Login checks a user's password or an API token, and returns a new session. Wrong passwords are
// throttled as in Authenticate. r supplies only the client's address.
func (p *Policy) Login(r *http.Request, user, secret string) (api.Caller, string, *Refusal) {
	r = r.WithContext(r.Context())
	r.Header = http.Header{}
	r.SetBasicAuth(user, secret)
	var caller api.Caller
	var refusal *Refusal
	switch id, hash, isToken := ParseToken(secret); {
	case isToken:
		caller, refusal = p.shared.tokens.authenticate(r, id, hash)
	case user == "" || len(p.Users) == 0 && !p.ExpectUsers:
		refusal = refuse(api.CodeUnauthorized, "unauthorized: that is not a complete API token; it has the form %sID_SECRET", api.TokenPrefix)
	default:
		var token api.AccessToken
		caller, token, refusal = p.IssueToken(r)
		secret = token.Token
	}
	if refusal != nil {
		return api.Caller{}, "", refusal
	}
	aead, err := p.sessionCipher()
	if err != nil {
		return api.Caller{}, "", &Refusal{Err: api.AsError(err)}
	}
	plain := append(binary.BigEndian.AppendUint64(nil, uint64(p.shared.tokens.now().Add(sessionTTL).Unix())), secret...)
	return caller, base64.RawURLEncoding.EncodeToString(aead.Seal(nil, nil, plain, nil)), nil
}

// Resume identifies the sender of r by a session. It checks the credential in the session again, so a
// revoked or expired token and a changed password end it. A session cannot be guessed, so failures
// are not throttled.
func (p *Policy) Resume(r *http.Request, session string) (api.Caller, *Refusal) {
	return p.resumeAt(r, session, p.shared.tokens.now())
}

// resumeAt is Resume for a session and an access token that must not have expired by now.
func (p *Policy) resumeAt(r *http.Request, session string, now time.Time) (api.Caller, *Refusal) {
	credential, key, ok := p.openSession(session, now)
	if !ok || p.shared.ended.contains(key) {
		return api.Caller{}, refuse(api.CodeUnauthorized, "unauthorized: the session has ended; log in again")
	}
	if id, hash, ok := ParseToken(credential); ok {
		return p.shared.tokens.authenticate(r, id, hash)
	}
	if refusal := p.checkUsersKnown(); refusal != nil {
		return api.Caller{}, refusal
	}
	if user, ok := p.accessTokenUser(&http.Request{Header: http.Header{"Authorization": {"Bearer " + credential}}}, now); ok {
		return administrator(r, user), nil
	}
	return api.Caller{}, refuse(api.CodeUnauthorized, "unauthorized: the user was removed or the password has changed; log in again")
}

// Logout makes this peer refuse a session until the peer restarts. It reports whether the session was valid.
func (p *Policy) Logout(ctx context.Context, session string) bool {
	caller, refusal := p.Resume(new(http.Request).WithContext(ctx), session)
	if refusal != nil && refusal.Err.Code != api.CodeForbidden { // a session would outlast a suspension
		return false
	}
	credential, key, _ := p.openSession(session, p.shared.tokens.now())
	caller.Token, _, _ = ParseToken(credential)
	principal := caller.Principal()
	if token, _, _ := p.shared.tokens.lookUp(caller.Token); token.Parent != "" { // creating tokens must not multiply the limit
		principal = "parent:" + token.Parent
	}
	p.shared.ended.add(key, principal, p.shared.tokens.now())
	return true
}

// SessionCookie returns the name of the cookie that holds a session. It differs between clusters,
// because browsers share cookies between the ports of a host.
func (p *Policy) SessionCookie() string {
	return "holdfast_session_" + hex.EncodeToString(p.deriveKey("holdfast session cookie")[:4])
}

func (p *Policy) deriveKey(purpose string) []byte {
	mac := hmac.New(sha256.New, p.TokenKey)
	mac.Write([]byte(purpose))
	return mac.Sum(nil)
}

func (p *Policy) sessionCipher() (cipher.AEAD, error) {
	if len(p.TokenKey) == 0 {
		return nil, api.Errorf(api.CodeUnsupported, "this peer has no cluster secret to encrypt a session with")
	}
	block, err := aes.NewCipher(p.deriveKey("holdfast session key"))
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// openSession returns the credential of a session that has not expired, and a key that identifies
// the session however its value is encoded.
func (p *Policy) openSession(session string, now time.Time) (credential string, key [32]byte, ok bool) {
	sealed, decodeErr := base64.RawURLEncoding.DecodeString(session)
	aead, err := p.sessionCipher()
	if decodeErr != nil || err != nil {
		return "", key, false
	}
	plain, err := aead.Open(nil, nil, sealed, nil)
	if err != nil || len(plain) < 8 || now.Unix() >= int64(binary.BigEndian.Uint64(plain)) {
		return "", key, false
	}
	return string(plain[8:]), sha256.Sum256(sealed), true
}

// endedSessions remembers logouts until their sessions have expired. The limit is per principal, so
// that one cannot displace the logouts of another.
type endedSessions struct {
	mu  sync.Mutex
	all map[[32]byte]logout
}

type logout struct {
	principal string
	at        time.Time
}

func (e *endedSessions) contains(key [32]byte) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	_, ok := e.all[key]
	return ok
}

func (e *endedSessions) add(key [32]byte, principal string, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var oldest [32]byte
	count := 0
	for other, l := range e.all {
		switch {
		case now.Sub(l.at) > sessionTTL:
			delete(e.all, other)
		case l.principal == principal:
			if count++; count == 1 || l.at.Before(e.all[oldest].at) {
				oldest = other
			}
		}
	}
	if count >= maxEndedSessions {
		delete(e.all, oldest)
	}
	if e.all == nil {
		e.all = map[[32]byte]logout{}
	}
	e.all[key] = logout{principal, now}
}
