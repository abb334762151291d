package peerfetch

import (
	"context"
	"errors"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	searchWidth   = 16 // members that one search asks at a time
	searchTimeout = 10 * time.Second
)

// Finding is the result of a search.
type Finding struct {
	Block blocks.Block // one of the wanted blocks, or nil
	From  peer.ID      // the member that sent it
	// Denied means that every member has answered that it has none of the blocks, or is known to be down.
	Denied bool
}

// Search asks all members, including slow and failing ones, until one sends a wanted block.
func (m *Members) Search(ctx context.Context, all []peer.ID, wanted []cid.Cid) Finding {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	var found Finding
	var first sync.Once
	var requests errgroup.Group
	requests.SetLimit(searchWidth)
	for _, id := range all {
		requests.Go(func() error {
			b, err := m.anyOf(ctx, id, wanted)
			if b != nil {
				first.Do(func() { found = Finding{Block: b, From: id} })
				cancel()
			}
			return err
		})
	}
	err := requests.Wait()
	found.Denied = err == nil && found.Block == nil
	return found
}

// anyOf returns the first of the wanted blocks that a member sends, or nil if it has none or is down.
func (m *Members) anyOf(ctx context.Context, id peer.ID, wanted []cid.Cid) (blocks.Block, error) {
	slots := m.linkTo(id).slots
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for b, err := range m.request(ctx, id, wanted) {
		if errors.Is(err, api.ErrNotFound) {
			return nil, nil
		}
		return b, err
	}
	return nil, ctx.Err()
}

// Only returns a Source that uses one member, however slow.
func (m *Members) Only(id peer.ID) *Source {
	return &Source{members: m, allowSlow: true, slots: make(chan struct{}, requestsPerSource), candidates: []*candidate{{node: id}}}
}
