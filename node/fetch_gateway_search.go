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
		found := n.members.Search(ctx, n.peers.memberIDs(), wanted, peerfetch.BitswapHeadStart)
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
}

// postpone starts a new period of silence.
func (s *gatewaySearch) postpone() {
	if !s.enabled {
		return
	}
	switch s.stop(); {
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
		if c := f.gateways.Find(ctx, wanted); c.Defined() {
			found <- c
		}
	})
}

// stop ends the search, so that the fetch can use its reader.
func (s *gatewaySearch) stop() {
	if s.found != nil {
		s.cancel()
		s.running.Wait()
		if s.found = nil; !s.fetch.onGateway.Defined() {
			s.fetch.gateways.Release()
		}
	}
}

// rootPatience returns how long a batch of roots waits for bitswap. Fetches ask the gateways only afterwards.
func (n *Node) rootPatience() time.Duration {
	if n.gateways.Any() {
		return peerfetch.BitswapHeadStart
	}
	return rootTimeout
}
