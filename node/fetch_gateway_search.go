package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
)

// gatewaysFor returns the source gateways, or nil for a pin whose content the cluster is known to have stored. A
// gateway must not learn its CIDs just because a holder is down.
func (n *Node) gatewaysFor(ctx context.Context, o *openNode, pin api.Pin) *peerfetch.Gateways {
	if !n.gateways.Any() || pin.ShardOf != "" || pin.Sharding.Complete() {
		return nil
	}
	if pinned, err := o.hasRecord(ctx, pin.Cid.Cid, pin.Mode); pinned || err != nil {
		return nil
	}
	return n.gateways
}

// askAllMembers searches until a member sends one of the blocks, all have denied having them, or ctx ends.
func (n *Node) askAllMembers(ctx context.Context, wanted []cid.Cid) peerfetch.Finding {
	if n.members == nil {
		return peerfetch.Finding{Denied: true}
	}
	for pause := backoff.New(peerfetch.BitswapHeadStart, memberSearchDelay); ; {
		found := n.searcher.Search(ctx, n.peers.memberIDs(), wanted, peerfetch.BitswapHeadStart)
		if found.Block != nil || found.Denied || !pause.Wait(ctx) {
			return found
		}
	}
}

// gatewaySearch asks the source gateways for the pending blocks of a silent bitswap session, which goes on
// meanwhile. So a gateway that does not deliver delays nothing.
type gatewaySearch struct {
	fetch   *fetch
	enabled bool
	due     <-chan time.Time
	found   chan cid.Cid       // nil unless a search is running
	cancel  context.CancelFunc // nil until the first search
	running sync.WaitGroup
	since   sessionState // when the silence began
}

// sessionState changes whenever a session requests or receives a block.
type sessionState struct {
	pending, inTransit int
	visited            uint64
}

// postpone starts a new period of silence, unless a limit has kept the session from requesting anything.
func (s *gatewaySearch) postpone() {
	visited, _ := s.fetch.walk.Progress()
	now := sessionState{len(s.fetch.pending), s.fetch.inTransit(), visited}
	if !s.enabled || now == s.since {
		return
	}
	s.since = now
	if s.found != nil {
		if s.stop(); !s.fetch.onGateway.Defined() {
			s.fetch.gateways.Release()
		}
	}
	switch {
	case s.due != nil || s.fetch.bitswapWon:
		s.due = time.After(min(peerfetch.BitswapPatience, s.fetch.node.config.StallTimeout/4))
	case s.fetch.atRoot(): // bitswap had its head start in rootBatcher
		s.due = time.After(0)
	default:
		s.due = time.After(peerfetch.BitswapHeadStart)
	}
}

// start asks the gateways once all members have denied having the blocks. If one has any, memberSearch finds it.
func (s *gatewaySearch) start(ctx context.Context) {
	f, found := s.fetch, make(chan cid.Cid, 1)
	wanted := slices.Collect(maps.Values(f.pending))
	ctx, s.cancel = context.WithCancel(ctx)
	s.found = found
	s.running.Go(func() {
		if !f.node.askAllMembers(ctx, wanted).Denied {
			return
		}
		if c := f.gateways.Find(ctx, wanted, f.root); c.Defined() {
			found <- c
		}
	})
}

// stop ends the search, so that the fetch can use its reader. A request goes on, because a gateway may take longer
// than a session lasts.
func (s *gatewaySearch) stop() {
	if s.found != nil {
		s.cancel()
		s.running.Wait()
		s.found = nil
	}
}

// rootPatience returns how long a batch of roots waits for bitswap. Fetches ask the gateways only afterwards.
func (n *Node) rootPatience() time.Duration {
	if n.gateways.Any() {
		return peerfetch.BitswapHeadStart
	}
	return rootTimeout
}
