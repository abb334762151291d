package rpc

import (
	"bufio"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/ugorji/go/codec"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/msgpack"
)

const (
	// pinsProtocol carries many calls of Cluster.Pin, one at a time. Requests and replies are MessagePack, as with gorpc,
	// whose new stream for each call costs more CPU time than the leader's decision. A reset cancels the call.
	pinsProtocol protocol.ID = "/holdfast/pins/1"
	// maxPinStreams is below libp2p's limit for one protocol and peer. Further calls use gorpc.
	maxPinStreams = 48
	// pinsIdleTimeout is how long a client keeps a stream without calls. It counts against the leader's limits meanwhile.
	pinsIdleTimeout = 2 * time.Second
)

// pinStream is either end of a stream of pinsProtocol.
type pinStream struct {
	network.Stream
	in     *codec.Decoder
	out    *codec.Encoder
	buffer *bufio.Writer
	expiry *time.Timer // runs while a client keeps the stream without a call
}

func newPinStream(s *guardedStream) *pinStream {
	buffer := bufio.NewWriter(s)
	return &pinStream{Stream: s, in: codec.NewDecoder(bufio.NewReader(s), handle), out: codec.NewEncoder(buffer, handle), buffer: buffer}
}

func sendOn[T api.PinRequest | Reply[api.PinResult]](s *pinStream, message *T) error {
	if err := s.out.Encode(message); err != nil {
		return err
	}
	return s.buffer.Flush()
}

// pinsServer serves pinsProtocol.
type pinsServer struct {
	host    *guardedHost
	service *clusterService
	roleOf  func(peer.ID) Role
	events  Events
}

// serve answers the calls on a stream. It refuses that of a non-member unread (INV-MEMBERS); gorpc gives the reason.
func (p pinsServer) serve(raw network.Stream) {
	caller := raw.Conn().RemotePeer()
	allowed := func() bool { return Allowed(p.roleOf(caller), serviceCluster, "Pin") }
	if !allowed() {
		_ = raw.ResetWithError(network.StreamGated)
		return
	}
	guarded := &guardedStream{Stream: raw, scanner: msgpack.NewScanner(requestLimits), slots: p.host.slotsOf(caller), isMember: allowed}
	defer guarded.finish()
	guarded.startDeadline() // the first request must follow immediately
	s := newPinStream(guarded)
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), rpc.ContextKeyRequestSender, caller))
	defer cancel()

	// This goroutine keeps reading during a call, and so notices a reset.
	requests := make(chan api.PinRequest)
	defer close(requests)
	go func() {
		for request := range requests {
			reply := p.answer(ctx, request)
			_ = s.SetWriteDeadline(time.Now().Add(messageTimeout))
			if sendOn(s, &reply) != nil {
				_ = s.Reset()
			}
		}
	}()
	for {
		var request api.PinRequest
		if err := s.in.Decode(&request); errors.Is(guarded.failed, errNotMember) {
			_ = s.ResetWithError(network.StreamGated)
			return
		} else if err != nil {
			_ = s.Reset()
			return
		}
		requests <- request
	}
}

func (p pinsServer) answer(ctx context.Context, request api.PinRequest) (reply Reply[api.PinResult]) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer p.events.serving(serviceCluster + ".Pin")()
	_ = p.service.Pin(ctx, request, &reply) // its error is in the reply
	return reply
}

// pinStreams has a client's streams of pinsProtocol.
type pinStreams struct {
	mu   sync.Mutex
	open int          // including those with a call, and those that are being opened
	idle []*pinStream // the last used one last
}

// take returns an idle stream to a peer. Without one, it reports whether the caller may open one. Unless it returns
// false, the caller must call keep or drop.
func (p *pinStreams) take(to peer.ID) (s *pinStream, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, s := range slices.Backward(p.idle) {
		if s.Conn().RemotePeer() == to && !s.Conn().IsClosed() && s.expiry.Stop() {
			p.idle = slices.Delete(p.idle, i, i+1)
			return s, true
		}
	}
	if p.open == maxPinStreams {
		return nil, false
	}
	p.open++
	return nil, true
}

func (p *pinStreams) keep(s *pinStream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, s)
	s.expiry = time.AfterFunc(pinsIdleTimeout, func() { p.drop(s) })
}

// drop closes a stream, which is nil if it could not be opened.
func (p *pinStreams) drop(s *pinStream) {
	p.mu.Lock()
	p.open--
	p.idle = slices.DeleteFunc(p.idle, func(idle *pinStream) bool { return idle == s })
	p.mu.Unlock()
	if s != nil {
		_ = s.Reset()
	}
}

// callPin forwards a pin on the stream of an earlier one. It uses gorpc instead only if the leader has certainly not
// read the request, because the caller must learn of an attempt that may have been applied.
func (t *libp2pTransport) callPin(ctx context.Context, to peer.ID, request api.PinRequest, out *Reply[api.PinResult]) error {
	if t.serves(to, pinsProtocol) {
		if s, ok := t.pins.take(to); ok {
			if err := t.exchangePin(ctx, s, to, request, out); !isRefusedStream(err) {
				return wireError(to, err)
			}
		}
	}
	return wireError(to, t.client.CallContext(ctx, to, serviceCluster, "Pin", request, out))
}

// exchangePin makes one call, on a new stream if s is nil. It keeps the stream only after a complete reply, so that a
// late reply is never taken for that of a later call.
func (t *libp2pTransport) exchangePin(ctx context.Context, s *pinStream, to peer.ID, request api.PinRequest, out *Reply[api.PinResult]) error {
	if err := ctx.Err(); err != nil {
		t.pins.drop(s)
		return err
	}
	if s == nil {
		opened, err := t.host.NewStream(ctx, to, pinsProtocol)
		if err != nil {
			t.pins.drop(nil)
			return err
		}
		s = newPinStream(&guardedStream{Stream: opened, scanner: msgpack.NewScanner(replyLimits)})
	}
	stop := context.AfterFunc(ctx, func() { _ = s.Reset() })
	var reply Reply[api.PinResult]
	err := sendOn(s, &request)
	if err == nil {
		err = s.in.Decode(&reply)
	}
	if stop() && err == nil {
		t.pins.keep(s)
	} else {
		t.pins.drop(s)
	}
	if err == nil {
		*out = reply
	} else if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// isRefusedStream reports whether the other end has closed a stream instead of serving its next request.
func isRefusedStream(err error) bool {
	reset, ok := errors.AsType[*network.StreamError](err)
	return isUnknownProtocol(err) || ok && reset.Remote && slices.Contains([]network.StreamErrorCode{
		network.StreamGated, network.StreamResourceLimitExceeded, network.StreamProtocolNegotiationFailed}, reset.ErrorCode)
}
