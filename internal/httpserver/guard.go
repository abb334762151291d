package httpserver

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Guard stands before the HTTP APIs: it checks who asks and under which name
// this peer was called, before anything is parsed.
type Guard struct {
	access   atomic.Pointer[Access]
	throttle *throttle
	logger   *slog.Logger
}

// Access says who may use the APIs.
type Access struct {
	Users   map[string]string // user to password
	Clients *Authorities      // of certificates that do as well as a password; nil: none
	Hosts   []string          // accepted besides loopback names and IP addresses
	// TokenKey is a secret that all peers share; none: tokens are neither given nor
	// taken.
	TokenKey []byte

	userKeys map[string]func() ([]byte, error) // by user, see makeKeys
}

// asks says whether who uses the APIs has to be somebody; otherwise everybody may.
func (a *Access) asks() bool { return len(a.Users) > 0 || a.Clients != nil }

// NewGuard returns a guard.
func NewGuard(access Access, logger *slog.Logger) *Guard {
	g := &Guard{logger: logger, throttle: newThrottle()}
	g.Set(access)
	return g
}

// Set changes who may use the APIs from now on.
func (g *Guard) Set(access Access) {
	hosts := make([]string, 0, len(access.Hosts))
	for _, h := range access.Hosts {
		hosts = append(hosts, canonicalHost(h))
	}
	access.Hosts = hosts
	access.userKeys = access.makeKeys()
	g.access.Store(&access)
	g.throttle.forgive()
}

// wrap returns a handler behind the guard.
func (g *Guard) wrap(a API, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a.Everybody {
			next.ServeHTTP(w, r)
			return
		}
		if a.welcome(w, r) {
			return
		}
		access := g.access.Load()
		open := a.Open != nil && a.Open(r)
		err := access.checkHost(r, open)
		if err == nil && !a.ChecksPages {
			err = a.checkPage(r)
		}
		if err != nil {
			a.refuse(RefusedHost)
			a.Deny(w, err)
			return
		}
		if access.asks() && !open && !g.admit(w, r, access, &a) {
			return
		}
		if a.asksForToken(r) {
			access.giveToken(w, r, a.Deny)
			return
		}
		if open && a.Public != nil && !g.knows(r, access) {
			a.Public.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r.WithContext(api.WithAsker(r.Context(), access.asker(r))))
	})
}

// asker says who makes a request that was let in.
func (a *Access) asker(r *http.Request) api.Asker {
	out := api.Asker{From: r.RemoteAddr}
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		out.From = host
	}
	if out.From == "@" { // a unix socket
		out.From = ""
	}
	if !a.asks() {
		return out
	}
	if a.Clients.know(r.TLS, time.Now()) {
		out.User = r.TLS.VerifiedChains[0][0].Subject.CommonName
		return out
	}
	if user, _, ok := r.BasicAuth(); ok {
		out.User = user
		return out
	}
	name, _, _ := strings.Cut(bearer(r), ".")
	if user, err := base64.RawURLEncoding.DecodeString(name); err == nil && a.Users[string(user)] != "" {
		out.User = string(user)
	} else if user, ok := a.authenticated(r); ok {
		out.User = user
	}
	return out
}

// knows says whether who asks may know everything: with the right credentials,
// or when nobody has any, under a name of this peer. What is open is answered to
// the others, too, so wrong credentials are counted here and not refused.
func (g *Guard) knows(r *http.Request, access *Access) bool {
	if !access.asks() {
		return outOfPagesReach(r) || access.knownHost(r.Host)
	}
	if access.proves(r) {
		return true
	}
	given := r.Header.Get("Authorization")
	if given == "" || g.throttle.isRight(given, access.Users) {
		return given != ""
	}
	from := clientOf(r)
	if _, ok := g.throttle.begin(from, time.Now()); !ok {
		return false
	}
	if user, ok := access.authenticated(r); ok {
		g.throttle.right(given, user, access.Users[user])
		return true
	}
	g.wrong(r, from)
	return false
}

// wrong counts wrong credentials, logs them when it is time, and returns how
// long to wait with the answer.
func (g *Guard) wrong(r *http.Request, from netip.Prefix) (pause time.Duration) {
	pause, tell := g.throttle.wrong(from, time.Now())
	if tell > 0 {
		g.logger.Warn("wrong credentials", "from", from, "attempts", tell, "method", r.Method, "path", r.URL.Path)
	}
	return pause
}

