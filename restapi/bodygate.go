package restapi

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// gatePatience is how long a client may pause before it is taken to wait for the response.
const gatePatience = time.Second

// bodyGate is a request's body, and a response writer that blocks until that body has been read.
// nginx stops sending a body once the response begins.
type bodyGate struct {
	http.ResponseWriter
	body io.Reader
	// duplex means that the proxy may pass both directions at once, to a client that waits for results
	// before it sends more. nginx, which cannot, by default asks to close the connection.
	duplex bool
	opened chan struct{}
	open   func() // lets the response begin; idempotent
}

func newBodyGate(w http.ResponseWriter, r *http.Request) *bodyGate {
	opened := make(chan struct{})
	return &bodyGate{ResponseWriter: w, body: r.Body, duplex: !r.Close && r.ContentLength < 0,
		opened: opened, open: sync.OnceFunc(func() { close(opened) })}
}

func (g *bodyGate) Read(p []byte) (int, error) {
	if g.duplex {
		defer time.AfterFunc(gatePatience, g.open).Stop()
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
