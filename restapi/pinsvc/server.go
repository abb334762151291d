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
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"

	"github.com/gorilla/mux"
	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	// maxBody limits a request body, in bytes. It is far above the limits on metadata and origins.
	maxBody     = 256 << 10
	maxKeyBytes = 256

	// replaceWait is how long a replace request waits for the new pin. Most new pins share nearly all
	// blocks with the old one and finish in time, which avoids persisting a deferred unpin.
	replaceWait = 250 * time.Millisecond
)

// Config holds the settings of New.
type Config struct {
	// Logger receives internal errors with their request ID. If it is nil, nothing is logged.
	Logger *slog.Logger
	// Replacements removes the old pin of a replace request. It is required to serve those.
	Replacements Replacements
	// Claims, if set, gives each pin request an ID of its own. Otherwise the ID is the CID, and requests
	// for one CID update one pin.
	Claims Claims
}

type server struct {
	service      Service
	replacements Replacements
	claims       Claims
	log          *slog.Logger
}

// New returns the handler of the API, with its routes at the root. The caller is responsible for
// listening, TLS and authentication.
func New(service Service, config Config) http.Handler {
	s := &server{service: service, replacements: config.Replacements, claims: config.Claims, log: config.Logger}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	r := mux.NewRouter().SkipClean(true)
	for _, o := range s.operations() {
		methods := []string{o.Method}
		if o.Method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
		r.HandleFunc(o.Path, func(w http.ResponseWriter, req *http.Request) {
			route.Report(w, o.Path)
			req, refusal := route.Admit(req, o.Scope, o.Reach)
			if refusal == nil && o.also != "" {
				refusal = route.Permit(api.CallerOf(req.Context()), o.also)
			}
			if refusal == nil {
				refusal = api.AsError(checkIgnored(w.Header(), req, &o.Route))
			}
			if refusal != nil {
				s.fail(w, req, refusal)
				return
			}
			o.serve(w, req)
		}).Methods(methods...)
	}
	r.NotFoundHandler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, api.Errorf(api.CodeNotFound, "no such route: %s", r.URL.Path))
	})
	r.MethodNotAllowedHandler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		writeError(w, http.StatusMethodNotAllowed, "METHOD_NOT_ALLOWED", r.Method+" is not allowed on "+r.URL.Path)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Request-Id", rand.Text())
		r.ServeHTTP(w, req.WithContext(caller.OrSelf(req.Context())))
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
	route.Warn(w.Header(), result.Warning)
	s.respond(w, r, http.StatusAccepted, s.statusOf(r.Context(), result.Pin))
}

// statusOf returns the status of a committed pin. If the peers cannot be queried, it reports the
// pin as queued.
func (s *server) statusOf(ctx context.Context, pin api.Pin) pinStatus {
	info, err := s.service.Status(ctx, pin.Cid, false)
	if err != nil {
		info = pin.GlobalInfo()
	}
	return newStatus(api.FoundPin{Pin: pin, Status: info})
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
	s.respond(w, r, http.StatusOK, newStatus(api.FoundPin{Pin: pin, Status: info}))
}

// replace pins the new CID and unpins the old one once the new pin is complete. Until then the old
// pin protects the shared blocks from GC, but is hidden from other requests. If that takes longer
// than replaceWait, it is finished in the background, or by repeating the request on any peer.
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
	other := !old.Cid.Equals(body.Cid.Cid) // false if the request only changes the options of the same CID
	if other && old.Protect {              // check before changing anything
		s.fail(w, r, errProtected(old.Cid))
		return
	}
	if _, err := s.service.Allocation(r.Context(), body.Cid); !other || errors.Is(err, api.ErrNotFound) {
		options.Prefer = s.holders(r.Context(), old) // the old pin's holders already have most of the blocks
		inheritOptions(&options, old.PinOptions)
	}
	result, err := s.service.Pin(r.Context(), api.PinRequest{Cid: body.Cid, Options: options, RequestID: id + "/pin", Keep: other})
	if err != nil {
		s.fail(w, r, err)
		return
	}
	route.Warn(w.Header(), result.Warning)
	if !other {
		s.respond(w, r, http.StatusAccepted, s.statusOf(r.Context(), result.Pin))
		return
	}
	stillPinned := s.replacements.Finish(r.Context(), s.replacements.Begin(r.Context(), old, result.Pin.Cid), result.Pin.Cid, replaceWait)
	status := s.statusOf(r.Context(), result.Pin)
	if stillPinned != "" {
		status.prependDetails(stillPinned)
	}
	s.respond(w, r, http.StatusAccepted, status)
}

