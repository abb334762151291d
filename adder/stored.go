package adder

import (
	"context"
	"iter"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

const (
	// peerTimeout is how long the other peers may take to send a block.
	peerTimeout = 10 * time.Second
	// networkTimeout is how long other IPFS nodes may take to send a block that no peer has. They never say
	// that they lack it, so each incomplete part of a split CAR waits this long.
	networkTimeout = 2 * time.Second
)

// storedBlocks finds the blocks that one upload links to but does not contain.
type storedBlocks struct {
	deps    *Deps
	session func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error]
	missed  bool // the network lacked a block, so further roots do not wait for it
}

// read looks on this peer, on the others, and in the network. A block that only an unreachable peer
// could have is api.ErrNotFound too, so that parts can be added while a peer restarts.
func (s *storedBlocks) read(ctx context.Context, c cid.Cid) ([]byte, error) {
	if dag.IsEmpty(c) {
		return nil, nil
	}
	if s.deps.LocalBlock == nil || s.deps.Peers == nil {
		return s.deps.Block(ctx, c)
	}
	if data, err := s.deps.LocalBlock(ctx, c); api.CodeOf(err) != api.CodeNotFound && api.CodeOf(err) != api.CodeUnavailable {
		return data, err
	}
	if data, found := s.fromPeers(ctx, c); found {
		return data, nil
	}
	if !s.missed {
		short, cancel := context.WithTimeout(ctx, networkTimeout)
		defer cancel()
		if data, err := s.deps.Block(short, c); err == nil {
			return data, nil
		}
		s.missed = true
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return nil, api.ErrNotFound
}

func (s *storedBlocks) fromPeers(ctx context.Context, c cid.Cid) (data []byte, found bool) {
	if s.session == nil {
		s.session = s.deps.Peers()
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	for block, err := range s.session(ctx, []cid.Cid{c}) {
		if err == nil {
			data, found = block.RawData(), true
		}
	}
	if !found {
		s.session = nil // it would first ask the same peer, which may have stopped
	}
	return data, found
}
