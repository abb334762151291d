package admin

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/join"
	"github.com/holdfast-ipfs/holdfast/internal/util/kube"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Peer is the running peer that the socket speaks for.
type Peer interface {
	restapi.Health
	CreateToken(ctx context.Context, ttl time.Duration) (join.TokenAnswer, error)
	Settings() Settings
	Ready() <-chan struct{}
	// Cluster and Pinset are there once Ready is closed.
	Cluster() *cluster.Cluster
	Pinset() *state.Pinset
	Mount(ctx context.Context, folder string) (api.Mounts, error)
	Unmount(ctx context.Context) error
	// Leave takes the peer out of its cluster when others have all that it holds; with a
	// pod, only if that was scaled down. stays is why it stays.
	Leave(ctx context.Context, in *kube.Pod, tell func(api.Drain)) (stays string, err error)
}

// Serve serves the admin socket of a peer's folder until ctx ends.
func Serve(ctx context.Context, dir string, peer Peer) error {
	return serve(ctx, dir, server{peer}.handler())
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
	// The path must be there until the end, when the socket's file is removed.
	return errors.Join(httpserver.ServeOwner(ctx, l, handler), closePath())
}

// server answers on the admin socket.
type server struct{ Peer }

func (s server) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, r *http.Request) {
		var query tokenQuery
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4096)).Decode(&query); err != nil {
			httpserver.DenyREST(w, api.Errorf(api.CodeInvalid, "read the request: %w", err))
			return
		}
		answer, err := s.CreateToken(r.Context(), query.TTL)
		if err != nil {
			httpserver.DenyREST(w, api.AsError(err))
			return
		}
		httpserver.WriteBody(w, http.StatusOK, answer)
	})
	mux.Handle("/health", restapi.NewHealth(s))
	mux.Handle("/health/", restapi.NewHealth(s))
	mux.HandleFunc("GET /settings", func(w http.ResponseWriter, _ *http.Request) { answerAdmin(w, s.Settings(), nil) })
	mux.HandleFunc("POST /leave", s.serveLeave)
	s.pinsetRoutes(mux)
	s.mountRoutes(mux)
	return mux
}

// mountRoutes have the peer mount its content. Who may use the socket may do so: no
// client of the APIs has a say in the file system of the machine.
func (s server) mountRoutes(mux *http.ServeMux) {
	mux.HandleFunc("POST /mount", s.whenReady(func(w http.ResponseWriter, r *http.Request) {
		answer, err := s.Mount(r.Context(), r.URL.Query().Get("folder"))
		answerAdmin(w, answer, err)
	}))
	mux.HandleFunc("POST /unmount", s.whenReady(func(w http.ResponseWriter, r *http.Request) {
		answerAdmin(w, struct{}{}, s.Unmount(r.Context()))
	}))
}

// pinsetRoutes serve the pinset on the admin socket.
func (s server) pinsetRoutes(mux *http.ServeMux) {
	mux.HandleFunc("GET /pinset", s.whenReady(s.serveDump))
	mux.HandleFunc("POST /pinset/import", s.whenReady(func(w http.ResponseWriter, r *http.Request) { s.serveChange(w, r, importLine) }))
	mux.HandleFunc("POST /pinset/remove", s.whenReady(func(w http.ResponseWriter, r *http.Request) { s.serveChange(w, r, removeLine) }))
	mux.HandleFunc("GET /pinset/hash", s.whenReady(func(w http.ResponseWriter, r *http.Request) {
		_ = s.barrier(r.Context()) // without a leader: what this peer has
		hash, index, err := s.Pinset().Hash()
		answerAdmin(w, HashAnswer{Hash: hash, Index: index}, err)
	}))
	mux.HandleFunc("GET /pinset/check", s.whenReady(func(w http.ResponseWriter, r *http.Request) {
		answer, err := checkPinset(r.Context(), s.Pinset())
		answerAdmin(w, answer, err)
	}))
}

// whenReady refuses requests to a peer that is starting.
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

func answerAdmin(w http.ResponseWriter, answer any, err error) {
	if err != nil {
		httpserver.DenyREST(w, api.AsError(err))
		return
	}
	httpserver.WriteBody(w, http.StatusOK, answer)
}

// barrier waits until this peer has what was acknowledged so far.
func (s server) barrier(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	return s.Cluster().Barrier(ctx)
}

// serveDump streams the pins as lines of JSON.
func (s server) serveDump(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Trailer", trailerPins+", "+trailerError)
	if err := s.barrier(r.Context()); err != nil {
		w.Header().Set(headerNote, "this peer could not ask the leader, so the latest changes may be missing: "+strings.ReplaceAll(err.Error(), "\n", " "))
	}
	out := bufio.NewWriterSize(w, 64<<10)
	lines, pins, begun := restapi.NewPinLines(), 0, false
	var line []byte
	err := s.Pinset().Dump(func(index uint64) error {
		begun = true
		w.Header().Set(headerIndex, strconv.FormatUint(index, 10))
		return nil
	}, func(pin api.Pin) (err error) {
		pins++
		if line, err = lines.Append(line[:0], pin); err != nil {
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

// serveChange does one thing with each pin of a request.
func (s server) serveChange(w http.ResponseWriter, r *http.Request, toLine func(api.Pin) api.BulkLine) {
	// All of them are read before the first is decided: a client that waits holds up nobody.
	body := bytes.NewBuffer(make([]byte, 0, min(max(r.ContentLength, 0), maxImportBytes)+bytes.MinRead))
	if _, err := body.ReadFrom(http.MaxBytesReader(w, r.Body, maxImportBytes)); err != nil {
		httpserver.DenyREST(w, api.Errorf(api.CodeInvalid, "read the pins: %w", err))
		return
	}
	before, err := s.Cluster().ReadAt(r.Context(), api.ReadPoint{Consistent: true})
	if err != nil {
		httpserver.DenyREST(w, api.AsError(err))
		return
	}
	answer, err := changeAll(r.Context(), s.Cluster(), before, &Lines{text: body.Bytes()}, toLine)
	answerAdmin(w, answer, err)
}
