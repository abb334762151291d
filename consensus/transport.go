package consensus

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	minTransportTimeout     = time.Second
	defaultTransportTimeout = 2 * time.Second
	connectionPool          = 3 // per peer: one each for entries, heartbeats and votes
)

// TransportConfig configures NewTransport.
type TransportConfig struct {
	Layer raft.StreamLayer // addressed by peer ID; closed with the transport
	// Timeout limits one message, or each 256 KiB of a snapshot. The default is 2 s and the minimum 1
	// s, because a follower responds only after its fsync. A large message gets more time while it advances.
	Timeout time.Duration
	Logger  *slog.Logger
}

// NewTransport returns a Raft transport that pools connections over config.Layer. It listens until
// Log.Run closes it.
func NewTransport(config TransportConfig) raft.Transport {
	config.Timeout = cmp.Or(config.Timeout, defaultTransportTimeout)
	logger := cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	layer := &closingLayer{StreamLayer: config.Layer, open: map[*closingConn]struct{}{}}
	return fenceTransport(raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Logger:                  raftLogger{out: logger, name: "raft-net"},
		Stream:                  layer,
		MaxPool:                 connectionPool,
		Timeout:                 max(config.Timeout, minTransportTimeout),
		MsgpackUseNewTimeFormat: true,
	}))
}

// fencedTransport disables Raft's heartbeat fast path, which changes the term and state from
// transport goroutines and races with the main loop (hashicorp/raft#695: logs diverge). The cost is
// that a heartbeat waits behind the follower's fsync.
type fencedTransport struct {
	raft.Transport
	pipelines *pipelines
}

// AppendEntriesPipeline opens a pipeline to a peer.
func (t fencedTransport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	return t.pipelines.add(t.Transport.AppendEntriesPipeline(id, target))
}

// SetHeartbeatHandler ignores the handler, so that heartbeats go through Raft's main loop.
func (fencedTransport) SetHeartbeatHandler(func(raft.RPC)) {}

// Close closes the transport if it can be closed.
func (t fencedTransport) Close() error {
	t.pipelines.close()
	if closer, ok := t.Transport.(raft.WithClose); ok {
		return closer.Close()
	}
	return nil
}

// preVoteTransport is a fencedTransport that supports pre-votes, which Raft detects with a type assertion.
type preVoteTransport struct {
	fencedTransport
	raft.WithPreVote
}

type closableTransport interface {
	raft.Transport
	raft.WithClose
}

// fenceTransport wraps t in a fencedTransport unless it already is one.
func fenceTransport(t raft.Transport) closableTransport {
	switch t := t.(type) {
	case fencedTransport:
		return t
	case preVoteTransport:
		return t
	}
	if preVote, ok := t.(raft.WithPreVote); ok {
		return preVoteTransport{fencedTransport{t, newPipelines()}, preVote}
	}
	return fencedTransport{t, newPipelines()}
}

// closingLayer closes its open connections on Close. Raft closes only the listener, so a shutdown
// during a snapshot transfer could block for hours.
type closingLayer struct {
	raft.StreamLayer

	mu     sync.Mutex
	closed bool
	open   map[*closingConn]struct{}
}

func (l *closingLayer) Accept() (net.Conn, error) { return l.add(l.StreamLayer.Accept()) }

func (l *closingLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, err := l.add(l.StreamLayer.Dial(address, timeout))
	if err != nil {
		return nil, err
	}
	return &progressConn{Conn: conn, timeout: timeout}, nil
}

func (l *closingLayer) add(conn net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, errors.Join(net.ErrClosed, conn.Close())
	}
	tracked := &closingConn{Conn: conn, layer: l}
	l.open[tracked] = struct{}{}
	return tracked, nil
}

func (l *closingLayer) Close() error {
	l.mu.Lock()
	open := l.open
	l.open, l.closed = nil, true
	l.mu.Unlock()
	errs := []error{l.StreamLayer.Close()}
	for conn := range open {
		errs = append(errs, conn.abort())
	}
	return errors.Join(errs...)
}

type closingConn struct {
	net.Conn
	layer *closingLayer
}

func (c *closingConn) Close() error {
	c.layer.mu.Lock()
	delete(c.layer.open, c)
	c.layer.mu.Unlock()
	return c.Conn.Close()
}

// abort ends the connection immediately. Close on a libp2p stream would first deliver the buffered data.
func (c *closingConn) abort() error {
	if stream, ok := c.Conn.(interface{ Reset() error }); ok {
		return stream.Reset()
	}
	return c.Conn.Close()
}

// Alone returns a transport that is connected to no other peer, for operations that need only the
// local address.
func Alone(self peer.ID) raft.Transport {
	_, transport := raft.NewInmemTransport(raft.ServerAddress(self.String()))
	return transport
}

// pipelineSendTimeout limits how long a pipeline may take to accept a message. It is longer than
// the transport's timeout for one response.
const pipelineSendTimeout = 5 * time.Second

// pipelines tracks open pipelines so that stuck ones can be closed. Raft stops reading a pipeline's
// responses when one shows a newer term, while its sender may be blocked on the full pipeline. The
// deposed leader would then leak the goroutine and connection, and hang at shutdown.
type pipelines struct {
	mu     sync.Mutex
	closed bool
	open   map[*timeoutPipeline]struct{}
}

func newPipelines() *pipelines { return &pipelines{open: map[*timeoutPipeline]struct{}{}} }

// add tracks a new pipeline.
func (p *pipelines) add(inner raft.AppendPipeline, err error) (raft.AppendPipeline, error) {
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		_ = inner.Close() // best effort
		return nil, raft.ErrTransportShutdown
	}
	pipeline := &timeoutPipeline{AppendPipeline: inner, all: p}
	p.open[pipeline] = struct{}{}
	return pipeline, nil
}

// close closes all pipelines and rejects new ones.
func (p *pipelines) close() {
	p.mu.Lock()
	open := p.open
	p.open, p.closed = map[*timeoutPipeline]struct{}{}, true
	p.mu.Unlock()
	for pipeline := range open {
		_ = pipeline.AppendPipeline.Close() // the transport closes their connections
	}
}

// timeoutPipeline is a pipeline that closes itself when a send blocks too long.
type timeoutPipeline struct {
	raft.AppendPipeline
	all *pipelines
}

// AppendEntries sends a message, or fails after pipelineSendTimeout.
func (p *timeoutPipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	timer := time.AfterFunc(pipelineSendTimeout, func() { _ = p.Close() }) // makes AppendEntries return an error
	defer timer.Stop()
	return p.AppendPipeline.AppendEntries(args, resp)
}

// Close closes the pipeline. It is idempotent.
func (p *timeoutPipeline) Close() error {
	p.all.mu.Lock()
	delete(p.all.open, p)
	p.all.mu.Unlock()
	return p.AppendPipeline.Close()
}
