package httpserver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
)

// Limits of every HTTP listener. The header limit is large because a URL may contain a list of CIDs.
const (
	maxHeaderBytes    = 1 << 20
	readHeaderTimeout = 10 * time.Second
	idleTimeout       = 2 * time.Minute
	shutdownTimeout   = 5 * time.Second
	maxStreams        = 100      // concurrent requests per HTTP/2 connection
	maxFrameBytes     = 64 << 10 // an HTTP/2 connection keeps a buffer for its largest frame
)

// API configures the server of one HTTP API.
type API struct {
	Name   string   // prefix of its settings, as in NAME.listen
	Listen []string // TCP and Unix socket multiaddrs
	Libp2p Libp2p   // optional libp2p listener
	Hint   string   // advice appended to listen errors
	Deny   func(http.ResponseWriter, *api.Error)
	// Listener, if set, is served instead of Listen and Libp2p.
	Listener net.Listener
	// Open selects the requests that need no credentials and may use any Host. It may be nil.
	Open func(*http.Request) bool
	// Signed selects the requests whose URL is their credential, which the handler checks. They may come
	// from any Host and Origin, and their caller has no scopes. It may be nil.
	Signed func(*http.Request) bool
	// Links enables download links. The handler must serve nothing else below api.DownloadLinkPrefix.
	Links bool
	// Scope, if set, is required for every request. It is for an API without a route table.
	Scope api.Scope
	// Public, if set, serves the requests that Open selects when the caller is not authenticated or
	// lacks the metrics scope.
	Public http.Handler
	// Health, if set, serves the requests that Open selects while the peer is starting or
	// Shared.Unavailable returns an error.
	Health http.Handler
	// AlwaysServe selects the requests that are served even while Shared.Unavailable returns an error.
	// It may be nil.
	AlwaysServe func(*http.Request) bool
	// Diagnostic selects the requests that are checked under auth.Policy.ForDiagnostics. They must change nothing,
	// and show neither pins nor content. It may be nil.
	Diagnostic func(*http.Request) bool
	// NoBodyTimeout selects the requests whose body may pause indefinitely, because they hold no
	// resources. It may be nil.
	NoBodyTimeout func(*http.Request) bool
	// Endless selects the streams that never end by themselves, and so end when their client certificate
	// expires. It may be nil.
	Endless func(*http.Request) bool
	// ChangesAccess selects the requests that may withdraw their own password or access token, and so get time
	// to respond. The handler must read the whole body before it acts. It may be nil.
	ChangesAccess func(*http.Request) bool
	// AllowedOrigins lists the cross-origin web pages that may use the API (CORS). SkipOriginCheck
	// leaves the rejection of other origins to the handler.
	AllowedOrigins  []string
	SkipOriginCheck bool
	// StoredOrigins, if set, allows further origins, which can change at any time.
	StoredOrigins StoredOrigins
	// Tokens enables POST /token, which exchanges a password for a temporary access token.
	Tokens bool
	// Pages, if set, adds a web interface to the listener.
	Pages *Pages
	// Anonymous disables the credential, Host and Origin checks, for an API that is public and read-only.
	Anonymous bool
	// ClosedGateway marks a gateway that is not public. Shared caches may not keep its responses, and while no
	// credentials are required it serves only the clients and pages of this machine.
	ClosedGateway bool
	// PerClient limits the concurrent requests of one client; 0 means no limit. See clientAddress.
	PerClient int
	// MaxConcurrent limits the concurrent requests of all clients; 0 means no limit. Each request holds
	// memory for as long as its client takes to read the response.
	MaxConcurrent int
	// Memory, if set, returns the bytes of Shared.Memory that a request's handler holds from its start.
	Memory func(*http.Request) int64

	onRefused func(reason string) // reports a rejection to Events; may be nil
}

// Shared is the configuration common to all APIs of a peer.
type Shared struct {
	Auth        *auth.Authenticator
	Certificate *Certificate      // nil disables TLS
	Unavailable func() *api.Error // why the peer cannot serve requests, or nil if it can
	Limits      Limits
	Memory      *share.Pool // the memory for requests; nil disables the shares of namespaces
	Timeouts    Timeouts
	Events      Events
	Logger      *slog.Logger
	AccessLog   *slog.Logger // receives a line for each request; may be nil
}

