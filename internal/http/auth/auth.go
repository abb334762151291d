package auth

import (
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Config says who may use the APIs. Without Users, Clients and ExpectUsers, no credentials are required.
type Config struct {
	// ExpectUsers requires credentials even without Users, which the cluster has yet to supply.
	ExpectUsers bool
	// Insecure lets other machines and reverse proxies use the APIs while no credentials are required.
	Insecure bool

	Users    map[string]string // user name to password or bcrypt hash
	Clients  *ClientCAs        // CAs whose certificates are accepted instead of a password; may be nil
	Hosts    []string          // Host header names accepted when no credentials are configured, besides localhost and IP addresses
	Proxies  []netip.Prefix    // reverse proxies whose X-Forwarded headers are believed
	TokenKey []byte            // secret shared by all peers; if empty, access tokens are not accepted
}

// Authenticator identifies the callers of the HTTP APIs under a Config that can be replaced at run
// time. It is safe for concurrent use.
type Authenticator struct {
	policy   atomic.Pointer[Policy]
	throttle *throttle
	hashes   *verifier
	tokens   *apiTokens
	rates    *rateLimiter
	ended    endedSessions
	outdated atomic.Pointer[func(diagnostics bool) bool] // see SetOutdated
	logger   *slog.Logger
}

// New returns an Authenticator that logs failed logins to logger.
func New(config Config, logger *slog.Logger) *Authenticator {
	a := &Authenticator{logger: logger, throttle: newThrottle(), hashes: newVerifier(), tokens: newAPITokens(logger), rates: newRateLimiter()}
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
	a.policy.Store(&Policy{Config: config, tokenKeys: config.deriveTokenKeys(), shared: a})
	a.throttle.reset()
}

// Policy returns the current access rules. Use one Policy for all checks of a request, because Set
// may replace it.
func (a *Authenticator) Policy() *Policy { return a.policy.Load() }

// Policy checks requests against one immutable Config.
type Policy struct {
	Config
	tokenKeys map[string]func() ([]byte, error) // by user
	shared    *Authenticator                    // state that outlives a Config

	diagnostics bool // see ForDiagnostics
}

// ForDiagnostics returns p for a request that changes nothing, and that an operator needs when the peer is faulty.
func (p *Policy) ForDiagnostics() *Policy {
	lenient := *p
	lenient.diagnostics = true
	return &lenient
}

// current returns the latest Policy for the request that p has admitted.
func (p *Policy) current() *Policy {
	if p.diagnostics {
		return p.shared.Policy().ForDiagnostics()
	}
	return p.shared.Policy()
}

// AdmitsCreator reports whether the user who created a link or an upload URL can still use this peer. creator
// is an api.Caller.Principal; tokens are checked elsewhere. The holders of client certificates are not listed.
func (p *Policy) AdmitsCreator(creator string) bool {
	user, isUser := strings.CutPrefix(creator, "user:")
	return !isUser || !p.Required() || p.Clients != nil || p.Users[user] != ""
}

// Required reports whether requests need credentials.
func (p *Policy) Required() bool { return len(p.Users) > 0 || p.Clients != nil || p.ExpectUsers }

// SetOutdated sets what says that the cluster may have withdrawn passwords that are still in the Config.
// While it does, passwords, access tokens and their sessions are refused as unavailable. Its argument says
// whether the Policy is from ForDiagnostics.
func (a *Authenticator) SetOutdated(outdated func(diagnostics bool) bool) {
	a.outdated.Store(&outdated)
}

// checkUsersKnown refuses a login as unavailable while the users are missing or outdated, so that the client
// tries another peer and is not throttled.
func (p *Policy) checkUsersKnown() *Refusal {
	switch outdated := p.shared.outdated.Load(); {
	case p.ExpectUsers && len(p.Users) == 0:
		return refuse(api.CodeUnavailable, "not ready: this peer has not received any users from the cluster; try again, "+
			"or set http.users on this peer if the cluster has none")
	case outdated != nil && (*outdated)(p.diagnostics):
		return refuse(api.CodeUnavailable, "this peer has no contact with a leader or has not caught up, so it cannot tell whether the "+
			"password has changed; try again, or use another peer. Without a quorum, only diagnostics and the peer's own http.users work")
	}
	return nil
}

// Refusal is why a request was not admitted.
type Refusal struct {
	Err *api.Error
	// Wait is the time until the client may try again if Err has code rate_limited. Otherwise it is how
	// long the server should delay its response.
	Wait time.Duration
}

func refuse(code api.Code, format string, args ...any) *Refusal {
	return &Refusal{Err: api.Errorf(code, format, args...)}
}

// Authenticate identifies the sender of r. A request that presents an API token gets the rights of
// that token or is refused, even if it has a client certificate or no credentials are required.
// Every other caller that is admitted is an administrator.
func (p *Policy) Authenticate(r *http.Request) (api.Caller, *Refusal) {
	if id, hash, ok := ParseToken(secretOf(r)); ok {
		return p.shared.tokens.authenticate(r, id, hash)
	}
	// Certificates and tokens cannot be guessed, so they are not throttled.
	now, tokenLike := time.Now(), MentionsAPIToken(r)
	switch {
	case tokenLike && !p.couldBeLogin(r): // not a failed login, which would throttle others at the address
		return api.Caller{}, refuse(api.CodeUnauthorized, "unauthorized: malformed API token; "+
			"send all of it as a bearer token, or as the password of basic authentication")
	case !p.Required():
		return administrator(r, ""), nil
	case !tokenLike && p.Clients.accepts(r.TLS, now):
		return administrator(r, r.TLS.VerifiedChains[0][0].Subject.CommonName), nil
	}
	if user, ok := p.accessTokenUser(r, p.shared.tokens.now()); ok && p.checkUsersKnown() == nil {
		return administrator(r, user), nil
	}
	user, refusal := p.checkPassword(r)
	if refusal != nil {
		return api.Caller{}, refusal
	}
	return administrator(r, user), nil
}

func administrator(r *http.Request, user string) api.Caller {
	return api.Caller{User: user, From: origin(r), Scopes: api.NewScopes(api.ScopeAdmin)}
}

// noToken is the placeholder token ID of an unauthenticated caller. It cannot be empty, because a
// caller without a token ID has full rights.
const noToken = "-"

// Unauthenticated returns the caller of a request whose credentials were not accepted or not
// checked. It has no scopes.
func Unauthenticated(r *http.Request) api.Caller { return api.Caller{From: origin(r), Token: noToken} }

// IsUnauthenticated reports whether caller came from Unauthenticated.
func IsUnauthenticated(caller api.Caller) bool { return caller.Token == noToken }

// origin returns the address of the client, or "" for a Unix socket.
func origin(r *http.Request) string {
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		return host
	}
	if r.RemoteAddr == "@" {
		return ""
	}
	return r.RemoteAddr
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
