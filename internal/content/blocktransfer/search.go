package blocktransfer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// groupTimeout is how long a search waits for a group of peers before it also asks the next.
const groupTimeout = 500 * time.Millisecond

// searchOrder divides the peers into the groups that a search asks in turn: the best holder, the other holders
// as the table orders them, the nearest peers that are not holders, and the rest. A peer in tried, which has just
// failed to supply the block, is among the rest. Avoided peers follow the others of their kind.
func (p Peers) searchOrder(up, holders []peer.ID, tried peer.ID) [][]peer.ID {
	var holding, others, rest, avoided []peer.ID
	for _, id := range up {
		switch {
		case id != tried && slices.Contains(holders, id):
			holding = append(holding, id)
		case p.avoids(id):
			avoided = append(avoided, id)
		case id == tried:
			rest = append(rest, id)
		default:
			others = append(others, id)
		}
	}
	table := cmp.Or(p.Health, new(sickness.Table))
	groups := table.Order(holding)
	if len(groups) > 0 && !p.avoids(groups[0][0]) {
		groups = slices.Replace(groups, 0, 1, groups[0][:1], groups[0][1:])
	}
	if ordered := table.Order(others); len(ordered) > 1 {
		groups, others = append(groups, ordered[0]), slices.Concat(ordered[1:]...)
	}
	groups = append(groups, append(others, rest...), avoided)
	return slices.DeleteFunc(groups, func(group []peer.ID) bool { return len(group) == 0 })
}

func (p Peers) avoids(id peer.ID) bool {
	return p.Health != nil && p.Health.Avoids(id, sickness.Blocks)
}

// answer is a peer's reply to a search.
type answer struct {
	from  peer.ID
	block blocks.Block // nil if the peer lacks it
	err   error
}

// search returns the first copy of a block that a peer sends. holders and tried are as in searchOrder.
func (p Peers) search(ctx context.Context, c cid.Cid, holders []peer.ID, tried peer.ID) (blocks.Block, peer.ID, error) {
	ctx, cancel := context.WithCancel(ctx)
	up, all := p.Up()
	groups := p.searchOrder(up, holders, tried)
	answers := make(chan answer, len(up))
	var asked sync.WaitGroup
	defer asked.Wait()
	defer cancel()
	var unknown error
	if !all {
		unknown = errors.New("some peers are down")
	}
	var next <-chan time.Time
	for waiting, late := 0, false; waiting > 0 || len(groups) > 0; {
		if len(groups) > 0 && (waiting == 0 || late) {
			for _, from := range groups[0] {
				asked.Go(func() { answers <- p.ask(ctx, from, c) })
			}
			waiting, groups, late, next = waiting+len(groups[0]), groups[1:], false, time.After(groupTimeout)
		}
		select {
		case <-next:
			late = true
		case a := <-answers:
			if waiting--; a.err != nil {
				unknown = a.err
			} else if a.block != nil {
				return a.block, a.from, nil
			}
		}
	}
	if unknown != nil {
		return nil, "", api.Errorf(api.CodeUnavailable, "cannot determine whether the cluster has block %s: %w", c, unknown)
	}
	return nil, "", api.Errorf(api.CodeNotFound, "no peer of the cluster has block %s", c)
}

func (p Peers) ask(ctx context.Context, from peer.ID, c cid.Cid) answer {
	for b, err := range p.fetch(ctx, from, []cid.Cid{c}) {
		return answer{from, b, err}
	}
	return answer{from: from}
}