// Server serves one HTTP API. It listens from the start, and responds with 503 until SetHandler is
// called. The zero value has no listeners.
type Server struct {
	api        API
	shared     Shared
	listeners  []*limitListener
	libp2p     *libp2pListener // nil without libp2p
	unadmitted *unadmitted     // nil without Shared.Memory
	handler    atomic.Pointer[http.Handler]
	server     *http.Server
	stopping   chan struct{} // closed at shutdown
}

// Open opens the listeners of an API. Call Run to serve them.
func Open(a API, shared Shared) (*Server, error) {
	shared.Timeouts = shared.Timeouts.orDefaults()
	a.onRefused = func(reason string) { shared.Events.reportRefused(a.Name, reason) }
	s := &Server{api: a, shared: shared, stopping: make(chan struct{})}
	if shared.Memory != nil {
		s.unadmitted = &unadmitted{limit: int(min(max(shared.Memory.Share()/unadmittedShare, minUnadmitted), maxUnadmitted)),
			onEvict: func() { a.reportRefused(RefusedConnections) }}
	}
	if err := s.listen(); err != nil {
		return nil, errors.Join(err, s.close())
	}
	inner := s.unadmitted.drainBodies(a.limitRequests(a.checkAccess(shared.Auth, s.limitShares(s))))
	s.server = &http.Server{
		Handler:           a.keepReconnecting(s.behindProxies(s.observe(shared.Timeouts.wrap(a.NoBodyTimeout, inner)))),
		MaxHeaderBytes:    maxHeaderBytes,
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		HTTP2:             &http.HTTP2Config{MaxConcurrentStreams: maxStreams, MaxReadFrameSize: maxFrameBytes},
		ConnContext:       withConn,
		ConnState:         trackState,
		ErrorLog:          slog.NewLogLogger(shared.Logger.With("api", a.Name).Handler(), slog.LevelDebug),
	}
	s.server.DisableClientPriority = true // or one large download could delay the others on its HTTP/2 connection
	s.server.RegisterOnShutdown(sync.OnceFunc(func() { close(s.stopping) }))
	if shared.Certificate != nil {
		s.server.TLSConfig = shared.Certificate.tlsConfig(shared.Auth)
	}
	return s, nil
}

// listen opens the listeners and divides the connection limits among them.
func (s *Server) listen() error {
	a, timeouts := s.api, s.shared.Timeouts
	count := len(a.Listen)
	if len(a.Libp2p.Listen) > 0 {
		count++
	}
	limits := s.shared.Limits.orDefaults().split(max(count, 1))
	add := func(l net.Listener, encrypted bool) {
		ll := newLimitListener(l, limits, timeouts.Idle, func(c net.Conn) { s.rejectConn(c, encrypted) })
		ll.encrypted, ll.onReject = encrypted, func() { a.reportRefused(RefusedConnections) }
		ll.memory = s.unadmitted
		ll.isProxy = func(from net.Addr) bool { return s.proxies().Trusts(from.String()) }
		s.listeners = append(s.listeners, ll)
	}
	if a.Listener != nil {
		add(a.Listener, false)
		return nil
	}
	for _, text := range a.Listen {
		l, err := listen(text)
		if err != nil {
			return fmt.Errorf("%s cannot listen on %s: %w%s", a.Name, text, err, a.Hint)
		}
		add(l, false)
	}
	if count > len(a.Listen) {
		l, err := a.Libp2p.open(limits)
		if err != nil {
			return fmt.Errorf("%s cannot listen for libp2p on %s: %w%s", a.Name, strings.Join(a.Libp2p.Listen, ", "), err, a.Hint)
		}
		s.libp2p = l
		add(l, true)
	}
	return nil
}

// ServeHTTP serves a request that has passed the middleware or comes from this process.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The handlers are also libraries, and as such would give a missing caller every right.
	if _, err := caller.Require(r.Context()); err != nil {
		s.api.Deny(w, api.AsError(err))
		return
	}
	if serverpath.MaySee(r.Context()) {
		s.dispatch(w, r)
		return
	}
	serveWithoutPaths(http.HandlerFunc(s.dispatch), s.shared.Logger, w, r)
}

// dispatch passes a request to the API's handler, or says why that cannot serve it.
func (s *Server) dispatch(w http.ResponseWriter, r *http.Request) {
	unavailable, handler := s.shared.Unavailable(), s.handler.Load()
	switch {
	case handler != nil && (unavailable == nil || s.api.AlwaysServe != nil && s.api.AlwaysServe(r)):
		(*handler).ServeHTTP(w, r)
	case s.api.Health != nil && s.api.Open(r):
		s.api.Health.ServeHTTP(w, r)
	case unavailable != nil:
		s.api.Deny(w, unavailable)
	default:
		w.Header().Set("Retry-After", "1")
		s.api.Deny(w, api.Errorf(api.CodeUnavailable, "not ready: this peer is starting"))
	}
}

