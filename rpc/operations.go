package rpc

import (
	"context"
	"errors"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/ugorji/go/codec"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/msgpack"
)

const serviceOperations = "Operations"

// Operate forwards a declared operation to the leader. It is for the packages of this module.
func (c *Client) Operate(ctx context.Context, to peer.ID, h operation.Header, in, out any) (index uint64, err error) {
	request := operation.Envelope{Header: h}
	if err := codec.NewEncoderBytes(&request.Body, handle).Encode(in); err != nil {
		return 0, fmt.Errorf("encode the request of %s: %w", h.Name, err)
	}
	reply, err := call[operation.Envelope, operationReply](ctx, c, to, serviceOperations, "Call", request)
	switch {
	case reply.Unknown || errors.Is(err, errUnknownMethod):
		return 0, api.Errorf(api.CodeUnsupported, "the leader %s cannot run %s: %w", to, h.Name, operation.ErrUnknown)
	case err != nil:
		return 0, err
	}
	if err := decodeWithin(replyLimits, reply.Body, out); err != nil {
		return 0, fmt.Errorf("decode the response of %s: %w", h.Name, err)
	}
	return reply.Index, nil
}

type operationReply struct {
	Body    []byte // the encoded response
	Index   uint64 // log index that covers the operation's writes
	Unknown bool   // the peer lacks the operation
}

type operationsService struct {
	registry *operation.Registry
	roleOf   func(peer.ID) Role
	tracing  Tracing
}

func (s *operationsService) Call(ctx context.Context, in operation.Envelope, out *Reply[operationReply]) error {
	if !s.registry.Has(in.Header.Name) { // checked first, so that callers cannot create metric labels
		return out.set(operationReply{Unknown: true}, nil)
	}
	relabel(ctx, in.Header.Name)
	return out.set(traced(ctx, s.tracing, in.Header.Name, in.TraceParent, in, s.serve))
}

func (s *operationsService) serve(ctx context.Context, in operation.Envelope) (reply operationReply, _ error) {
	from, err := sender(ctx)
	if err != nil {
		return reply, err
	}
	decode := func(request any) error { return decodeWithin(requestLimits, in.Body, request) }
	out, index, err := s.registry.Serve(ctx, operationRoles[s.roleOf(from)], in.Header, decode)
	if err != nil {
		return reply, err
	}
	reply.Index = index
	err = codec.NewEncoderBytes(&reply.Body, handle).Encode(out)
	return reply, err
}

// decodeWithin decodes a nested message, which the limits of its stream have seen only as a string of bytes.
func decodeWithin(limits msgpack.Limits, data []byte, into any) error {
	if _, _, err := msgpack.NewScanner(limits).Next(data); err != nil {
		return err
	}
	return codec.NewDecoderBytes(data, handle).Decode(into)
}
