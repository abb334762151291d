package httpserver

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
)

// recheckInterval is how often the credentials of a running request are checked.
const recheckInterval = time.Second

// serveWhileValid serves a request, and ends it if check reports that its credentials are no longer valid.
func (g *guard) serveWhileValid(w http.ResponseWriter, r *http.Request, check func() *api.Error, next http.Handler,
	deny func(http.ResponseWriter, *api.Error)) {
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	watch := &tokenWatch{check: check, cancel: cancel,
		request: newActiveRequest(w, r, func() {})}
	watch.start()
	defer watch.stop() // also if the handler panics
	out := &recorder.Writer{ResponseWriter: w}
	next.ServeHTTP(out, r.WithContext(ctx))
	switch err := watch.stop(); {
	case err == nil:
	case out.Status == 0:
		deny(w, err)
	default:
		out.Flush()
		panic(http.ErrAbortHandler) // a stream must not look complete
	}
}

// tokenWatch cancels a request when check fails. If the handler has not returned one interval later,
// because it is blocked on the client, it breaks the connection.
type tokenWatch struct {
	check   func() *api.Error
	cancel  context.CancelCauseFunc
	request *activeRequest

	mu      sync.Mutex
	timer   *time.Timer
	stopped bool
	err     *api.Error
}

func (t *tokenWatch) start() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(recheckInterval, t.tick)
}

func (t *tokenWatch) tick() {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.stopped:
	case t.err != nil:
		t.request.abort()
	default:
		if t.err = t.check(); t.err != nil {
			t.cancel(t.err)
		}
		t.timer.Reset(recheckInterval)
	}
}

// stop ends the watch and returns why it cancelled the request, or nil.
func (t *tokenWatch) stop() *api.Error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	t.timer.Stop()
	return t.err
}
