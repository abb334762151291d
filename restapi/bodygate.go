package restapi

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
)

// gatePatience is how long a client may pause before it is taken to wait for the response.
const gatePatience = time.Second

var errBodyPaused = api.Errorf(api.CodeUnavailable, "the request paused, and its reverse proxy cannot pass lines and results at once; "+
	"send the lines that have no result in a new request")

// bodyGate is the body of a bulk write, and a response writer that blocks until that body has been read.
// nginx stops sending a body once the response begins.
type bodyGate struct {
	http.ResponseWriter
	body    io.Reader
	onPause func() // serves a client that waits for results before it sends more; may be nil
	opened  chan struct{}
	open    func() // lets the response begin; idempotent
	close   func() // opens the gate and stops reading; the handler must call it
}

func newBodyGate(w http.ResponseWriter, r *http.Request) *bodyGate {
	g := &bodyGate{ResponseWriter: w, body: r.Body, opened: make(chan struct{})}
	g.open = sync.OnceFunc(func() { close(g.opened) })
	g.close = g.open
	switch {
	case r.ContentLength >= 0 || !forwarded.Likely(r):
	case !r.Close && !forwarded.Nginx(r): // the proxy may pass both directions at once
		g.onPause = g.open
	case resumesBulk(r):
		g.endAtPause(r.Body)
	}
	return g
}

// resumesBulk reports whether r is like the requests of the Go client, which in every release sends the
// lines without a result again after CodeUnavailable.
func resumesBulk(r *http.Request) bool {
	return r.URL.Query().Has("line") && r.Header.Get("Idempotency-Key") != "" &&
		(r.Header.Get(headerEnd) == "true" || strings.HasPrefix(r.UserAgent(), "Go-http-client/")) // the first release has no end mark
}

// endAtPause makes a pause end the body with errBodyPaused. It reads through a pipe, because a read
// deadline would also cancel the request, with the lines in progress.
func (g *bodyGate) endAtPause(body io.Reader) {
	reader, writer := io.Pipe()
	var copying sync.WaitGroup
	copying.Go(func() {
		_, err := io.Copy(writer, body)
		writer.CloseWithError(err)
	})
	g.body, g.onPause = reader, func() { writer.CloseWithError(errBodyPaused) }
	g.close = func() {
		g.open()
		reader.Close()
		// The results make the client send more. Failing that read would keep the server from draining the
		// body, and nginx takes the resulting reset for a failure of the peer.
		if http.NewResponseController(g).SetReadDeadline(time.Now().Add(gatePatience)) == nil {
			copying.Wait()
		}
	}
}

func (g *bodyGate) Read(p []byte) (int, error) {
	if g.onPause != nil {
		defer time.AfterFunc(gatePatience, g.onPause).Stop()
	}
	n, err := g.body.Read(p)
	if err != nil {
		g.open()
	}
	return n, err
}

func (g *bodyGate) Write(p []byte) (int, error) {
	<-g.opened
	return g.ResponseWriter.Write(p)
}

// Unwrap supports http.ResponseController.
func (g *bodyGate) Unwrap() http.ResponseWriter { return g.ResponseWriter }
