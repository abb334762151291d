package restapi

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/mux"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/bodydrain"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/restseam"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Config holds the optional settings of New. The zero value is valid.
type Config struct {
	// Logger receives internal errors with their request ID, and every request at debug level. If it is
	// nil, nothing is logged.
	Logger *slog.Logger
	// Stopping, if not nil, is closed at shutdown to end responses that follow the change feed.
	Stopping <-chan struct{}
	// Spools buffers responses that cannot be sent yet. If it is nil, a limited amount is buffered in memory.
	Spools *spool.Store
	// Metrics, if not nil, serves GET /metrics.
	Metrics http.Handler
	// AlertHistory, if not nil, returns the alerts that the peer has seen, newest first.
	AlertHistory func() []api.AlertRecord
	// Observer, if not nil, enables the connection graph, bandwidth and /monitor routes.
	Observer Observer
	// Overview, if not nil, enables GET /health/check and GET /overview.
	Overview Overview
	// Content, if not nil, enables the routes that list and download content.
	Content Content
	// Names, if not nil, enables the routes that publish IPNS names.
	Names Names
	// Tenancy, if not nil, enables the routes for namespaces, API tokens and the audit log.
	Tenancy Tenancy
	// Publications, if not nil, enables the routes for published pinsets.
	Publications Publications
	// Webhooks, if not nil, enables the routes for webhooks.
	Webhooks Webhooks
	// Follows, if not nil, enables the routes for followed names.
	Follows Follows
	// OrbitDB, if not nil, enables the routes for OrbitDB databases.
	OrbitDB OrbitDB
	// Uploads, if not nil, enables upload URLs and resumable uploads.
	Uploads Uploads
	// Events, if not nil, enables GET /events.
	Events Events
	// Auditor, if not nil, records the administrative changes that succeed.
	Auditor Auditor
	// PermitProof, if not nil, returns why the blocks in a storage proof must not be sent.
	PermitProof func(api.Proof) error
	// Refresh, if not nil, is called before a read that names no consistency. It brings the pinset up to date
	// if it can, and reports whether it did.
	Refresh func(context.Context) bool
	// Wall returns the time from which expiry is counted. If it is nil, the system clock is used.
	Wall func() time.Time
	// CheckClock returns an error while Wall may be wrong; clients are not told the time then. It may be nil.
	CheckClock func() error
	// Operations are further routes. It is for the packages of this module.
	Operations []operation.Endpoint
	// Early is for the packages of this module.
	Early restseam.Early
}

type server struct {
	*responder

	service    Service
	adder      Adder
	config     Config
	router     *mux.Router
	proofSlots *share.Pool // the storage proofs being built or sent
	advertised func() []api.RouteCapability
}

// New returns the handler of the REST API. The caller is responsible for listening, TLS,
// authentication, CORS and Host checks. The handler checks the token scopes of the client, which it
// gets from the request context with api.CallerOf.
func New(service Service, adder Adder, config Config) http.Handler {
	if service == nil { // the routes of config work without one, but binding the others takes its methods
		service = struct{ Service }{}
	}
	s := &server{
		responder:  newResponder(config.Logger, config.Spools),
		service:    service,
		adder:      adder,
		config:     config,
		router:     mux.NewRouter().SkipClean(true).UseEncodedPath(),
		proofSlots: share.NewSlots("slots for storage proofs", maxConcurrentProofs),
	}

	s.advertised = sync.OnceValue(s.listRoutes)
	s.register(s.operations())
	return bodydrain.Handler(http.HandlerFunc(s.serve))
}

func (s *server) now() time.Time {
	if s.config.Wall == nil {
		return time.Now()
	}
	return s.config.Wall()
}

// register adds the operations to the router.
func (s *server) register(operations []entry) {
	for _, o := range operations {
		declared := o.All()
		known := newParamSet(declared)
		methods := []string{o.Method}
		if o.Method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
		s.router.HandleFunc(o.Path, func(w http.ResponseWriter, r *http.Request) {
			route.Report(w, o.Path)
			s.serveOperation(w, r, &o, declared, known)
		}).Methods(methods...)
	}
	s.router.NotFoundHandler = http.HandlerFunc(s.notFound)
	s.router.MethodNotAllowedHandler = http.HandlerFunc(s.methodNotAllowed)
}

// serve assigns a request ID, redirects paths with a trailing slash, and routes the request.
func (s *server) serve(w http.ResponseWriter, r *http.Request) {
	r = r.WithContext(caller.OrSelf(r.Context()))
	began := time.Now()
	rec := &recorder.Writer{ResponseWriter: w}
	id := traceID(r)
	rec.Header().Set(headerRequestID, id)
	rec.Header().Set("Content-Type", "application/json")
	defer func() { // also runs if the handler panics
		if !s.log.Enabled(r.Context(), slog.LevelDebug) {
			return
		}
		s.log.Debug("request", "request_id", id, "method", r.Method, "path", api.RedactPath(r.URL.Path), "status", rec.Status,
			"bytes", rec.Bytes, "took", time.Since(began))
	}()
	if at := r.URL.EscapedPath(); at != "/" && strings.HasSuffix(at, "/") {
		redirectSlash(rec, r)
	} else {
		s.router.ServeHTTP(rec, overrideMethod(r))
	}
}

// pathVar returns an unescaped path variable. Routes match the escaped path, so an escaped slash or
// newline in a name does not affect routing.
func pathVar(r *http.Request, name string) string {
	text := mux.Vars(r)[name]

	plain, err := url.PathUnescape(text)
	if err != nil {
		return text // unreachable: net/http has validated the path
	}
	return plain
}

// redirectSlash redirects to the path without trailing slashes. It keeps only one leading slash, so
// that "//host/" cannot redirect to another host.
func redirectSlash(w http.ResponseWriter, r *http.Request) {
	target := url.URL{Path: "/" + strings.Trim(r.URL.Path, "/"), RawPath: "/" + strings.Trim(r.URL.EscapedPath(), "/"),
		RawQuery: r.URL.RawQuery}
	w.Header().Del("Content-Type") // http.Redirect writes HTML
	http.Redirect(w, r, target.String(), http.StatusTemporaryRedirect)
}

func (s *server) notFound(w http.ResponseWriter, r *http.Request) {
	s.fail(w, r, api.Errorf(api.CodeNotFound, "no such route: %s", r.URL.Path))
}

// methodNotAllowed responds with 405. No API code maps to that status, so the reason is
// "unsupported".
func (s *server) methodNotAllowed(w http.ResponseWriter, r *http.Request) {
	allowed := s.allowedMethods(r)
	w.Header().Set("Allow", allowed)
	writeError(w, http.StatusMethodNotAllowed,
		api.Errorf(api.CodeUnsupported, "method %s is not allowed on %s; use %s", r.Method, r.URL.Path, allowed))
}

func (s *server) allowedMethods(r *http.Request) string {
	var out []string
	for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPatch, http.MethodDelete, http.MethodOptions} {
		probe := &http.Request{Method: method, URL: r.URL, Header: r.Header, Host: r.Host}
		var match mux.RouteMatch
		if s.router.Match(probe, &match) && match.MatchErr == nil {
			out = append(out, method)
		}
	}
	return strings.Join(out, ", ")
}
