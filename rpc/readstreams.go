package rpc

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A stream of api.ReadsProtocol carries many calls, one at a time, because opening a stream costs
// more than such a call. A message is a kind byte and a big-endian uint64. readsError is followed
// by the error as length-prefixed JSON, as in the join protocol.
const (
	readsTerm  = 1 // requests
	readsIndex = 2
	readsValue = 3 // replies
	readsError = 4

	readsMessageSize = 9
	// readsIdleTimeout is how long a server keeps a stream without calls.
	readsIdleTimeout = time.Minute
)

func writeReadsMessage(w io.Writer, kind byte, number uint64) error {
	message := [readsMessageSize]byte{kind}
	binary.BigEndian.PutUint64(message[1:], number)
	_, err := w.Write(message[:])
	return err
}

func readReadsMessage(r io.Reader) (kind byte, number uint64, err error) {
	var message [readsMessageSize]byte
	_, err = io.ReadFull(r, message[:])
	return message[0], binary.BigEndian.Uint64(message[1:]), err
}

// readsServer serves api.ReadsProtocol.
type readsServer struct {
	service *readsService
	roleOf  func(peer.ID) Role
	events  Events
}

// serve answers the calls on a stream. It checks the caller's membership for each (INV-MEMBERS).
func (r readsServer) serve(s network.Stream) {
	caller := s.Conn().RemotePeer()
	ctx := context.WithValue(context.Background(), rpc.ContextKeyRequestSender, caller)
	for member := r.roleOf(caller) != Stranger; member; {
		_ = s.SetDeadline(time.Now().Add(readsIdleTimeout))
		kind, number, err := readReadsMessage(s)
		if err != nil || kind != readsTerm && kind != readsIndex {
			_ = s.Reset()
			return
		}
		method, handle := "Term", r.service.Term
		if kind == readsIndex {
			method, handle = "Index", r.service.Index
		}
		if !Allowed(r.roleOf(caller), serviceReads, method) {
			break
		}
		if err := writeReadsReply(s, r.answer(ctx, method, handle, number)); err != nil {
			_ = s.Reset()
			return
		}
	}
	r.events.refused()
	_ = s.SetWriteDeadline(time.Now().Add(refuseTimeout))
	_ = writeReadsReply(s, Reply[uint64]{Err: api.AsError(notMember(s.Conn().LocalPeer()))})
	_ = s.Close()
}

func (r readsServer) answer(ctx context.Context, method string, handle func(context.Context, uint64, *Reply[uint64]) error,
	number uint64) (reply Reply[uint64]) {
	if r.events.Serves != nil && r.events.Served != nil {
		r.events.Serves()
		begun := time.Now()
		defer func() { r.events.Served(serviceReads+"."+method, reply.Err != nil, time.Since(begun)) }()
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := handle(ctx, number, &reply); err != nil {
		reply.Err = api.AsError(err)
	}
	return reply
}

func writeReadsReply(w io.Writer, reply Reply[uint64]) error {
	if reply.Err == nil {
		return writeReadsMessage(w, readsValue, reply.Value)
	}
	if err := writeReadsMessage(w, readsError, 0); err != nil {
		return err
	}
	return writeMessage(w, reply.Err, maxReply)
}

// readStreams keeps one idle stream of api.ReadsProtocol for each peer.
type readStreams struct {
	mu   sync.Mutex
	idle map[peer.ID]network.Stream
}

// take returns the idle stream to a peer, or nil.
func (r *readStreams) take(to peer.ID) network.Stream {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.idle[to]
	delete(r.idle, to)
	return s
}

// keep stores a stream that has no call in progress.
func (r *readStreams) keep(to peer.ID, s network.Stream) {
	r.mu.Lock()
	if r.idle == nil {
		r.idle = map[peer.ID]network.Stream{}
	}
	older := r.idle[to]
	r.idle[to] = s
	r.mu.Unlock()
	if older != nil {
		_ = older.Reset()
	}
}

// callReads calls a method of serviceReads. The peer may have closed a kept stream, so a call that
// fails on one is repeated on a new one.
func (t *libp2pTransport) callReads(ctx context.Context, to peer.ID, method string, number uint64, out *Reply[uint64]) error {
	kind := byte(readsTerm)
	if method == "Index" {
		kind = readsIndex
	}
	if s := t.reads.take(to); s != nil {
		if err := t.exchange(ctx, s, kind, number, out); err == nil || ctx.Err() != nil {
			return wireError(to, err)
		}
	}
	s, err := t.host.NewStream(ctx, to, api.ReadsProtocol)
	if err == nil {
		err = t.exchange(ctx, s, kind, number, out)
	}
	// A peer that was rolled back is still believed to have the protocol, and resets the stream.
	if isUnknownProtocol(err) || errors.Is(err, &network.StreamError{ErrorCode: network.StreamProtocolNegotiationFailed, Remote: true}) {
		_ = t.host.Peerstore().RemoveProtocols(to, api.ReadsProtocol)
		return api.Errorf(api.CodeUnsupported, "peer %s: %w", to, errUnknownMethod)
	}
	return wireError(to, err)
}

// exchange makes one call. It keeps the stream only after a complete reply, so that a late reply is
// never taken for that of a later call (INV-LINEAR).
func (t *libp2pTransport) exchange(ctx context.Context, s network.Stream, kind byte, number uint64, out *Reply[uint64]) error {
	stop := context.AfterFunc(ctx, func() { _ = s.Reset() })
	// A peer that refuses the stream may close it before the request is written, and its reply says why.
	written := writeReadsMessage(s, kind, number)
	reply, err := readReadsReply(s)
	if stop() && err == nil && written == nil {
		t.reads.keep(s.Conn().RemotePeer(), s)
	} else {
		_ = s.Reset()
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return err
	case written != nil && reply.Err == nil:
		return written
	}
	*out = reply
	return nil
}

func readReadsReply(r io.Reader) (reply Reply[uint64], err error) {
	kind, number, err := readReadsMessage(r)
	switch {
	case err != nil:
		return reply, err
	case kind == readsValue:
		return Reply[uint64]{Value: number}, nil
	case kind != readsError:
		return reply, fmt.Errorf("reply of unknown kind %d", kind)
	}
	if err = readMessage(r, &reply.Err, maxReply); err == nil && reply.Err == nil {
		err = errors.New("an error reply has no error")
	}
	return reply, err
}
