package rpc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/ugorji/go/codec"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/msgpack"
)

// Limits on the nesting depth and the decoded size in bytes of one RPC message. Members are
// trusted, but must not be able to crash another peer.
var (
	requestLimits = msgpack.Limits{Depth: 32, Cost: 16 << 20}
	// Replies may be larger, because a peer of the first release sends a complete list in one reply.
	replyLimits = msgpack.Limits{Depth: 32, Cost: 256 << 20}
)

const (
	// A message whose decoded size exceeds largeMessage bytes needs one of its sender's
	// maxLargeMessages slots while it is being received.
	largeMessage     = 1 << 20
	maxLargeMessages = 16
	// messageTimeout is how long a message may take once it has started to arrive.
	messageTimeout = time.Minute
)

// guardedHost enforces membership and message limits on the streams that gorpc uses, because gorpc
// decodes any input before it authorizes the caller.
type guardedHost struct {
	host.Host
	isMember func(peer.ID) bool // nil for a client-only host
	refused  func()             // called for each refused non-member

	mu    sync.Mutex
	slots map[peer.ID]chan struct{} // semaphores for large messages
}

// SetStreamHandler registers serve for streams from members, with the message limits applied. A
// non-member is refused without its input being read (INV-MEMBERS).
func (g *guardedHost) SetStreamHandler(id protocol.ID, serve network.StreamHandler) {
	g.Host.SetStreamHandler(id, func(s network.Stream) {
		caller := s.Conn().RemotePeer()
		if !g.isMember(caller) {
			g.refused()
			refuse(s)
			return
		}
		guarded := &guardedStream{Stream: s, scanner: msgpack.NewScanner(requestLimits), slots: g.slotsOf(caller),
			isMember: func() bool { return g.isMember(caller) }}
		defer guarded.finish()
		guarded.startDeadline() // the first message must follow immediately
		serve(guarded)
	})
}

// NewStream opens a stream whose replies are checked against the limits.
func (g *guardedHost) NewStream(ctx context.Context, to peer.ID, ids ...protocol.ID) (network.Stream, error) {
	s, err := g.Host.NewStream(ctx, to, ids...)
	if err != nil {
		return nil, err
	}
	return &guardedStream{Stream: s, scanner: msgpack.NewScanner(replyLimits), streaming: ctx.Value(streamingKey{}) != nil}, nil
}

func (g *guardedHost) slotsOf(id peer.ID) chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.slots[id] == nil {
		g.slots[id] = make(chan struct{}, maxLargeMessages)
	}
	return g.slots[id]
}

// refuse sends a non-member an authorization error in gorpc's format.
func refuse(s network.Stream) {
	_ = s.SetWriteDeadline(time.Now().Add(refuseTimeout))
	_ = s.CloseRead()
	encoder := codec.NewEncoder(s, new(codec.MsgpackHandle))
	err := encoder.Encode(rpc.Response{Error: "this peer is not a member", ErrType: rpc.AuthorizationErr})
	if err == nil {
		err = encoder.Encode(nil)
	}
	if err != nil {
		_ = s.Reset()
		return
	}
	_ = s.Close()
}

const refuseTimeout = 5 * time.Second

// streamingKey marks the context of a call with multiple replies.
type streamingKey struct{}

// guardedStream fails instead of delivering a message over the limits. It allows one reader.
type guardedStream struct {
	network.Stream
	scanner *msgpack.Scanner
	failed  error
	// Server side only.
	isMember func() bool
	slots    chan struct{}
	mu       sync.Mutex
	hasSlot  bool
	finished bool // the handler has returned
	waited   bool // the current message has waited for a slot; owned by the reader
	// streaming is set on the client side of a call with multiple replies, each a header and a value.
	// gorpc panics on a nil value.
	streaming bool
	ended     int // complete messages so far
}

var (
	errNotMember = errors.New("the caller is no longer a member")
	errNilReply  = errors.New("a streamed RPC reply has a header but no value")
	errTooMany   = errors.New("too many large RPC messages are being received at once")
)

// Read returns data up to the first byte that violates a limit.
func (s *guardedStream) Read(p []byte) (int, error) {
	if s.failed != nil {
		return 0, s.failed
	}
	n, err := s.Stream.Read(p)
	good, refused := s.check(p[:n])
	if refused != nil {
		s.failed = fmt.Errorf("rejected an RPC message from peer %s: %w", s.Conn().RemotePeer(), refused)
		if good == 0 {
			return 0, s.failed
		}
		return good, nil
	}
	// gorpc would accept a header without its value as a complete reply.
	if errors.Is(err, io.EOF) && (s.scanner.Inside() || s.isMember == nil && s.ended%2 == 1) {
		s.failed = io.ErrUnexpectedEOF
		if n == 0 {
			return 0, s.failed
		}
		return n, nil
	}
	return n, err
}

func (s *guardedStream) check(data []byte) (good int, err error) {
	for good < len(data) {
		if !s.scanner.Inside() {
			if err := s.begin(data[good]); err != nil {
				return good, err
			}
		}
		n, ended, err := s.scanner.Next(data[good:])
		good += n
		if err != nil {
			return good, err
		}
		switch {
		case ended:
			s.end()
		case s.slots != nil && !s.waited && s.scanner.Cost() > largeMessage:
			s.waited = true
			if err := s.acquireSlot(); err != nil {
				return good, err
			}
		}
	}
	return good, nil
}

func (s *guardedStream) begin(code byte) error {
	switch {
	case s.isMember != nil && !s.isMember():
		return errNotMember
	case s.streaming && s.ended%2 == 1 && code == msgpack.Nil:
		return errNilReply
	}
	if s.isMember != nil && s.ended > 0 {
		s.startDeadline()
	}
	return nil
}

func (s *guardedStream) end() {
	s.ended++
	s.waited = false
	s.releaseSlot()
	if s.isMember != nil {
		_ = s.SetReadDeadline(time.Time{}) // no deadline between messages
	}
}

func (s *guardedStream) startDeadline() { _ = s.SetReadDeadline(time.Now().Add(messageTimeout)) }

func (s *guardedStream) acquireSlot() error {
	timer := time.NewTimer(messageTimeout)
	defer timer.Stop()
	select {
	case s.slots <- struct{}{}:
	case <-timer.C:
		return errTooMany
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.finished {
		<-s.slots
		return net.ErrClosed
	}
	s.hasSlot = true
	return nil
}

func (s *guardedStream) releaseSlot() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasSlot {
		s.hasSlot = false
		<-s.slots
	}
}

// finish releases the stream's slot. gorpc may still be reading from it briefly.
func (s *guardedStream) finish() {
	s.releaseSlot()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finished = true
}