// SetHandler sets the API's handler, which ends the 503 responses of startup.
func (s *Server) SetHandler(handler http.Handler) { s.handler.Store(&handler) }

// Stopping returns a channel that is closed at shutdown, so that endless responses can finish.
func (s *Server) Stopping() <-chan struct{} { return s.stopping }

// Run serves until ctx is cancelled or a listener fails, then gives running requests
// shutdownTimeout to finish.
func (s *Server) Run(ctx context.Context) error {
	// Closing a connection does not cancel a request whose body is unread.
	requests, abort := context.WithCancel(context.Background())
	defer abort()
	s.server.BaseContext = func(net.Listener) context.Context { return requests }
	failed := make(chan error, len(s.listeners))
	for _, ll := range s.listeners {
		go func() {
			if s.shared.Certificate != nil && !ll.encrypted {
				failed <- s.server.ServeTLS(ll, "", "")
			} else {
				failed <- s.server.Serve(ll)
			}
		}()
	}
	var err error
	served := 0
	select {
	case err = <-failed:
		served++
	case <-ctx.Done():
	}
	drain, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	if s.server.Shutdown(drain) != nil {
		_ = s.server.Close() // abort the remaining requests
	}
	for ; served < len(s.listeners); served++ {
		<-failed
	}
	for _, ll := range s.listeners {
		ll.rejections.Wait()
	}
	if s.libp2p != nil {
		_ = s.libp2p.host.Close() // all its streams have ended
	}
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

func (s *Server) close() error {
	var errs []error
	for _, ll := range s.listeners {
		errs = append(errs, ll.Listener.Close())
	}
	if s.libp2p != nil {
		errs = append(errs, s.libp2p.host.Close())
	}
	return errors.Join(errs...)
}

// Addrs returns the bound addresses as multiaddrs.
func (s *Server) Addrs() []string {
	var out []string
	for _, ll := range s.listeners {
		if addr, err := manet.FromNetAddr(ll.Addr()); err == nil {
			out = append(out, addr.String())
		}
	}
	if s.libp2p != nil {
		out = append(out, s.libp2p.addrs()...)
	}
	return out
}

// rejectConn sends a 503 on a connection that exceeds the limits. A TLS client gets no response,
// since there has been no handshake.
func (s *Server) rejectConn(c net.Conn, encrypted bool) {
	if s.shared.Certificate != nil && !encrypted {
		return
	}
	p := &rawResponse{header: http.Header{}}
	p.header.Set("Retry-After", "1")
	p.header.Set("Connection", "close")
	s.api.Deny(p, api.Errorf(api.CodeUnavailable, "this peer has reached its connection limit; try again"))
	_ = p.send(c) // best effort
}

// Conditions returns an alert if connections were recently rejected for exceeding the limits.
func (s *Server) Conditions() []api.Condition {
	var refused, capacity int
	for _, ll := range s.listeners {
		refused += ll.recentRejections(time.Now())
		capacity += ll.limits.Connections
	}
	if refused == 0 {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertConnections, Subject: s.api.Name, Count: uint64(refused), Detail: fmt.Sprintf(
		"%s rejected %d connections in the last minute: the limit is %d in total and %d per address",
		s.api.Name, refused, capacity, s.listeners[0].limits.PerAddress)})
}

// adminConnections is the connection limit of the admin socket.
const adminConnections = 32

// ServeAdmin serves a listener that only the peer's owner can reach, until ctx is cancelled. It
// applies a connection limit and the default timeouts, but no authentication.
func ServeAdmin(ctx context.Context, l net.Listener, handler http.Handler) error {
	requests, abort := context.WithCancel(context.Background())
	defer abort()
	timeouts := Timeouts{}.orDefaults()
	ll := newLimitListener(l, Limits{Connections: adminConnections, PerAddress: adminConnections}, timeouts.Idle, func(net.Conn) {})
	server := &http.Server{Handler: timeouts.wrap(nil, handler), ReadHeaderTimeout: readHeaderTimeout, IdleTimeout: idleTimeout,
		BaseContext: func(net.Listener) context.Context { return caller.Self(requests) }, // only the peer's owner can connect
		ConnContext: withConn, ConnState: trackState, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	defer ll.rejections.Wait()
	if err := server.Serve(ll); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
