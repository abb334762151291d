package inprocess

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/client"
)

// Listener accepts the connections of its own Client.
type Listener struct {
	waiting chan net.Conn // server ends awaiting Accept
	ended   chan struct{}
	end     func()

	mu   sync.Mutex
	open map[*pipeConn]bool // nil after closeAll
}

// pipeConn is the server end of a connection.
type pipeConn struct {
	net.Conn
	listener *Listener
}

// NewListener returns a listener whose client waits until Serve runs.
func NewListener() *Listener {
	c := &Listener{waiting: make(chan net.Conn), ended: make(chan struct{}), open: map[*pipeConn]bool{}}
	c.end = sync.OnceFunc(func() { close(c.ended) })
	return c
}

// Client returns a client that dials this listener.
func (c *Listener) Client() (*client.Client, error) {
	return client.New(client.Config{Addrs: []string{"http://peer"},
		HTTPClient: &http.Client{Transport: &http.Transport{DialContext: c.dial, MaxIdleConnsPerHost: 64}}})
}

func (c *Listener) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	clientEnd, serverEnd := net.Pipe()
	select {
	case c.waiting <- serverEnd:
		return clientEnd, nil
	case <-c.ended:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// shutdownTimeout is how long handlers may take to return once the peer stops.
const shutdownTimeout = 5 * time.Second

// Serve serves handler until ctx is done, which also cancels requests in progress.
func (c *Listener) Serve(ctx context.Context, handler http.Handler) {
	server := &http.Server{Handler: handler, BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)}
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = server.Serve(c) // fails only when the listener is closed
	}()
	<-ctx.Done()
	c.closeAll()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	_ = server.Shutdown(last) // handlers return, since their context and connection are gone
	<-served
}

// closeAll closes all connections, so that a client that stopped reading cannot block shutdown.
func (c *Listener) closeAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k := range c.open {
		_ = k.Conn.Close() // never fails for a pipe
	}
	c.open = nil
}

func (c *Listener) Accept() (net.Conn, error) {
	select {
	case conn := <-c.waiting:
		k := &pipeConn{conn, c}
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.open == nil {
			return nil, errors.Join(net.ErrClosed, conn.Close())
		}
		c.open[k] = true
		return k, nil
	case <-c.ended:
		return nil, net.ErrClosed
	}
}

func (k *pipeConn) Close() error {
	k.listener.mu.Lock()
	delete(k.listener.open, k)
	k.listener.mu.Unlock()
	return k.Conn.Close()
}

func (c *Listener) Close() error { c.end(); return nil }

func (c *Listener) Addr() net.Addr { return pipeAddr{} }

type pipeAddr struct{}

func (pipeAddr) Network() string { return "pipe" }
func (pipeAddr) String() string  { return "pipe" }
