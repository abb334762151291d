package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
)

// memberSearchDelay is how long bitswap may deliver nothing before a fetch asks every member
// directly. Bitswap reaches only the members that are connected.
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
	if !s.enabled {
		return
	}
	f := s.fetch
	delay := min(memberSearchDelay, f.node.config.StallTimeout/4)
	if _, root := f.pending[dag.Key(f.root)]; root && f.node.peers.hasDistant() {
		delay = 0 // bitswap had its time in rootBatcher
	}
	s.due, s.result = time.After(delay), nil
}

func (s *memberSearch) start(ctx context.Context) {
	n, result := s.fetch.node, make(chan peerfetch.Finding, 1)
	wanted := slices.Collect(maps.Values(s.fetch.pending))
	s.result = result
	s.running.Go(func() {
		all := n.peers.memberIDs()
		found := n.searcher.Search(ctx, all, wanted, n.config.StallTimeout/4)
		if found.Block == nil && !found.Denied && ctx.Err() == nil {
			n.peers.demand.add(n.members.LeftToBitswap(all))
		}
		result <- found
	})
}

// leavesRootToSearch reports whether a round does not ask the holders for the root. They have been asked in
// rootBatcher or by an earlier search, and memberSearch asks them again together with the roots of other fetches.
func (f *fetch) leavesRootToSearch(first bool) bool {
	return f.atRoot() && (first || f.denied && f.node.peers.hasDistant())
}

// demandHolders asks for connections to the holders and the receiver, because bitswap asks only connected nodes.
// It then sends them every want of this node, so a root that may be nowhere connects only those that need it.
func (f *fetch) demandHolders() {
	ids := idsOf(f.holders)
	if f.receiver != "" {
		ids = append(ids, f.receiver)
	}
	if f.atRoot() {
		ids = f.node.members.LeftToBitswap(ids)
	}
	f.node.peers.demand.add(ids)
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
