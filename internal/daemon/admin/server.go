package admin

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/kube"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Peer is the running peer behind the admin socket.
type Peer interface {
	restapi.Health
	CreateToken(ctx context.Context, ttl time.Duration) (join.IssuedToken, error)
	Settings() Settings
	RecordKinds() records.Restorers
	// Closure and ClosureToSave are those of join.Access.
	Closure() managed.Closure
	ClosureToSave() managed.Closure
	Ready() <-chan struct{}
	// Cluster and Pinset are valid once Ready is closed.
	Cluster() *cluster.Cluster
	Pinset() *state.Pinset
	Mount(ctx context.Context, folder string) (api.Mounts, error)
	Unmount(ctx context.Context) error
	Leave(ctx context.Context, in *kube.Pod, report func(api.Drain)) (stays string, err error)
}

// Serve serves the admin socket in dir until ctx is done.
func Serve(ctx context.Context, dir string, peer Peer) error {
	return serve(ctx, dir, server{peer}.handler())
}

// ServeOn is like Serve with a listener in place of the socket.
func ServeOn(ctx context.Context, l net.Listener, peer Peer) error {
	return httpserver.ServeAdmin(ctx, l, server{peer}.handler())
}

func serve(ctx context.Context, dir string, handler http.Handler) error {
	path, closePath, err := openSocket(dir)
	if err != nil {
		return err
	}
	l, err := httpserver.ListenUnix(path, 0o600)
	if err != nil {
		return errors.Join(fmt.Errorf("listen on the admin socket: %w", err), closePath())
	}
	// The path must stay valid until the socket file is removed.
	return errors.Join(httpserver.ServeAdmin(ctx, l, handler), closePath())
}

type server struct{ Peer }

func (s server) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, r *http.Request) {
		var query tokenRequest
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4096)).Decode(&query); err != nil {
			httpserver.DenyREST(w, api.Errorf(api.CodeInvalid, "decode the admin socket request: %w", err))
			return
		}
		out, err := s.CreateToken(r.Context(), query.TTL)
		respond(w, out, err)
	})
	mux.Handle("/health", restapi.NewHealth(s))
	mux.Handle("/health/", restapi.NewHealth(s))
	mux.HandleFunc("GET /settings", func(w http.ResponseWriter, _ *http.Request) { respond(w, s.Settings(), nil) })
	mux.HandleFunc("POST /leave", s.serveLeave)
	s.pinsetRoutes(mux)
	s.mountRoutes(mux)
	return mux
}

// mountRoutes registers the routes that mount and unmount IPFS content. They exist only on the
// admin socket: API clients must not change the host's file system.
func (s server) mountRoutes(mux *http.ServeMux) {
	mux.HandleFunc("POST /mount", s.whenReady(func(w http.ResponseWriter, r *http.Request) {
		out, err := s.Mount(r.Context(), r.URL.Query().Get("folder"))
		respond(w, out, err)
	}))
	mux.HandleFunc("POST /unmount", s.whenReady(func(w http.ResponseWriter, r *http.Request) {
		respond(w, struct{}{}, s.Unmount(r.Context()))
	}))
}

func (s server) pinsetRoutes(mux *http.ServeMux) {
	mux.HandleFunc("GET /pinset", s.whenReady(s.serveDump))
	mux.HandleFunc("GET /pinset/namespaces/{name}", s.whenReady(s.serveDump))
	mux.HandleFunc("GET /pinset/closed", s.whenReady(func(w http.ResponseWriter, _ *http.Request) { respond(w, s.ClosureToSave(), nil) }))
	mux.HandleFunc("GET /pinset/tenants", s.whenReady(s.serveTenants))
	mux.HandleFunc("POST /pinset/tenants", s.whenReady(s.serveChange((*changer).importTenants)))
	mux.HandleFunc("POST /pinset/import", s.whenReady(s.serveChange((*changer).importPins)))
	mux.HandleFunc("POST /pinset/remove", s.whenReady(s.serveChange((*changer).removePins)))
	mux.HandleFunc("GET /pinset/hash", s.whenReady(func(w http.ResponseWriter, r *http.Request) {
		_ = s.barrier(r.Context()) // without a leader, use the local state
		hash, index, err := s.Pinset().Hash()
		respond(w, HashResult{Hash: hash, Index: index}, err)
	}))
	mux.HandleFunc("GET /pinset/check", s.whenReady(func(w http.ResponseWriter, r *http.Request) {
		out, err := checkPinset(r.Context(), s.Pinset())
		respond(w, out, err)
	}))
}

