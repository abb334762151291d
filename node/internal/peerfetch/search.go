package peerfetch

import (
	"context"
	"errors"
	"slices"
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
	// A batch collects up to batchCids while the one before it runs, for at most batchDelay.
	batchCids  = 512
	batchDelay = 100 * time.Millisecond
)

// Finding is the result of a search.
type Finding struct {
	Block blocks.Block // one of the wanted blocks, or nil
	From  peer.ID      // the member that sent it
	// Denied means that every member has answered that it has none of the blocks, or is known to be down.
	Denied bool
}

// searchBatch is a set of searches that share one request to each member.
type searchBatch struct {
	members []peer.ID // sorted
	done    chan struct{}
	found   Finding // valid once done is closed

	// These are guarded by Members.mu until closed is set.
	wanted   *cid.Set
	searches int
	closed   bool
}

// Search asks all members, including slow and failing ones, until one sends a wanted block.
//
// Most searches are for content that no member has, so concurrent ones ask together. Only a denial holds for all
// of them. After a block or an error, each asks alone.
func (m *Members) Search(ctx context.Context, all []peer.ID, wanted []cid.Cid) Finding {
	b, previous := m.joinBatch(slices.Sorted(slices.Values(all)), wanted)
	if b != previous {
		m.runBatch(ctx, b, previous)
	}
	select {
	case <-b.done:
	case <-ctx.Done():
		return Finding{}
	}
	if b.found.Denied || b.searches == 1 {
		return b.found
	}
	return m.askAll(ctx, all, wanted)
}

// joinBatch adds a search to the latest batch, or else to a new one, which the caller must run.
func (m *Members) joinBatch(members []peer.ID, wanted []cid.Cid) (joined, latest *searchBatch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	latest = m.batch
	if latest == nil || latest.closed || latest.wanted.Len()+len(wanted) > batchCids || !slices.Equal(latest.members, members) {
		m.batch = &searchBatch{members: members, wanted: cid.NewSet(), done: make(chan struct{})}
	}
	for _, c := range wanted {
		m.batch.wanted.Add(c)
	}
	m.batch.searches++
	return m.batch, latest
}

func (m *Members) runBatch(ctx context.Context, b, previous *searchBatch) {
	defer close(b.done)
	if previous != nil {
		select {
		case <-previous.done:
		case <-time.After(batchDelay):
		case <-ctx.Done():
		}
	}
	m.mu.Lock()
	b.closed = true
	m.mu.Unlock()
	b.found = m.askAll(ctx, b.members, b.wanted.Keys())
}

func (m *Members) askAll(ctx context.Context, all []peer.ID, wanted []cid.Cid) Finding {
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
