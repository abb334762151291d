package restapi

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/spool"
)

const (
	headerRequestID = "X-Request-Id"

	// headerIndex has a log index: of a write, that of its commit; of a read, one
	// up to which the answer shows everything.
	headerIndex = "X-Cluster-Index"
)

// errorBody is the JSON of every error: the incumbent's two fields and the
// api code.
type errorBody struct {
	Code    int      `json:"code"`              // the HTTP status
	Message string   `json:"message"`           // what is wrong, and what to do
	Reason  api.Code `json:"reason"`            // the code
	Confirm string   `json:"confirm,omitempty"` // with code 428: repeat the request with this as the parameter confirm, if it is meant
}

// answers writes what requests are answered with: documents, errors and streams.
type answers struct {
	log      *slog.Logger
	spools   *spool.Store
	encoders sync.Pool // of *encoder
}

func newAnswers(log *slog.Logger, spools *spool.Store) *answers {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	if spools == nil {
		spools = spool.InMemory()
	}
	return &answers{log: log, spools: spools, encoders: sync.Pool{New: func() any { return newEncoder() }}}
}

// answer writes one JSON document.
func (a *answers) answer(w http.ResponseWriter, r *http.Request, value any) {
	data, err := json.Marshal(value)
	if err != nil {
		a.fail(w, r, api.Errorf(api.CodeInternal, "encode the answer: %w", err))
		return
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(data)+1))
	// A failing write means that the client is gone: nobody is left to tell.
	_, _ = w.Write(append(data, '\n'))
}

// answerPin writes what a write of the pinset made.
func (a *answers) answerPin(w http.ResponseWriter, r *http.Request, result api.PinResult) {
	w.Header().Set(headerIndex, strconv.FormatUint(result.Index, 10))
	a.onePin(w, r, result.Pin)
}

// onePin answers with a pin, in the form in which lists have it.
func (a *answers) onePin(w http.ResponseWriter, r *http.Request, pin api.Pin) {
	e := a.encoders.Get().(*encoder)
	defer a.encoders.Put(e)
	e.buf, e.err = e.buf[:0], nil
	e.pin(pin)
	if e.err != nil {
		a.fail(w, r, api.Errorf(api.CodeInternal, "encode the answer: %w", e.err))
		return
	}
	e.raw("\n")
	w.Header().Set("Content-Length", strconv.Itoa(len(e.buf)))
	// A failing write means that the client is gone: nobody is left to tell.
	_, _ = w.Write(e.buf)
}

// fail writes an error and logs it when it is a fault of ours.
func (a *answers) fail(w http.ResponseWriter, r *http.Request, err error) {
	e := api.AsError(err)
	a.logFault(w, r, e)
	switch e.Code {
	case api.CodeUnavailable, api.CodeNoLeader, api.CodeRateLimited:
		w.Header().Set("Retry-After", "1")
	}
	writeError(w, e.Code.HTTPStatus(), e)
}

func (a *answers) logFault(w http.ResponseWriter, r *http.Request, e *api.Error) {
	if e.Code.HTTPStatus() != http.StatusInternalServerError || errors.Is(r.Context().Err(), context.Canceled) {
		return
	}
	a.log.Error("request failed", "request_id", w.Header().Get(headerRequestID), "method", r.Method,
		"path", r.URL.Path, "error", e.Message)
}

func writeError(w http.ResponseWriter, status int, e *api.Error) {
	// Strings always encode.
	data, _ := json.Marshal(errorBody{Code: status, Message: e.Message, Reason: e.Code, Confirm: e.Confirm})
	w.Header().Set("Content-Length", strconv.Itoa(len(data)+1))
	w.WriteHeader(status)
	_, _ = w.Write(append(data, '\n'))
}

// counted is how many items a listing has.
type counted struct {
	Count uint64 `json:"count"`
}

// headerCount is the number of items that a listing has in all.
const headerCount = "X-Total-Count"

// answerCount answers how many items a listing has: with a document if that
// was asked for, else with the header alone, and 204 if there are none, like
// the listing.
func (a *answers) answerCount(w http.ResponseWriter, r *http.Request, document bool, n uint64, err error) {
	if err != nil {
		a.fail(w, r, err)
		return
	}
	w.Header().Set(headerCount, strconv.FormatUint(n, 10))
	switch {
	case document:
		a.answer(w, r, counted{n})
	case n == 0:
		w.WriteHeader(http.StatusNoContent)
	default:
		w.WriteHeader(http.StatusOK)
	}
}