// whenReady rejects requests while the peer is starting.
func (s server) whenReady(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-s.Ready():
			next(w, r)
		default:
			httpserver.DenyREST(w, api.Errorf(api.CodeUnavailable, "not ready: this peer is starting"))
		}
	}
}

func respond(w http.ResponseWriter, out any, err error) {
	if err != nil {
		httpserver.DenyREST(w, api.AsError(err))
		return
	}
	httpserver.WriteJSON(w, http.StatusOK, out)
}

// barrier waits until this peer has every acknowledged write.
func (s server) barrier(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	return s.Cluster().Barrier(ctx)
}

// serveDump streams the records as JSON lines.
func (s server) serveDump(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Has(paramLocalRead) {
		w.Header().Set(headerNote, "this is the peer's own pinset, which may lack the latest changes")
	} else if err := s.barrier(r.Context()); err != nil {
		httpserver.DenyREST(w, api.Errorf(api.CodeNoLeader, "this peer cannot catch up with a leader, so it may lack the latest changes; "+
			"use another peer, or export what this one has with 'cluster-service state export --local-read': %w", err))
		return
	}
	w.Header().Set("Trailer", trailerPins+", "+trailerError)
	for _, note := range omittedNotes(s.Pinset(), r.PathValue("name")) {
		w.Header().Add(headerNote, note)
	}
	out := bufio.NewWriterSize(w, 64<<10)
	lines, pins, begun := restapi.NewPinLines(), 0, false
	var line []byte
	err := dumpPinset(r.Context(), s.Pinset(), r.PathValue("name"), s.Cluster().Now(), func(index uint64) error {
		begun = true
		w.Header().Set(headerIndex, strconv.FormatUint(index, 10))
		return nil
	}, func(record backup.Record) (err error) {
		pins++
		if line, err = importer.AppendRecord(line[:0], lines, record); err != nil {
			return err
		}
		if _, err := out.Write(line); err != nil {
			return err
		}
		return r.Context().Err()
	})
	if err != nil && !begun {
		httpserver.DenyREST(w, api.AsError(err))
		return
	}
	if err = errors.Join(err, out.Flush()); err != nil {
		w.Header().Set(trailerError, strings.ReplaceAll(err.Error(), "\n", "; "))
		return
	}
	w.Header().Set(trailerPins, strconv.Itoa(pins))
}

func (s server) importer() Importer {
	return Importer{Cluster: s.Cluster(), Pinset: s.Pinset(), Kinds: s.RecordKinds(), Closure: s.Closure}
}

func (s server) serveTenants(w http.ResponseWriter, r *http.Request) {
	out, err := s.importer().Tenants(r.Context())
	respond(w, out, err)
}

// serveChange returns a handler that applies the records in the request.
func (s server) serveChange(do change) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		// Read the entire body first, so that a slow client cannot block other writes.
		body := bytes.NewBuffer(make([]byte, 0, min(max(r.ContentLength, 0), maxImportBytes)+bytes.MinRead))
		if _, err := body.ReadFrom(http.MaxBytesReader(w, r.Body, maxImportBytes)); err != nil {
			httpserver.DenyREST(w, api.AsError(errUnreadable(err)))
			return
		}
		out, err := s.importer().apply(r.Context(), do, importer.LinesOf(body.Bytes()))
		respond(w, out, err)
	}
}
