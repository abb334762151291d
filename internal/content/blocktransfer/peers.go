package blocktransfer

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// Peers fetches blocks from the other members.
type Peers struct {
	// Up returns the other members that are not known to be down, and whether that is all of them.
	Up func() (up []peer.ID, all bool)
	// Fetch yields those of the requested blocks that a peer has.
	Fetch func(context.Context, peer.ID, []api.Cid) iter.Seq2[api.Block, error]
	// State, if set, asks a peer about one of its fetches.
	State func(context.Context, peer.ID, api.FetchQuery) (api.FetchState, error)
	// ByNode maps the ID of an IPFS node to the cluster peer that runs it, or to "" if that peer is
	// unknown or unavailable.
	ByNode func(peer.ID) peer.ID
	// Holders, if set, returns the peers to which a CID or its shard is allocated, or nil if they are unknown.
	Holders func(api.Cid) []peer.ID
	// Stripes, if set, starts a read of related blocks from erasure-coded stripes.
	Stripes func() StripeReader
	// Uncoded, if set, reports whether a CID is pinned without stripes.
	Uncoded func(cid.Cid) bool
	// LostShards, if set, lists unavailable shards that may have a block below root.
	LostShards func(c, root cid.Cid) string
	// Health, if set, says in which order to ask the peers.
	Health *sickness.Table
	// Root, if defined, is the root of what sessions read. Otherwise their first block is.
	Root cid.Cid
}

// FromNode fetches blocks from the cluster peer that runs the given IPFS node, and yields those of
// wanted that it has. The error code is not_found if that peer is down.
func (p Peers) FromNode(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	if from := p.ByNode(node); from != "" {
		return p.fetch(ctx, from, wanted)
	}
	return func(yield func(blocks.Block, error) bool) {
		yield(nil, api.Errorf(api.CodeNotFound, "IPFS node %s belongs to no available peer", node))
	}
}

// StateOfNode asks the cluster peer that runs the given IPFS node about a fetch. A peer that is down is idle.
func (p Peers) StateOfNode(ctx context.Context, node peer.ID, of api.FetchQuery) (api.FetchState, error) {
	if id := p.ByNode(node); id != "" && p.State != nil {
		return p.State(ctx, id, of)
	}
	return api.FetchState{}, nil
}

// NewSession returns a function that fetches related blocks, such as those of one file, trying the
// last successful peer first and then the others in searchOrder. Blocks arrive in any order, and an
// error ends the sequence. Its code is CodeNotFound only if every peer confirmed that it lacks a block.
func (p Peers) NewSession() func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error] {
	r := &session{peers: p, root: p.Root}
	if p.Stripes != nil {
		r.stripes = p.Stripes()
	}
	return r.read
}

type session struct {
	peers    Peers
	stripes  StripeReader // may be nil
	striped  atomic.Bool  // the stripes are tried first
	searches atomic.Int64

	mu      sync.Mutex
	root    cid.Cid
	source  peer.ID   // the peer that had the last blocks, if any
	holders []peer.ID // of the last pinned CID that was searched for, usually the root of the read
	earlier []peer.ID // former sources, to which a read of shards often returns

	chosen  time.Time // when source was last found, or compared with the other holders
	returns int       // searches for a nearer holder
}

const (
	// maxEarlier limits session.earlier.
	maxEarlier = 3
	// maxDoublings limits the pause between two searches for a nearer holder, which starts at groupTimeout.
	maxDoublings = 5
)

func (r *session) read(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		for q := (&request{missing: slices.Clone(wanted), yield: yield}); len(q.missing) > 0; {
			if r.striped.Load() && !q.triedStripes && ctx.Err() == nil {
				r.fromStripes(ctx, q)
				continue
			}
			tried := r.last()
			if len(q.missing) == len(wanted) && (r.peers.avoids(tried) || r.seeksNearer()) {
				tried = "" // search once per request for a better source
			}
			if tried != "" && (q.lost == nil || q.elsewhere) {
				r.fromSource(ctx, q, tried)
			}
			if len(q.missing) == 0 {
				return
			}
			if err := r.findNext(ctx, q, tried); err != nil {
				yield(nil, err)
				return
			}
		}
	}
}

