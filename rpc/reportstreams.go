package rpc

import (
	"bufio"
	"context"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/ugorji/go/codec"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/delta"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/msgpack"
)

const (
	// reportsProtocol carries many calls of Monitor.Report, one at a time. Requests and replies are MessagePack, as
	// with gorpc, on a stream of package delta.
	reportsProtocol protocol.ID = "/holdfast/reports/1"
	// reportsIdleTimeout is how long a server keeps a stream without calls.
	reportsIdleTimeout = 10 * time.Second
)

// reportsServer serves reportsProtocol.
type reportsServer struct {
	host    *guardedHost
	service *monitorService
	events  Events
}

// serve answers the calls on a stream. It resets that of a non-member unread (INV-MEMBERS); gorpc gives the reason.
func (r reportsServer) serve(s network.Stream) {
	defer func() { _ = s.Reset() }()
	caller := s.Conn().RemotePeer()
	if !r.host.isMember(caller) {
		return
	}
	guarded := &guardedStream{Stream: delta.Wrap(s, delta.MaxMessage), scanner: msgpack.NewScanner(requestLimits),
		slots: r.host.slotsOf(caller), isMember: func() bool { return r.host.isMember(caller) }}
	defer guarded.finish()
	ctx := context.WithValue(context.Background(), rpc.ContextKeyRequestSender, caller)
	for requests := bufio.NewReader(guarded); ; {
		_ = s.SetReadDeadline(time.Now().Add(reportsIdleTimeout))
		var report api.PeerReport
		if codec.NewDecoder(requests, handle).Decode(&report) != nil {
			return
		}
		_ = s.SetWriteDeadline(time.Now().Add(messageTimeout))
		if writeWhole(guarded, r.answer(ctx, report)) != nil {
			return
		}
	}
}

func (r reportsServer) answer(ctx context.Context, report api.PeerReport) (reply Reply[api.Digest]) {
	defer r.events.serving(serviceMonitor + ".Report")()
	if err := r.service.Report(ctx, report, &reply); err != nil {
		reply.Err = api.AsError(err)
	}
	return reply
}

// writeWhole sends a message in one Write, which is what package delta compares.
func writeWhole[T api.PeerReport | Reply[api.Digest]](s network.Stream, message T) error {
	var wire []byte
	if err := codec.NewEncoderBytes(&wire, handle).Encode(&message); err != nil {
		return err
	}
	_, err := s.Write(wire)
	return err
}

// keptStream has at most one stream without a call. One to a former leader would keep its connection from closing.
type keptStream struct {
	idle atomic.Pointer[network.Stream]
}

// take returns the stream if it leads to a peer, or nil.
func (k *keptStream) take(to peer.ID) network.Stream {
	s := k.idle.Swap(nil)
	if s == nil {
		return nil
	}
	if (*s).Conn().RemotePeer() != to {
		_ = (*s).Reset()
		return nil
	}
	return *s
}

func (k *keptStream) keep(s network.Stream) {
	if older := k.idle.Swap(&s); older != nil {
		_ = (*older).Reset()
	}
}

// callReport sends a report on the stream of the last one. It uses gorpc with a peer that is not known to have
// reportsProtocol, and after a failure. The leader ignores a report that it gets twice.
func (t *libp2pTransport) callReport(ctx context.Context, to peer.ID, report api.PeerReport, out *Reply[api.Digest]) error {
	s := t.reports.take(to)
	if s == nil && !report.Stopping && t.serves(to, reportsProtocol) {
		opened, err := t.host.NewStream(ctx, to, reportsProtocol)
		if err != nil && !isUnknownProtocol(err) {
			return wireError(to, err)
		} else if err == nil {
			s = &guardedStream{Stream: delta.Wrap(opened, delta.MaxMessage), scanner: msgpack.NewScanner(replyLimits)}
		}
	}
	if s != nil {
		if t.exchangeReport(ctx, s, report, out) {
			return nil
		} else if ctx.Err() != nil {
			return wireError(to, ctx.Err())
		}
	}
	return wireError(to, t.client.CallContext(ctx, to, serviceMonitor, "Report", report, out))
}

// exchangeReport makes one call. It keeps the stream only after a complete reply, so that a late reply is never
// taken for that of a later call.
func (t *libp2pTransport) exchangeReport(ctx context.Context, s network.Stream, report api.PeerReport, out *Reply[api.Digest]) (answered bool) {
	stop := context.AfterFunc(ctx, func() { _ = s.Reset() })
	var reply Reply[api.Digest]
	answered = writeWhole(s, report) == nil && codec.NewDecoder(bufio.NewReader(s), handle).Decode(&reply) == nil
	if stop() && answered && !report.Stopping {
		t.reports.keep(s)
	} else {
		_ = s.Reset()
	}
	if answered {
		*out = reply
	}
	return answered
}
