package decode

import (
	"cmp"
	"math"
	"slices"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// cost orders the stored blocks by how soon they can be had.
type cost int

const (
	arrived cost = iota
	requested
	unrequested
	delayed // its peer is slow
	unavailable
)

func (t *transfer) cost(r ref) cost {
	a := t.arrival(r)
	switch ended := a != nil && a.ended(); {
	case ended && a.block != nil:
		return arrived
	case ended && !a.abandoned, len(t.sources[r.position]) == 0:
		return unavailable
	case t.slow[r.position]:
		return delayed
	case a != nil:
		return requested
	}
	return unrequested
}

// plan says how to get one block.
type plan struct {
	cost     cost      // the highest among the blocks that it uses
	needs    []ref     // those that have not arrived; with a slow peer, also the alternatives
	segments []segment // none if the block is read from its own shard
	lost     []ref     // if it is unavailable, the blocks that make it so
}

// segment is a range that is decoded from the shards at k positions.
type segment struct {
	from, to  int64
	positions []int
}

func (t *transfer) plan(r ref) plan {
	direct := plan{cost: t.cost(r), needs: []ref{r}}
	if direct.cost < delayed {
		return direct
	}
	decoded := t.planDecoding(r)
	if direct.cost == delayed && decoded.cost >= delayed {
		direct.needs = append(direct.needs, decoded.needs...)
		return direct
	}
	return decoded
}

// planDecoding selects k source shards again at each block boundary.
func (t *transfer) planDecoding(r ref) (p plan) {
	for from, to := t.span(r); from < to; {
		options, next := t.optionsAt(from, r.position), segment{from: from, to: to}
		worst := options[t.data-1].cost
		if p.cost = max(p.cost, worst); worst == unavailable {
			p = plan{cost: unavailable, lost: []ref{r}}
		}
		for i, o := range options {
			switch {
			case worst == unavailable && o.cost == unavailable:
				p.lost = append(p.lost, o.ref)
			case worst == unavailable:
			case i < t.data || worst == delayed && o.cost == delayed:
				if next.to, next.positions = min(next.to, o.end), append(next.positions, o.position); o.cost != arrived {
					p.needs = append(p.needs, o.ref)
				}
			}
		}
		if worst == unavailable {
			break
		}
		p.segments, from = append(p.segments, next), next.to
	}
	return p
}

// option is what a shard has at some offset.
type option struct {
	ref
	cost cost
	end  int64
}

// optionsAt returns the options of all shards but one, the cheapest first.
func (t *transfer) optionsAt(offset int64, except int) []option {
	options := make([]option, 0, len(t.shards))
	for position, shard := range t.shards {
		o := option{ref: ref{position: position}, cost: arrived, end: math.MaxInt64} // padding
		switch {
		case position == except:
			continue
		case shard == nil:
			o.cost = unavailable
		case offset < shard.length():
			o.index = shard.at(offset)
			o.cost, o.end = t.cost(o.ref), shard.offsets[o.index+1]
		}
		options = append(options, o)
	}
	slices.SortStableFunc(options, func(a, b option) int {
		return cmp.Or(cmp.Compare(a.cost, b.cost), cmp.Compare(t.rank[a.position], t.rank[b.position]))
	})
	return options
}

// execute returns the block of a plan whose blocks have all arrived.
func (t *transfer) execute(w want, p plan) (_ blocks.Block, err error) {
	if t.cost(w.ref) == arrived {
		return blocks.NewBlockWithCid(t.arrival(w.ref).block.RawData(), w.cid)
	}
	from, to := t.span(w.ref)
	data, pieces := make([]byte, 0, to-from), make([][]byte, len(t.shards))
	for _, s := range p.segments {
		clear(pieces)
		for _, position := range s.positions {
			if pieces[position], err = t.piece(position, s.from, s.to); err != nil {
				return nil, err
			}
		}
		pieces[w.position] = data[len(data):] // the codec uses the capacity
		if err := t.reconstruct(pieces, w.position); err != nil {
			return nil, api.Errorf(api.CodeInternal, "decode block %s: %w", w.cid, err)
		}
		data = append(data, pieces[w.position]...)
	}
	if sum, err := w.cid.Prefix().Sum(data); err != nil || sum != w.cid {
		return nil, api.Errorf(api.CodeInternal, "cannot decode block %s of shard %s: %w; bring that peer back, or add the content again",
			w.cid, t.decoder.describe(t.of, w.position), ErrParity)
	}
	return blocks.NewBlockWithCid(data, w.cid)
}
