package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
)

// memberAnswerTime is how long a silent member can delay the request to the gateways.
const memberAnswerTime = time.Second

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

// start asks the gateways unless a member has one of the blocks. memberSearch then finds that member.
func (s *gatewaySearch) start(ctx context.Context) {
	f, found := s.fetch, make(chan cid.Cid, 1)
	wanted := slices.Collect(maps.Values(f.pending))
	ctx, s.cancel = context.WithCancel(ctx)
	s.found = found
	s.running.Go(func() {
		if n := f.node; n.members != nil {
			short, cancel := context.WithTimeout(ctx, memberAnswerTime)
			defer cancel()
			if n.members.Search(short, n.peers.memberIDs(), wanted, peerfetch.BitswapHeadStart).Block != nil {
				return
			}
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
