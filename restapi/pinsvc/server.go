package pinsvc

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"

	"github.com/gorilla/mux"
	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	// maxBody bounds the JSON of one pin; metadata and origins of the allowed
	// size fit many times.
	maxBody     = 256 << 10
	maxKeyBytes = 256

	// replaceWait is how long a replace request waits for the new pin. Most share nearly all
	// blocks with the old one, which then need not be remembered on disk for a later unpin.
	replaceWait = 250 * time.Millisecond
)

// Config is what New may be told; its zero value works.
type Config struct {
	// Logger gets faults of ours with their request id. nil: nothing is logged.
	Logger *slog.Logger
	// Replacements are for clients that replace pins.
	Replacements Replacements
}

type server struct {
	service      Service
	replacements Replacements
	log          *slog.Logger
}

// New returns the handler of the API, which has its routes at the root.
// Listening, TLS and the check of access tokens are its caller's.
func New(service Service, config Config) http.Handler {
	s := &server{service: service, replacements: config.Replacements, log: config.Logger}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	r := mux.NewRouter().SkipClean(true)
	for _, o := range s.operations() {
		methods := []string{o.Method}
		if o.Method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
		r.HandleFunc(o.Path, o.serve).Methods(methods...)
	}
	r.Use(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if template, err := mux.CurrentRoute(req).GetPathTemplate(); err == nil {
				route.Serves(w, template)
			}
			next.ServeHTTP(w, req)
		})
	})
	r.NotFoundHandler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, api.Errorf(api.CodeNotFound, "there is nothing at %s", r.URL.Path))
	})
	r.MethodNotAllowedHandler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		writeError(w, http.StatusMethodNotAllowed, "METHOD_NOT_ALLOWED", r.Method+" is not possible on "+r.URL.Path)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Request-Id", rand.Text())
		r.ServeHTTP(w, req)
	})
}

