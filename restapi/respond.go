package restapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
)

const (
	headerRequestID = "X-Request-Id"

	// headerIndex carries a log index: the commit index of a write, or the index up to which a read is current.
	headerIndex = "X-Cluster-Index"
)

// errorBody is the JSON of an error: the two fields of IPFS Cluster, plus the API error code.
type errorBody struct {
	Code    int      `json:"code"`              // HTTP status
	Message string   `json:"message"`           // description of the problem and how to fix it
	Reason  api.Code `json:"reason"`            // error code
	Confirm string   `json:"confirm,omitempty"` // with status 428, the token to pass as the confirm parameter when retrying
}

// responder writes responses: JSON documents, errors and streams.
type responder struct {
	log      *slog.Logger
	spools   *spool.Store
	encoders sync.Pool // of *encoder
}

func newResponder(log *slog.Logger, spools *spool.Store) *responder {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	if spools == nil {
		spools = spool.InMemory()
	}
	return &responder{log: log, spools: spools, encoders: sync.Pool{New: func() any { return newEncoder() }}}
}

// respond writes value as JSON, or err if it is not nil.
func (a *responder) respond(w http.ResponseWriter, r *http.Request, value any, err error) {
	if err != nil {
		a.fail(w, r, err)
		return
	}
	data, err := json.Marshal(value)
	if err != nil {
		a.fail(w, r, api.Errorf(api.CodeInternal, "encode the response: %w", err))
		return
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(data)+1))
	// A write fails only if the client has disconnected.
	_, _ = w.Write(append(data, '\n'))
}

// respondWrite writes the result of a pinset write, or err if it is not nil.
func (a *responder) respondWrite(w http.ResponseWriter, r *http.Request, result api.PinResult, err error) {
	if err != nil {
		a.fail(w, r, err)
		return
	}
	w.Header().Set(headerIndex, strconv.FormatUint(result.Index, 10))
	route.Warn(w.Header(), result.Warning)
	a.writePin(w, r, result.Pin)
}

// writePin writes one pin in the same format as listings.
func (a *responder) writePin(w http.ResponseWriter, r *http.Request, pin api.Pin) {
	e := a.encoders.Get().(*encoder)
	defer a.encoders.Put(e)
	e.buf, e.err = e.buf[:0], nil
	e.pin(pin)
	if e.err != nil {
		a.fail(w, r, api.Errorf(api.CodeInternal, "encode the response: %w", e.err))
		return
	}
	e.raw("\n")
	w.Header().Set("Content-Length", strconv.Itoa(len(e.buf)))
	// A write fails only if the client has disconnected.
	_, _ = w.Write(e.buf)
}

// fail writes an error response, and logs internal errors.
func (a *responder) fail(w http.ResponseWriter, r *http.Request, err error) {
	e := api.AsError(err)
	if e.Code == api.CodeNotFound {
		e = cmp.Or(errIfBehind(r), e)
	}
	a.logFault(w, r, e)
	switch e.Code {
	case api.CodeUnavailable, api.CodeNoLeader, api.CodeRateLimited:
		w.Header().Set("Retry-After", "1")
	}
	writeError(w, e.Code.HTTPStatus(), e)
}

func (a *responder) logFault(w http.ResponseWriter, r *http.Request, e *api.Error) {
	if e.Code.HTTPStatus() != http.StatusInternalServerError || errors.Is(r.Context().Err(), context.Canceled) {
		return
	}
	a.log.Error("request failed", "request_id", w.Header().Get(headerRequestID), "method", r.Method,
		"path", api.RedactPath(r.URL.Path), "error", e.Message)
}

func writeError(w http.ResponseWriter, status int, e *api.Error) {
	// Strings always encode.
	data, _ := json.Marshal(errorBody{Code: status, Message: e.Message, Reason: e.Code, Confirm: e.Confirm})
	w.Header().Set("Content-Length", strconv.Itoa(len(data)+1))
	w.WriteHeader(status)
	_, _ = w.Write(append(data, '\n'))
}

// countBody is the response to count=true.
type countBody struct {
	Count uint64 `json:"count"`
}

// headerCount is the total number of items in a listing.
const headerCount = "X-Total-Count"

// respondCount writes the size of a listing in a header, and also in the body if withBody is set.
// Without a body, the status is 204 for an empty listing, as for GET.
func (a *responder) respondCount(w http.ResponseWriter, r *http.Request, withBody bool, n uint64, err error) {
	if err != nil {
		a.fail(w, r, err)
		return
	}
	w.Header().Set(headerCount, strconv.FormatUint(n, 10))
	switch {
	case withBody:
		a.respond(w, r, countBody{n}, nil)
	case n == 0:
		w.WriteHeader(http.StatusNoContent)
	default:
		w.WriteHeader(http.StatusOK)
	}
}

// pinJSON, statusJSON and idJSON replace nil lists with empty ones. IPFS Cluster never
// sends null for these fields, and its clients rely on that.
func pinJSON(p api.Pin) api.Pin {
	p.Allocations = nonNil(p.Allocations)
	p.MaxDepth = p.Mode.MaxDepth()
	return p
}

func statusJSON(g api.GlobalPinInfo) api.GlobalPinInfo {
	g.Allocations = nonNil(g.Allocations)
	g.Origins = nonNil(g.Origins)
	if g.PeerMap == nil {
		g.PeerMap = map[string]api.PinInfoShort{}
	}
	return g
}

func idJSON(id api.ID) api.ID {
	id.Addresses = nonNil(id.Addresses)
	id.ClusterPeers = nonNil(id.ClusterPeers)
	id.ClusterPeersAddresses = nonNil(id.ClusterPeersAddresses)
	id.IPFS.Addresses = nonNil(id.IPFS.Addresses)
	return id
}

func nonNil[T any](in []T) []T {
	if in == nil {
		return []T{}
	}
	return in
}
