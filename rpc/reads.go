package rpc

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Reads confirms the leader for consistent reads, without writing to the log.
type Reads interface {
	// Term returns this peer's Raft term.
	Term() uint64
	// IndexFor returns, on the leader, a log index that covers every acknowledged write. callerTerm is
	// the caller's Raft term.
	IndexFor(ctx context.Context, caller peer.ID, callerTerm uint64) (uint64, error)
}

// Term returns a peer's Raft term. A peer of an earlier version returns CodeUnsupported.
func (c *Client) Term(ctx context.Context, to peer.ID) (uint64, error) {
	return call[uint64, uint64](ctx, c, to, serviceReads, "Term", 0)
}

// ConfirmedIndex is like ReadIndex, but the leader writes nothing, and the index may be below that of
// committed entries which change neither the pinset nor the membership. term is this peer's Raft
// term, read after the reads have begun. A peer of an earlier version returns CodeUnsupported.
func (c *Client) ConfirmedIndex(ctx context.Context, to peer.ID, term uint64) (uint64, error) {
	return call[uint64, uint64](ctx, c, to, serviceReads, "Index", term)
}

// serviceReads is served over api.ReadsProtocol, not gorpc. Its methods take and return one number.
const serviceReads = "Reads"

type readsService struct{ handler Reads }

func (s *readsService) Term(_ context.Context, _ uint64, out *Reply[uint64]) error {
	if s.handler == nil {
		return out.set(0, api.Errorf(api.CodeUnsupported, "the peer does not report its term"))
	}
	return out.set(s.handler.Term(), nil)
}

func (s *readsService) Index(ctx context.Context, term uint64, out *Reply[uint64]) error {
	if s.handler == nil {
		return out.set(0, api.Errorf(api.CodeUnsupported, "the leader confirms reads only with log entries"))
	}
	from, err := sender(ctx)
	if err != nil {
		return err
	}
	return out.set(s.handler.IndexFor(ctx, from, term))
}
