package blocktransfer

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Lenders are the other peers.
type Lenders struct {
	// Up are those that can be asked now; all says that there are no others.
	Up func() (up []peer.ID, all bool)
	// Ask yields what one has of the blocks that are asked for.
	Ask func(context.Context, peer.ID, []api.Cid) iter.Seq2[api.Block, error]
	// WithNode is the one whose IPFS node has an ID; "": none that can be asked now.
	WithNode func(peer.ID) peer.ID
}

// OfNode yields what the peer with an IPFS node has of some blocks.
func (l Lenders) OfNode(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	if from := l.WithNode(node); from != "" {
		return l.ask(ctx, from, wanted)
	}
	return func(yield func(blocks.Block, error) bool) {
		yield(nil, api.Errorf(api.CodeUnavailable, "IPFS node %s is of no peer that can be asked now", node))
	}
}

// Reading returns a way to read blocks that belong together, such as those of one
// file: who had the last ones is asked for the next. Blocks come in any order. An
// error ends them; its code is not_found when every peer has said that it does
// not have a block.
func (l Lenders) Reading() func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error] {
	r := &reading{lenders: l}
	return r.read
}

type reading struct {
	lenders Lenders

	mu     sync.Mutex
	lender peer.ID // who had the last blocks; "": nobody yet
}

func (r *reading) read(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		missing := slices.Clone(wanted)
		give := func(b blocks.Block) bool {
			missing = slices.DeleteFunc(missing, b.Cid().Equals)
			return yield(b, nil)
		}
		for len(missing) > 0 {
			if lender := r.last(); lender != "" {
				for b, err := range r.lenders.ask(ctx, lender, slices.Clone(missing)) {
					if err != nil {
						break // others may have the rest
					}
					if !give(b) {
						return
					}
				}
			}
			if len(missing) == 0 {
				return
			}
			b, lender, err := r.lenders.search(ctx, missing[0])
			if err != nil {
				yield(nil, err)
				return
			}
			r.remember(lender)
			if !give(b) {
				return
			}
		}
	}
}

func (r *reading) last() peer.ID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lender
}

func (r *reading) remember(lender peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lender = lender
}

// ask yields what a peer sends of what it was asked for; anything else is an error.
func (l Lenders) ask(ctx context.Context, from peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		list, asked := make([]api.Cid, 0, len(wanted)), make(map[api.Cid]bool, len(wanted))
		for _, c := range wanted {
			list = append(list, api.NewCid(c))
			asked[api.NewCid(c)] = true
		}
		for sent, err := range l.Ask(ctx, from, list) {
			var b blocks.Block
			if err == nil {
				b, err = verified(from, sent, asked)
				delete(asked, sent.Cid) // nobody may send one for ever
			}
			if errors.Is(err, errOtherBytes) && len(wanted) > 1 && l.damaged(ctx, from, sent.Cid) {
				continue
			}
			if !yield(b, err) || err != nil {
				return
			}
		}
	}
}

var errOtherBytes = errors.New("its bytes are others")

// damaged asks a peer for one block again that it sent wrong, which it then compares with the CID
// itself. It says whether the peer no longer has it: then the others of its blocks may be good.
func (l Lenders) damaged(ctx context.Context, from peer.ID, c api.Cid) bool {
	for range l.Ask(ctx, from, []api.Cid{c}) {
		return false
	}
	return ctx.Err() == nil
}

func verified(from peer.ID, sent api.Block, asked map[api.Cid]bool) (blocks.Block, error) {
	if !asked[sent.Cid] {
		return nil, api.Errorf(api.CodeInternal, "peer %s sent block %s, which it was not asked for", from, sent.Cid)
	}
	sum, err := sent.Cid.Prefix().Sum(sent.Data)
	if err != nil {
		return nil, err
	}
	if !sum.Equals(sent.Cid.Cid) {
		return nil, api.Errorf(api.CodeInternal, "peer %s sent block %s: %w", from, sent.Cid, errOtherBytes)
	}
	return blocks.NewBlockWithCid(sent.Data, sent.Cid.Cid)
}

// search asks all peers at once and takes the block of the first that has it.
func (l Lenders) search(ctx context.Context, c cid.Cid) (blocks.Block, peer.ID, error) {
	type answer struct {
		from  peer.ID
		block blocks.Block // nil: it does not have it
		err   error
	}
	ctx, cancel := context.WithCancel(ctx)
	peers, all := l.Up()
	answers := make(chan answer, len(peers))
	var asked sync.WaitGroup
	defer asked.Wait()
	defer cancel()
	for _, from := range peers {
		asked.Go(func() {
			a := answer{from: from}
			for a.block, a.err = range l.ask(ctx, from, []cid.Cid{c}) {
				break
			}
			answers <- a
		})
	}
	var unknown error
	if !all {
		unknown = errors.New("some peers are down")
	}
	for range peers {
		a := <-answers
		if a.err == nil && a.block != nil {
			return a.block, a.from, nil
		}
		if a.err != nil {
			unknown = a.err
		}
	}
	if unknown != nil {
		return nil, "", api.Errorf(api.CodeUnavailable, "whether the cluster has block %s is not known now: %w", c, unknown)
	}
	return nil, "", api.Errorf(api.CodeNotFound, "no peer of the cluster has block %s", c)
}

// Candidates returns the other members that are not known to be down, and whether that is all of
// them. A member without a report yet is included.
func Candidates(self peer.ID, members []peer.ID, views []api.PeerView) (up []peer.ID, all bool) {
	all = len(members) > 0 // otherwise the membership is not known yet
	for _, id := range members {
		down := slices.ContainsFunc(views, func(v api.PeerView) bool { return v.Report.Peer == id && v.State.Lost() })
		switch {
		case id == self:
		case down:
			all = false
		default:
			up = append(up, id)
		}
	}
	return up, all
}

// PeerOfNode returns the peer that runs an IPFS node, or "" if it is unknown or lost.
func PeerOfNode(views []api.PeerView, node peer.ID) peer.ID {
	for _, v := range views {
		if v.Report.IPFS == node && !v.State.Lost() {
			return v.Report.Peer
		}
	}
	return ""
}
