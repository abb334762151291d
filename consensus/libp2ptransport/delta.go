package libp2ptransport

import (
	"context"
	"errors"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/delta"
)

const (
	// deltaProtocol is Protocol on a stream of package delta. Earlier releases lack it.
	deltaProtocol = Protocol + delta.Suffix
	// deltaLimit admits responses and the requests without entries. Entries may have secrets.
	deltaLimit = 320
)

// deltaHost serves deltaProtocol besides Protocol, and prefers it.
type deltaHost struct{ host.Host }

// SetStreamHandler registers the handler of both protocols.
func (h deltaHost) SetStreamHandler(id protocol.ID, handle network.StreamHandler) {
	h.Host.SetStreamHandler(deltaProtocol, func(s network.Stream) { handle(delta.Wrap(s, deltaLimit)) })
	h.Host.SetStreamHandler(id, handle)
}

// RemoveStreamHandler undoes SetStreamHandler.
func (h deltaHost) RemoveStreamHandler(id protocol.ID) {
	h.Host.RemoveStreamHandler(id)
	h.Host.RemoveStreamHandler(deltaProtocol)
}

// NewStream opens a stream of deltaProtocol if the peer has it.
func (h deltaHost) NewStream(ctx context.Context, to peer.ID, ids ...protocol.ID) (network.Stream, error) {
	s, err := h.Host.NewStream(ctx, to, append([]protocol.ID{deltaProtocol}, ids...)...)
	if err != nil || s.Protocol() != deltaProtocol {
		return s, err
	}
	return delta.Wrap(assumedStream{s, h.Host}, deltaLimit), nil
}

// assumedStream is a stream whose peer is believed to have deltaProtocol. One that was rolled back refuses it, and
// the next stream then has Protocol.
type assumedStream struct {
	network.Stream
	host host.Host
}

func (s assumedStream) Read(p []byte) (int, error) {
	n, err := s.Stream.Read(p)
	if err != nil && (errors.Is(err, multistream.ErrNotSupported[protocol.ID]{}) ||
		errors.Is(err, &network.StreamError{ErrorCode: network.StreamProtocolNegotiationFailed, Remote: true})) {
		_ = s.host.Peerstore().RemoveProtocols(s.Conn().RemotePeer(), deltaProtocol)
	}
	return n, err
}