// fromSource asks one peer for the missing blocks. It gives up on one that hangs, unless a search has found no better.
func (r *session) fromSource(ctx context.Context, q *request, source peer.ID) {
	if r.peers.Health != nil && !r.peers.avoids(source) {
		var stop func()
		ctx, stop = r.peers.Health.Watch(ctx, source)
		defer stop()
	}
	for b, err := range r.peers.fetch(ctx, source, slices.Clone(q.missing)) {
		if err != nil || !q.emit(b) {
			return // other peers may have the rest
		}
	}
}

// holdersFor returns the peers that are likely to have a block.
func (r *session) holdersFor(c cid.Cid) []peer.ID {
	var allocated []peer.ID
	if r.peers.Holders != nil {
		allocated = r.peers.Holders(api.NewCid(c))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.root = cmp.Or(r.root, c)
	if len(allocated) > 0 && !slices.Equal(allocated, r.holders) {
		r.holders = allocated
		return allocated
	}
	return slices.Concat(r.holders, r.earlier)
}

func (r *session) last() peer.ID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.source
}

func (r *session) remember(source peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.source != "" && !slices.Contains(r.earlier, r.source) {
		r.earlier = append(r.earlier[max(0, len(r.earlier)+1-maxEarlier):], r.source)
	}
	r.source, r.chosen = source, time.Now()
}

// seeksNearer reports whether to search again because the source is a holder and another is nearer. The pause
// between such searches doubles, because each waits for a holder that may still be silent.
func (r *session) seeksNearer() bool {
	r.mu.Lock()
	source, holders := r.source, r.holders
	due := r.peers.Health != nil && time.Since(r.chosen) >= groupTimeout<<min(r.returns, maxDoublings) && slices.Contains(holders, source)
	if due {
		r.chosen = time.Now()
	}
	r.mu.Unlock()
	if !due {
		return false
	}
	up, _ := r.peers.Up()
	holders = slices.DeleteFunc(slices.Clone(holders), func(id peer.ID) bool { return id != source && !slices.Contains(up, id) })
	if slices.Contains(r.peers.Health.Order(holders)[0], source) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.returns++
	return true
}

// fetch yields verified blocks from one peer. A block that was not requested is an error.
func (p Peers) fetch(ctx context.Context, from peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		list, asked := make([]api.Cid, 0, len(wanted)), make(map[api.Cid]bool, len(wanted))
		for _, c := range wanted {
			list = append(list, api.NewCid(c))
			asked[api.NewCid(c)] = true
		}
		for sent, err := range p.Fetch(ctx, from, list) {
			var b blocks.Block
			if err == nil {
				b, err = verify(from, sent, asked)
				delete(asked, sent.Cid) // so that a peer cannot repeat a block forever
			}
			if errors.Is(err, errHashMismatch) && len(wanted) > 1 && p.confirmCorrupt(ctx, from, sent.Cid) {
				continue
			}
			if !yield(b, err) || err != nil {
				return
			}
		}
	}
}

var errHashMismatch = errors.New("content does not match the CID")

// confirmCorrupt requests a corrupt block again on its own, which makes the peer verify it. If the
// peer then reports it missing, the block was corrupt on that peer's disk, and the peer's other
// blocks can still be used.
func (p Peers) confirmCorrupt(ctx context.Context, from peer.ID, c api.Cid) bool {
	for range p.Fetch(ctx, from, []api.Cid{c}) {
		return false
	}
	return ctx.Err() == nil
}

func verify(from peer.ID, sent api.Block, asked map[api.Cid]bool) (blocks.Block, error) {
	if !asked[sent.Cid] {
		return nil, api.Errorf(api.CodeInternal, "peer %s sent block %s, which was not requested", from, sent.Cid)
	}
	sum, err := sent.Cid.Prefix().Sum(sent.Data)
	if err != nil {
		return nil, err
	}
	if !sum.Equals(sent.Cid.Cid) {
		return nil, api.Errorf(api.CodeInternal, "peer %s sent block %s: %w", from, sent.Cid, errHashMismatch)
	}
	return blocks.NewBlockWithCid(sent.Data, sent.Cid.Cid)
}

// Candidates returns the other members that are not known to be down, and whether that is all of
// them. A member without a report yet is included.
func Candidates(self peer.ID, members []peer.ID, views []api.PeerView) (up []peer.ID, all bool) {
	all = len(members) > 0 // an empty list means that the membership is not known yet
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