// admit lets a request with the right credentials through and answers any
// other. An address that has sent many wrong ones has to wait before its next
// ones are looked at; those that were right before are right at once.
func (g *Guard) admit(w http.ResponseWriter, r *http.Request, access *Access, a *API) bool {
	// A token is given for a password alone, so whoever asks for one may be guessing.
	if !a.asksForToken(r) && access.proves(r) {
		return true
	}
	given := r.Header.Get("Authorization")
	if given == "" {
		a.refuse(RefusedCredentials)
		g.refuse(w, a.Deny, "unauthorized: "+access.wanted())
		return false
	}
	if g.throttle.isRight(given, access.Users) {
		return true
	}
	from := clientOf(r)
	wait, ok := g.throttle.begin(from, time.Now())
	if !ok {
		a.refuse(RefusedThrottle)
		w.Header().Set("Retry-After", strconv.Itoa(int(wait/time.Second)+1))
		a.Deny(w, api.Errorf(api.CodeRateLimited, "too many wrong passwords came from your address; try again in %s", wait.Round(time.Second)))
		return false
	}
	if user, ok := access.authenticated(r); ok {
		g.throttle.right(given, user, access.Users[user])
		return true
	}
	a.refuse(RefusedCredentials)
	pause := time.NewTimer(g.wrong(r, from))
	defer pause.Stop()
	select {
	case <-pause.C:
	case <-r.Context().Done():
	}
	g.refuse(w, a.Deny, "unauthorized: these are not the user and password, or the bearer token, of anybody in this peer's http.users")
	return false
}

// proves says whether a request shows what nobody can guess: a certificate or a token.
func (a *Access) proves(r *http.Request) bool {
	now := time.Now()
	return a.Clients.know(r.TLS, now) || a.holdsToken(r, now)
}

// wanted says what to show.
func (a *Access) wanted() string {
	const password, certificate = "give a user and password or a bearer token of this peer's http.users", "show a certificate of this peer's http.client_ca"
	switch {
	case a.Clients == nil:
		return password
	case len(a.Users) == 0:
		return certificate
	}
	return password + ", or " + certificate
}

func (g *Guard) refuse(w http.ResponseWriter, deny func(http.ResponseWriter, *api.Error), message string) {
	w.Header().Add("WWW-Authenticate", `Bearer realm="Restricted Cluster API"`)
	w.Header().Add("WWW-Authenticate", `Basic realm="Restricted Cluster API"`)
	deny(w, api.Errorf(api.CodeUnauthorized, "%s", message))
}

// checkHost refuses requests that a web page could have made through a DNS
// name of its own (DNS rebinding): without credentials only IP addresses,
// loopback names and configured hosts are this peer. No page reaches a unix
// socket or a libp2p stream, and probes of open routes come under any name.
func (a *Access) checkHost(r *http.Request, open bool) *api.Error {
	if !a.asks() && !open && !outOfPagesReach(r) && !a.knownHost(r.Host) {
		return api.Errorf(api.CodeForbidden, "this peer does not answer to the name %q; add it to http.allowed_hosts, or use its IP address", r.Host)
	}
	return nil
}

// canonicalHost is a host, with or without a port, in lower case and without
// the dot that may end a full name.
func canonicalHost(hostport string) string {
	host, port, err := net.SplitHostPort(hostport)
	if err != nil {
		return strings.ToLower(strings.TrimSuffix(hostport, "."))
	}
	return net.JoinHostPort(strings.ToLower(strings.TrimSuffix(host, ".")), port)
}

func (a *Access) knownHost(hostport string) bool {
	hostport = canonicalHost(hostport)
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = hostport
	}
	host = strings.Trim(host, "[]")
	return host == "" || host == "localhost" || net.ParseIP(host) != nil ||
		slices.Contains(a.Hosts, host) || slices.Contains(a.Hosts, hostport)
}

// authenticated says whose credentials these are. It compares in constant time:
// the length of a password does not show either, because digests are compared.
func (a *Access) authenticated(r *http.Request) (user string, ok bool) {
	same := func(a, b string) bool {
		x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
		return subtle.ConstantTimeCompare(x[:], y[:]) == 1
	}
	if name, password, ok := r.BasicAuth(); ok {
		expected, known := a.Users[name]
		return name, same(password, expected) && known
	}
	given := bearer(r)
	for name, password := range a.Users {
		if given != "" && same(given, password) {
			user, ok = name, true
		}
	}
	return user, ok
}
