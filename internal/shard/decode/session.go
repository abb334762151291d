package decode

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Locate returns coded shards that have some of the blocks, or none if no stripe is known to have any. The shards
// in except have been tried, and do not end its search.
type Locate func(_ context.Context, _ []cid.Cid, except map[api.Cid]bool) []api.Cid

// Session reads related blocks, which are usually in the same stripe. It is safe for concurrent use.
type Session struct {
	decoder *Decoder
	locate  Locate

	mu     sync.Mutex
	recent [2]*Stripe
}

// NewSession returns a Session that calls locate for blocks that are not in its last stripes.
func (d *Decoder) NewSession(locate Locate) *Session { return &Session{decoder: d, locate: locate} }

// Read delivers those of the blocks that are in stripes, until deliver returns false. It omits other blocks without
// an error. An error with the reason incomplete names the lost shards.
func (s *Session) Read(ctx context.Context, wanted []cid.Cid, deliver func(blocks.Block) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := reading{wanted: wanted, delivered: map[cid.Cid]bool{}, tried: map[api.Cid]bool{}, deliver: func(b blocks.Block) {
		if !deliver(b) {
			cancel()
		}
	}}
	s.mu.Lock()
	recent := s.recent
	s.mu.Unlock()
	for _, from := range recent {
		if from != nil && !from.stale() {
			r.read(ctx, from)
		}
	}
	located := map[api.Cid]bool{}
	for {
		before := len(located)
		s.readLocated(ctx, &r, located)
		if len(r.missing()) == 0 {
			return nil
		}
		if r.err == nil || len(located) == before { // otherwise the stripes of another pin may have the same blocks
			return r.err
		}
	}
}

// readLocated reads from the stripes whose shards are not in located yet, and adds those.
func (s *Session) readLocated(ctx context.Context, r *reading, located map[api.Cid]bool) {
	unlocated, except := r.missing(), maps.Clone(located)
	for before := 0; len(unlocated) > 0 && len(unlocated) != before && ctx.Err() == nil; {
		before = len(unlocated)
		for _, of := range s.decoder.stripesOf(s.locate(ctx, unlocated[:min(before, maxRequest)], except)) {
			if except[of.Shards[0]] {
				continue
			}
			for _, shard := range of.Shards {
				located[shard] = true
			}
			from, err := s.decoder.Open(ctx, of)
			if err != nil {
				r.err = cmp.Or(r.err, err)
				continue
			}
			s.remember(from)
			if r.read(ctx, from); len(r.missing()) == 0 {
				return
			}
			r.err, unlocated = cmp.Or(r.err, from.errUnlisted()), slices.DeleteFunc(unlocated, from.has)
		}
	}
}

func (s *Session) remember(from *Stripe) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.recent[0] != from {
		s.recent = [2]*Stripe{from, s.recent[0]}
	}
}

// stripesOf returns the distinct stripes of shards.
func (d *Decoder) stripesOf(shards []api.Cid) (stripes []api.Stripe) {
	for _, id := range shards {
		if slices.ContainsFunc(stripes, func(s api.Stripe) bool { return slices.Contains(s.Shards, id) }) {
			continue
		}
		if pin, _, _ := d.deps.Pin(id.Cid); pin.Stripe != nil { // it may just have been unpinned
			stripes = append(stripes, *pin.Stripe)
		}
	}
	return stripes
}

// reading is one call of Session.Read.
type reading struct {
	wanted    []cid.Cid
	deliver   func(blocks.Block)
	delivered map[cid.Cid]bool
	tried     map[api.Cid]bool // by first shard
	err       error
}

func (r *reading) missing() []cid.Cid {
	return slices.DeleteFunc(slices.Clone(r.wanted), func(c cid.Cid) bool { return r.delivered[c] })
}

func (r *reading) read(ctx context.Context, from *Stripe) {
	var wants []want
	for _, c := range r.missing() {
		if at, found := from.find(c); found {
			wants = append(wants, want{at, c})
		}
	}
	if len(wants) == 0 || r.tried[from.of.Shards[0]] {
		return
	}
	r.tried[from.of.Shards[0]] = true
	r.err = cmp.Or(r.err, from.read(ctx, wants, func(b blocks.Block) {
		if !r.delivered[b.Cid()] {
			r.delivered[b.Cid()] = true
			r.deliver(b)
		}
	}))
}

// Block reads one block of the given coded shards. Unless their stripe is open, it first tries direct, which
// needs no manifests.
func (d *Decoder) Block(ctx context.Context, c cid.Cid, shards []api.Cid, direct func(context.Context) (blocks.Block, error)) (found blocks.Block, _ error) {
	if !slices.ContainsFunc(d.stripesOf(shards), func(s api.Stripe) bool { return d.stripes.get(s.Shards[0]) != nil }) {
		brief, cancel := context.WithTimeout(ctx, d.latency.patience())
		defer cancel()
		if b, err := direct(brief); err == nil {
			return b, nil
		}
	}
	session := d.NewSession(func(context.Context, []cid.Cid, map[api.Cid]bool) []api.Cid { return shards })
	err := session.Read(ctx, []cid.Cid{c}, func(b blocks.Block) bool { found = b; return true })
	if found == nil && err == nil {
		return direct(ctx)
	}
	return found, err
}
