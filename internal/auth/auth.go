package auth

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Config says who may use the APIs. Without Users and Clients, no credentials are required.
type Config struct {
	Users    map[string]string // user name to password
	Clients  *ClientCAs        // CAs whose certificates are accepted instead of a password; may be nil
	Hosts    []string          // Host header names accepted when no credentials are configured, besides localhost and IP addresses
	TokenKey []byte            // secret shared by all peers; if empty, access tokens are not accepted
}

// Authenticator holds the current Policy. It is safe for concurrent use.
type Authenticator struct {
	policy   atomic.Pointer[Policy]
	throttle *throttle
	logger   *slog.Logger
}

// New returns an Authenticator that logs failed logins to logger.
func New(config Config, logger *slog.Logger) *Authenticator {
	a := &Authenticator{logger: logger, throttle: newThrottle()}
	a.Set(config)
	return a
}

// Set replaces the configuration and forgets earlier failed logins.
func (a *Authenticator) Set(config Config) {
	hosts := make([]string, 0, len(config.Hosts))
	for _, h := range config.Hosts {
		hosts = append(hosts, CanonicalHost(h))
	}
	config.Hosts = hosts
	a.policy.Store(&Policy{Config: config, tokenKeys: config.deriveTokenKeys(), throttle: a.throttle, logger: a.logger})
	a.throttle.reset()
}

// Policy returns the current policy. Use one Policy for all checks of a request.
func (a *Authenticator) Policy() *Policy { return a.policy.Load() }

// Policy checks requests against one immutable Config.
type Policy struct {
	Config
	tokenKeys map[string]func() ([]byte, error) // by user
	throttle  *throttle
	logger    *slog.Logger
}

// Required reports whether requests need credentials.
func (p *Policy) Required() bool { return len(p.Users) > 0 || p.Clients != nil }

// Authenticate checks the certificate, access token or password of r. See CheckPassword for the results.
func (p *Policy) Authenticate(r *http.Request) (wait time.Duration, err *api.Error) {
	// Certificates and tokens cannot be guessed, so they are not throttled.
	if now := time.Now(); p.Clients.accepts(r.TLS, now) || p.hasValidToken(r, now) {
		return 0, nil
	}
	return p.CheckPassword(r)
}

// CheckPassword checks the password of r, sent with basic authentication or as a bearer
// token. A password that succeeded before is accepted even from a throttled address.
//
// If err has code rate_limited, wait is the time until the client may try again.
// Otherwise it is how long the server should delay its error response.
func (p *Policy) CheckPassword(r *http.Request) (wait time.Duration, err *api.Error) {
	given := r.Header.Get("Authorization")
	if given == "" {
		return 0, api.Errorf(api.CodeUnauthorized, "unauthorized: %s", p.credentialsHint())
	}
	if p.throttle.isCached(given, p.Users) {
		return 0, nil
	}
	from := remoteAddress(r)
	if wait, ok := p.throttle.allow(from, time.Now()); !ok {
		return wait, api.Errorf(api.CodeRateLimited, "too many failed logins from your address; try again in %s", wait.Round(time.Second))
	}
	if user, ok := p.matchPassword(r); ok {
		p.throttle.recordSuccess(given, user, p.Users[user])
		return 0, nil
	}
	delay, attempts := p.throttle.recordFailure(from, time.Now())
	if attempts > 0 {
		p.logger.Warn("wrong credentials", "from", from, "attempts", attempts, "method", r.Method, "path", r.URL.Path)
	}
	return delay, api.Errorf(api.CodeUnauthorized, "unauthorized: the password or bearer token matches no user in this peer's http.users")
}

func (p *Policy) credentialsHint() string {
	const password = "send a user name and password, or a bearer token, from this peer's http.users"
	const certificate = "present a client certificate signed by this peer's http.client_ca"
	switch {
	case p.Clients == nil:
		return password
	case len(p.Users) == 0:
		return certificate
	}
	return password + ", or " + certificate
}

// matchPassword returns the user whose password r carries. It compares digests in
// constant time, so timing does not reveal the length of a password either.
func (p *Policy) matchPassword(r *http.Request) (user string, ok bool) {
	equal := func(a, b string) bool {
		x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
		return subtle.ConstantTimeCompare(x[:], y[:]) == 1
	}
	if name, password, ok := r.BasicAuth(); ok {
		expected, known := p.Users[name]
		return name, equal(password, expected) && known
	}
	given := bearer(r)
	for name, password := range p.Users {
		if given != "" && equal(given, password) {
			user, ok = name, true
		}
	}
	return user, ok
}

// Caller identifies the sender of a request. It does not verify the credentials again.
func (p *Policy) Caller(r *http.Request) api.Caller {
	out := api.Caller{From: r.RemoteAddr}
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		out.From = host
	}
	if out.From == "@" { // a Unix socket
		out.From = ""
	}
	if !p.Required() {
		return out
	}
	name, _, _ := strings.Cut(bearer(r), ".")
	if p.Clients.accepts(r.TLS, time.Now()) {
		out.User = r.TLS.VerifiedChains[0][0].Subject.CommonName
	} else if user, _, ok := r.BasicAuth(); ok {
		out.User = user
	} else if user, err := base64.RawURLEncoding.DecodeString(name); err == nil && p.Users[string(user)] != "" {
		out.User = string(user)
	} else if user, ok := p.matchPassword(r); ok {
		out.User = user
	}
	return out
}

// AllowsHost reports whether a Host header is an IP address, localhost or one of Hosts.
func (p *Policy) AllowsHost(hostport string) bool {
	hostport = CanonicalHost(hostport)
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = hostport
	}
	host = strings.Trim(host, "[]")
	return host == "" || host == "localhost" || net.ParseIP(host) != nil ||
		slices.Contains(p.Hosts, host) || slices.Contains(p.Hosts, hostport)
}

// CanonicalHost lowercases a host or host:port and removes the trailing dot of the name.
func CanonicalHost(hostport string) string {
	host, port, err := net.SplitHostPort(hostport)
	if err != nil {
		return strings.ToLower(strings.TrimSuffix(hostport, "."))
	}
	return net.JoinHostPort(strings.ToLower(strings.TrimSuffix(host, ".")), port)
}
