package restapi

import (
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/bodydrain"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/spool"

	"github.com/gorilla/mux"
)

// Config is what New may be told; its zero value works.
type Config struct {
	// Logger gets faults of ours with their request id, and every request at
	// level debug. nil: nothing is logged.
	Logger *slog.Logger
	// Stopping is closed when requests that would never end shall. nil: never.
	Stopping <-chan struct{}
	// Spools keep answers that cannot go to their clients yet. nil: some of them,
	// in memory.
	Spools *spool.Store
	// Metrics answers GET /metrics. nil: there is no such route.
	Metrics http.Handler
	// AlertHistory are the alerts that the peer has seen, newest first. nil: it
	// remembers none.
	AlertHistory func() []api.AlertRecord
	// Observer answers operators' questions. nil: their routes do not exist.
	Observer Observer
}

// server routes requests to the parts that answer them.
type server struct {
	*answers
	self    Peer
	metrics http.Handler
	router  *mux.Router

	pins     pins
	uploads  uploads
	statuses statuses
	peers    peers
	nodePins nodePins
	copies   copies
	observed observed
}

// New returns the handler of every route. Listening, TLS, credentials, CORS
// and host checks are its caller's.
func New(service Service, adder Adder, config Config) http.Handler {
	a := newAnswers(config.Logger, config.Spools)
	s := &server{answers: a, self: service, metrics: config.Metrics, router: mux.NewRouter().SkipClean(true).UseEncodedPath(),
		pins:     pins{a, service, service, service, config.Stopping},
		uploads:  uploads{a, adder},
		statuses: statuses{a, service, service},
		peers:    peers{a, service, service, config.AlertHistory},
		nodePins: nodePins{a, service},
		copies:   newCopies(a, service),
		observed: observed{a, config.Observer},
	}
	s.register(s.operations())
	return bodydrain.Handler(http.HandlerFunc(s.serve))
}

// register makes the router serve the operations of the table.
func (s *server) register(operations []operation) {
	for _, o := range operations {
		known := newParameters(o.All())
		methods := []string{o.Method}
		if o.Method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
		s.router.HandleFunc(o.Path, func(w http.ResponseWriter, r *http.Request) {
			o.serve(w, r, parseQuery(r, known))
		}).Methods(methods...)
	}
	s.router.Use(nameRoute)
	s.router.NotFoundHandler = http.HandlerFunc(s.notFound)
	s.router.MethodNotAllowedHandler = http.HandlerFunc(s.methodNotAllowed)
}

// nameRoute tells who measures requests which route serves one.
func nameRoute(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if template, err := mux.CurrentRoute(r).GetPathTemplate(); err == nil {
			route.Serves(w, template)
		}
		next.ServeHTTP(w, r)
	})
}

// serve gives the request an id, sends a path that ends in a slash to the one
// without, and routes the rest.
func (s *server) serve(w http.ResponseWriter, r *http.Request) {
	began := time.Now()
	answer := &recorder.Answer{ResponseWriter: w}
	id := traceID(r)
	answer.Header().Set(headerRequestID, id)
	answer.Header().Set("Content-Type", "application/json")
	defer func() { // also when the answer is cut off
		if !s.log.Enabled(r.Context(), slog.LevelDebug) {
			return
		}
		s.log.Debug("request", "request_id", id, "method", r.Method, "path", r.URL.Path, "status", answer.Status,
			"bytes", answer.Bytes, "took", time.Since(began))
	}()
	if at := r.URL.EscapedPath(); at != "/" && strings.HasSuffix(at, "/") {
		redirectSlash(answer, r)
	} else {
		s.router.ServeHTTP(answer, r)
	}
}

// pathVar is a part of the path that a route names. Routes match the path as it
// was sent, in which a slash or a line feed of a name is not one of the path.
func pathVar(r *http.Request, name string) string { return unescaped(mux.Vars(r)[name]) }

func unescaped(text string) string {
	plain, err := url.PathUnescape(text)
	if err != nil {
		return text // cannot be: net/http has unescaped it before
	}
	return plain
}

// redirectSlash keeps one leading slash only: "//host/" must not lead to
// another host.
func redirectSlash(w http.ResponseWriter, r *http.Request) {
	target := url.URL{Path: "/" + strings.Trim(r.URL.Path, "/"), RawPath: "/" + strings.Trim(r.URL.EscapedPath(), "/"), RawQuery: r.URL.RawQuery}
	w.Header().Del("Content-Type") // the body is HTML, for a person who looks
	http.Redirect(w, r, target.String(), http.StatusTemporaryRedirect)
}

func (s *server) notFound(w http.ResponseWriter, r *http.Request) {
	s.fail(w, r, api.Errorf(api.CodeNotFound, "there is nothing at %s", r.URL.Path))
}

// methodNotAllowed answers 405, which no api code stands for: the reason is
// "unsupported".
func (s *server) methodNotAllowed(w http.ResponseWriter, r *http.Request) {
	allowed := s.methodsOf(r)
	w.Header().Set("Allow", allowed)
	writeError(w, http.StatusMethodNotAllowed,
		api.Errorf(api.CodeUnsupported, "%s is not possible on %s; use %s", r.Method, r.URL.Path, allowed))
}

func (s *server) methodsOf(r *http.Request) string {
	var out []string
	for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodDelete} {
		probe := &http.Request{Method: method, URL: r.URL, Header: r.Header, Host: r.Host}
		var match mux.RouteMatch
		if s.router.Match(probe, &match) && match.MatchErr == nil {
			out = append(out, method)
		}
	}
	return strings.Join(out, ", ")
}