func errProtected(c api.Cid) error {
	return api.Errorf(api.CodeProtected, "%s is protected and cannot be replaced through this API; pin the new CID separately", c)
}

// inheritOptions copies from old the replication, placement, priority, protection and size options
// that the replacing request leaves unset.
func inheritOptions(options *api.PinOptions, old api.PinOptions) {
	for _, option := range api.Options {
		if (option.Since > 0 || option.InMeta) && option.Open(options) {
			option.Copy(options, &old)
		}
	}
}

// holders returns the allocations of a pin that are still members. A removed peer stays allocated
// while it may have the last copy, but cannot take new pins.
func (s *server) holders(ctx context.Context, pin api.Pin) []peer.ID {
	info, err := s.service.Status(ctx, pin.Cid, false)
	if err != nil {
		return nil // let the cluster choose
	}
	return slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool {
		return copies.In(info).Holder(id).State() == copies.Absent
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
	if !pin.Protect {
		if err := s.discardReplaced(r.Context(), pin.Cid); err != nil {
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

// discardReplaced unpins the old pins that are kept only until their replacement, next, is complete.
func (s *server) discardReplaced(ctx context.Context, next api.Cid) error {
	if replaced, ok := s.replacements.(optional.Discarder); ok {
		return replaced.Discard(ctx, next)
	}
	return nil
}

// catchUp waits until this peer has applied every acknowledged write, because a client's requests
// may each reach a different peer (INV-MINE).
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

// lookUp returns the pin that the path names, even if it is marked as replaced.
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

// requestID derives an idempotency ID from the Idempotency-Key and the entire request, so reusing a
// key for a different pin creates that pin.
func requestID(r *http.Request, body pinBody) (string, error) {
	key := r.Header.Get("Idempotency-Key")
	if key == "" {
		return rand.Text(), nil
	}
	if len(key) > maxKeyBytes {
		return "", api.Errorf(api.CodeInvalid, "the Idempotency-Key header has %d bytes; the limit is %d", len(key), maxKeyBytes)
	}
	data, err := json.Marshal(body)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s\n%s\n%s", r.Method, r.URL.Path, key, data))
	return hex.EncodeToString(sum[:16]), nil
}

func (s *server) respond(w http.ResponseWriter, r *http.Request, status int, value any) {
	data, err := json.Marshal(value)
	if err != nil {
		s.fail(w, r, api.Errorf(api.CodeInternal, "encode the response: %w", err))
		return
	}
	w.WriteHeader(status)
	// A write fails only if the client has disconnected.
	_, _ = w.Write(append(data, '\n'))
}

// fail writes an error in the format of the specification.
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
		status = http.StatusServiceUnavailable // in this API, 409 means insufficient funds
	case api.CodeOverQuota:
		status, reason = http.StatusConflict, "INSUFFICIENT_FUNDS"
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

func (s *server) list(w http.ResponseWriter, r *http.Request) {
	q, err := parseList(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if err := s.catchUp(r.Context()); err != nil {
		s.fail(w, r, err)
		return
	}
	found, err := s.service.Search(r.Context(), q)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	page := struct {
		Count   int         `json:"count"`
		Results []pinStatus `json:"results"`
	}{Count: found.Count, Results: []pinStatus{}}
	for _, row := range found.Pins {
		page.Results = append(page.Results, newStatus(row))
	}
	s.respond(w, r, http.StatusOK, page)
}
