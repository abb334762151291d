package httpserver

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

const (
	// recheckInterval is how often the credentials of a running request are checked.
	recheckInterval = time.Second
	// changeTime is how long a request that API.ChangesAccess selects may go on once its body has been read.
	changeTime = 15 * time.Second
	// maxUndecided is how many checks in a row may return auth.ErrUndecided before the request is ended.
	maxUndecided = 3
)

// serveWhileValid serves a request, and ends it if check reports that its credentials are no longer valid.
func (g *guard) serveWhileValid(w http.ResponseWriter, r *http.Request, check func() *api.Error, next http.Handler,
	deny func(http.ResponseWriter, *api.Error)) {
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	watch := &tokenWatch{check: check, cancel: cancel,
		request: newActiveRequest(w, r, func() {})}
	watch.start()
	defer watch.stop() // also if the handler panics
	r = r.WithContext(ctx)
	if g.api.ChangesAccess != nil && g.api.ChangesAccess(r) && caller.Of(ctx).Token == "" {
		if r.ContentLength != 0 {
			r.Body = &changeBody{ReadCloser: r.Body, complete: sync.OnceValue(watch.allowChange)}
		} else if err := watch.allowChange(); err != nil {
			deny(w, err)
			return
		}
	}
	out := &recorder.Writer{ResponseWriter: w}
	next.ServeHTTP(out, r)
	switch err := watch.stop(); {
	case err == nil:
	case out.Status == 0:
		deny(w, err)
	default:
		out.Flush()
		panic(http.ErrAbortHandler) // a stream must not look complete
	}
}

// changeBody is a body whose last read fails if complete does.
type changeBody struct {
	io.ReadCloser
	complete func() *api.Error
}

func (b *changeBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		if refusal := b.complete(); refusal != nil {
			return 0, refusal
		}
	}
	return n, err
}

// tokenWatch cancels a request when check fails. If the handler has not returned one interval later,
// because it is blocked on the client, it breaks the connection.
type tokenWatch struct {
	check   func() *api.Error // may wait for a hash, so it is called without mu
	cancel  context.CancelCauseFunc
	request *activeRequest

	mu        sync.Mutex
	timer     *time.Timer
	stopped   bool
	err       *api.Error
	graceEnd  time.Time // failed checks are ignored until then
	undecided int       // checks in a row that returned auth.ErrUndecided
}

func (t *tokenWatch) start() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(recheckInterval, t.tick)
}

// allowChange checks the credentials now, and if they are valid lets the request outlast them for changeTime.
func (t *tokenWatch) allowChange() *api.Error {
	if err := t.check(); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.graceEnd = time.Now().Add(changeTime)
	return t.err
}

func (t *tokenWatch) tick() {
	t.mu.Lock()
	running := !t.stopped && t.err == nil
	if !t.stopped && t.err != nil {
		t.request.abort()
	}
	t.mu.Unlock()
	if running {
		t.record(t.check())
	}
}

// record acts on the result of a check, and schedules the next tick.
func (t *tokenWatch) record(err *api.Error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.stopped:
		return
	case err == nil || time.Now().Before(t.graceEnd):
		t.undecided = 0
	case err == auth.ErrUndecided && t.undecided < maxUndecided:
		t.undecided++
	default:
		t.err = err
		t.cancel(err)
	}
	t.timer.Reset(recheckInterval)
}

// stop ends the watch and returns why it cancelled the request, or nil.
func (t *tokenWatch) stop() *api.Error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	t.timer.Stop()
	return t.err
}