func (s *server) create(w http.ResponseWriter, r *http.Request) {
	body, options, id, err := readPin(w, r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	result, err := s.service.Pin(r.Context(), api.PinRequest{Cid: body.Cid, Options: options, RequestID: id, Keep: true})
	if err != nil {
		s.fail(w, r, err)
		return
	}
	s.answer(w, r, http.StatusAccepted, s.statusOf(r.Context(), result.Pin))
}

// statusOf asks the peers. The pin is committed: when they cannot be asked, it
// is queued as far as anybody knows.
func (s *server) statusOf(ctx context.Context, pin api.Pin) pinStatus {
	info, err := s.service.Status(ctx, pin.Cid, false)
	if err != nil {
		info = pin.GlobalInfo()
	}
	return newStatus(pin, info)
}

func (s *server) get(w http.ResponseWriter, r *http.Request) {
	pin, err := s.find(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	info, err := s.service.Status(r.Context(), pin.Cid, false)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	s.answer(w, r, http.StatusOK, newStatus(pin, info))
}

// replace pins the new CID, and lets go of the old one when that is whole: until
// then the old pin alone keeps what both share from being collected. What takes
// longer than replaceWait is finished later; the same request once more finishes
// it, too, through any peer. For all other requests the old pin is gone at once.
func (s *server) replace(w http.ResponseWriter, r *http.Request) {
	old, err := s.lookUp(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	body, options, id, err := readPin(w, r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if next := old.Metadata[api.MetaReplacedBy]; next != "" && next != body.Cid.String() {
		s.fail(w, r, errNoRequest(r))
		return
	}
	other := !old.Cid.Equals(body.Cid.Cid) // which somebody else may have pinned already
	if other && old.Protect {              // before anything is changed
		s.fail(w, r, api.Errorf(api.CodeProtected, "%s is protected and cannot be replaced through this API; pin the new one beside it", old.Cid))
		return
	}
	if _, err := s.service.Allocation(r.Context(), body.Cid); !other || errors.Is(err, api.ErrNotFound) {
		options.UserAllocations = s.holders(r.Context(), old) // they have most of the blocks already
		for _, option := range api.Options {
			if (option.Since > 0 || option.InMeta) && option.Open(&options) { // what was not said stays
				option.Copy(&options, &old.PinOptions)
			}
		}
	}
	result, err := s.service.Pin(r.Context(), api.PinRequest{Cid: body.Cid, Options: options, RequestID: id + "/pin", Keep: other})
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if !other {
		s.answer(w, r, http.StatusAccepted, s.statusOf(r.Context(), result.Pin))
		return
	}
	stays := s.replacements.Finish(r.Context(), s.replacements.Begin(r.Context(), old, result.Pin.Cid), result.Pin.Cid, replaceWait)
	status := s.statusOf(r.Context(), result.Pin)
	if stays != "" {
		status.tell(stays)
	}
	s.answer(w, r, http.StatusAccepted, status)
}

// holders are the peers that hold a pin, without those that were removed: they stay with
// it for as long as they may have the last copy, and nothing new can be given to them.
func (s *server) holders(ctx context.Context, pin api.Pin) []peer.ID {
	info, err := s.service.Status(ctx, pin.Cid, false)
	if err != nil {
		return nil // then the cluster chooses
	}
	return slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool {
		_, member := info.PeerMap[id.String()]
		return !member
	})
}

func (s *server) remove(w http.ResponseWriter, r *http.Request) {
	pin, err := s.find(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	id, err := requestID(r, pinBody{})
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if replaced, ok := s.replacements.(discarder); ok && !pin.Protect {
		if err := replaced.Discard(r.Context(), pin.Cid); err != nil {
			s.fail(w, r, err)
			return
		}
	}
	if _, err := s.service.Unpin(r.Context(), api.UnpinRequest{Cid: pin.Cid, RequestID: id}); err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusAccepted)
}

// catchUp waits until this peer shows what was acknowledged before, by any peer:
// a client's requests may each reach another one (INV-MINE).
func (s *server) catchUp(ctx context.Context) error {
	_, err := s.service.ReadAt(ctx, api.ReadPoint{Consistent: true})
	return err
}

// find reads the pin that the path names. A replaced pin is not found, although the cluster
// keeps it until its replacement is complete.
func (s *server) find(r *http.Request) (api.Pin, error) {
	pin, err := s.lookUp(r)
	if err == nil && pin.Metadata[api.MetaReplacedBy] != "" {
		return api.Pin{}, errNoRequest(r)
	}
	return pin, err
}

func errNoRequest(r *http.Request) error {
	return api.Errorf(api.CodeNotFound, "there is no pin request %q", mux.Vars(r)["requestid"])
}

// lookUp is find, including replaced pins. What is not a CID was never a request id of ours.
func (s *server) lookUp(r *http.Request) (api.Pin, error) {
	c, err := api.DecodeCid(mux.Vars(r)["requestid"])
	if err != nil {
		return api.Pin{}, errNoRequest(r)
	}
	if err := s.catchUp(r.Context()); err != nil {
		return api.Pin{}, err
	}
	pin, err := s.service.Allocation(r.Context(), c)
	if errors.Is(err, api.ErrNotFound) {
		return api.Pin{}, errNoRequest(r)
	}
	return pin, err
}

// requestID makes a repeat with one Idempotency-Key safe. It is bound to the
// whole request: a key used twice for different pins makes two pins.
func requestID(r *http.Request, body pinBody) (string, error) {
	key := r.Header.Get("Idempotency-Key")
	if key == "" {
		return rand.Text(), nil
	}
	if len(key) > maxKeyBytes {
		return "", api.Errorf(api.CodeInvalid, "the Idempotency-Key header has %d bytes; at most %d are allowed", len(key), maxKeyBytes)
	}
	data, err := json.Marshal(body)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s\n%s\n%s", r.Method, r.URL.Path, key, data))
	return hex.EncodeToString(sum[:16]), nil
}

func (s *server) answer(w http.ResponseWriter, r *http.Request, status int, value any) {
	data, err := json.Marshal(value)
	if err != nil {
		s.fail(w, r, api.Errorf(api.CodeInternal, "encode the answer: %w", err))
		return
	}
	w.WriteHeader(status)
	// A failing write means that the client is gone: nobody is left to tell.
	_, _ = w.Write(append(data, '\n'))
}

// fail answers with an error in the form of the specification.
func (s *server) fail(w http.ResponseWriter, r *http.Request, err error) {
	e := api.AsError(err)
	status, reason := e.Code.HTTPStatus(), strings.ToUpper(string(e.Code))
	switch e.Code {
	case api.CodeInvalid:
		reason = "BAD_REQUEST"
	case api.CodeInternal:
		reason = "INTERNAL_SERVER_ERROR"
		if !errors.Is(r.Context().Err(), context.Canceled) {
			s.log.Error("request failed", "request_id", w.Header().Get("X-Request-Id"), "method", r.Method, "path", r.URL.Path, "error", e.Message)
		}
	case api.CodeNotEnoughPeers:
		status = http.StatusServiceUnavailable // 409 tells users of this API that they have not paid
	}
	writeError(w, status, reason, e.Message)
}

func writeError(w http.ResponseWriter, status int, reason, details string) {
	var body struct {
		Error struct {
			Reason  string `json:"reason"`
			Details string `json:"details"`
		} `json:"error"`
	}
	body.Error.Reason, body.Error.Details = reason, details
	data, _ := json.Marshal(body) // strings always encode
	w.WriteHeader(status)
	_, _ = w.Write(append(data, '\n'))
}
