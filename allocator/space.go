package allocator

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/ipfs/go-cid"
)

// Room returns the free bytes that a replica needs, including storage overhead. If the size is only
// a lower bound the margin is larger, because slightly more space would probably not suffice either.
func (r *Request) Room() uint64 {
	if r.More {
		return r.Bytes + r.Bytes/4 + 1
	}
	return r.Bytes + r.Bytes/32
}

// maxBlockSize is an upper bound on the size of a block that peers exchange.
const maxBlockSize = 4 << 20

// Left returns the peer's free bytes minus those that it has yet to fetch.
func (c *Candidate) Left() uint64 { return c.Free - min(c.Free, c.Coming) }

// HasRoom reports whether the peer has, or can free, enough space for a new replica. Coming is only
// an estimate, so it is ignored for pins of about one block.
func (c *Candidate) HasRoom(r *Request) bool {
	space := r.Room()
	return space <= c.Left()+c.Garbage || space <= min(c.Free, maxBlockSize)
}

// supports reports whether the pin is within the peer's size limit and of a supported mode.
func (c *Candidate) supports(r *Request) bool {
	if r.Levels && c.NoLevels {
		return false
	}
	return c.Most == 0 || r.Bytes < c.Most || r.Bytes == c.Most && !r.More
}

// accepts reports whether the peer supports the pin and has space for it.
func (c *Candidate) accepts(r *Request) bool { return c.HasRoom(r) && c.supports(r) }

// maxAccepted returns the size in bytes of the largest pin that the peer can take without a GC.
func (c *Candidate) maxAccepted() uint64 {
	if c.Most == 0 {
		return c.Left()
	}
	return min(c.Left(), c.Most)
}

// needsGCFactor scales the weight of a peer that must run GC to fit the pin.
const needsGCFactor = 1.0 / 1000

// weightsFor returns each peer's placement weight for one pin: 0 if the peer cannot take it, and
// much lower than usual if it must run GC first.
func (p *Peers) weightsFor(r *Request) []float64 {
	if r.Room() <= p.fitsAll && !r.Levels { // fast path for nearly all pins
		return p.weights
	}
	out := slices.Clone(p.weights)
	for i := range p.all {
		switch c := &p.all[i]; {
		case !c.accepts(r):
			out[i] = 0
		case r.Room() > c.Free:
			out[i] *= needsGCFactor
		}
	}
	return out
}

// mayNotFit reports whether a pin of unknown size might not fit on peer i, in which case the caller
// should look up its size. A pin is no larger than the disk usage of its fullest holder, so this is
// rare while peers are under half full.
func (s *placement) mayNotFit(i int) bool {
	if s.Cid.Prefix().Codec == cid.Raw && s.all[i].maxAccepted() > maxBlockSize {
		return false
	}
	limit := uint64(0)
	for _, id := range s.Have {
		if holder, known := s.at[id]; known {
			limit = max(limit, s.all[holder].Used)
		}
	}
	return s.all[i].Most > 0 || limit > s.all[i].Left()
}

// Size describes the pin's size and the space it needs, for messages.
func (r *Request) Size() string {
	if r.More {
		return fmt.Sprintf("more than %s (needs at least %s free)", humanize.IBytes(r.Bytes), humanize.IBytes(r.Room()))
	}
	return fmt.Sprintf("%s (needs %s free)", humanize.IBytes(r.Bytes), humanize.IBytes(r.Room()))
}

// spaceDetails describes the peer's pending fetches or garbage, if any.
func (c *Candidate) spaceDetails() string {
	if c.Coming > 0 {
		return fmt.Sprintf(" with about %s still to fetch", humanize.IBytes(c.Coming))
	}
	if c.Garbage == 0 {
		return ""
	}
	return fmt.Sprintf(" and at most %s of garbage", humanize.IBytes(c.Garbage))
}

// emptiest returns the most free space on any eligible unchosen peer, and whether one of those
// peers lacks space for the pin.
func (s *placement) emptiest() (free uint64, lacks bool) {
	for i := range s.all {
		if c := &s.all[i]; !c.ineligible() && !s.has(i) && !s.HasSibling(c.ID) {
			free, lacks = max(free, c.Left()), lacks || !c.HasRoom(&s.Request)
		}
	}
	return free, lacks
}

// canPrefer reports whether a preferred peer can take the pin. Free space is not checked for a peer
// that the user named: it may already have most blocks, and otherwise it declines.
func (s *placement) canPrefer(i int) bool {
	return s.weights[i] > 0 || s.Peers.weights[i] > 0 && len(s.Prefer) > 0 && s.all[i].supports(&s.Request) && !s.HasSibling(s.all[i].ID)
}

// minLocalShare decides whether the peer that receives an add is preferred as a holder: its weight
// must be at least this fraction of its free space, and its free space at least this fraction of the mean.
const minLocalShare = 0.5

// canKeepLocal reports whether peer i should hold content added through it. It is false for a
// comparatively full or small peer, which would otherwise fill up first, or fail an add that fits
// elsewhere.
func (s *placement) canKeepLocal(i int) bool {
	free, peers := 0.0, 0.0
	for j := range s.all {
		if !s.all[j].ineligible() {
			free += float64(s.all[j].Free)
			peers++
		}
	}
	own := float64(s.all[i].Free)
	return s.weights[i] >= own*minLocalShare && own*peers >= free*minLocalShare
}
