package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
)

// memberSearchDelay is how long bitswap may deliver nothing before a fetch asks every member
// directly. Bitswap does not reach a member whose IPFS port is closed.
const memberSearchDelay = 3 * time.Second

// memberSearch asks every member for the pending blocks of a silent session. The session goes on
// meanwhile, because ending it would cancel its lookup in the DHT.
type memberSearch struct {
	fetch   *fetch
	enabled bool
	due     <-chan time.Time
	result  chan peerfetch.Finding // nil unless a search of the current silence is running
	running sync.WaitGroup

	gateways gatewaySearch // during the same silence
}

// postpone starts a new period of silence.
func (s *memberSearch) postpone() {
	s.gateways.postpone()
	if s.enabled {
		s.due, s.result = time.After(min(memberSearchDelay, s.fetch.node.config.StallTimeout/4)), nil
	}
}

func (s *memberSearch) start(ctx context.Context) {
	n, result := s.fetch.node, make(chan peerfetch.Finding, 1)
	wanted := slices.Collect(maps.Values(s.fetch.pending))
	s.result = result
	s.running.Go(func() { result <- n.members.Search(ctx, n.peers.memberIDs(), wanted, n.config.StallTimeout/10) })
}

// useFinding records the result of a search. If a member has sent a block, it returns errNextRound,
// and that round begins with this member.
func (f *fetch) useFinding(ctx context.Context, found peerfetch.Finding) error {
	if f.denied, f.supplier = found.Denied, found.From; found.Block == nil {
		return nil
	}
	f.buffered.add(len(found.Block.RawData()))
	if err := f.store(ctx, []blocks.Block{found.Block}, true); err != nil {
		return err
	}
	return errNextRound
}

// unlessDenied gives the error of a stalled or cancelled fetch the reason unanswered, unless every
// member has denied having the blocks. GC takes the other reasons as proof of that (INV-LINKED).
// It also adds what the source gateways answered.
func (f *fetch) unlessDenied(err error) error {
	err = sourcegateway.Explain(err, f.gateways.Problems())
	if f.denied || f.node.members == nil {
		return err
	}
	return api.Errorf(api.CodeOf(err), "%w; not all members have answered whether they have the content", err).Because(api.ReasonUnanswered)
}
