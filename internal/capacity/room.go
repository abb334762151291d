package capacity

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// collectionWait is how long parts of pins wait for a collection of garbage to make room.
	// Where the node sees nothing to collect there is none.
	collectionWait = 30 * time.Minute
	// triedAgain ends the reason of each pin that was given up.
	triedAgain = ". What was fetched of it is given up; it is tried again by itself when there is room"
)

// room decides which pins a peer gives up that find no space on its disk, and when it takes
// them up again. Garbage is the node's to collect. It belongs to one goroutine.
type room struct {
	deps Deps

	count   uint64    // of collections, at the last look
	lacking time.Time // since when parts of pins wait for space, or since one was given up
	lacked  time.Time // the last look that saw such parts
	cleared time.Time // by the wall clock: the first look after a collection since lacking; zero: there was none
	litters bool      // a pin was given up since the last collection
	was     uint64    // bytes that were free when all that was given up was gone, or when one was tried all the same

	needs  map[cid.Cid]need // of pins that were given up
	trying []cid.Cid        // that were taken up together
}

// need is how much must be free before a pin is tried again.
type need struct {
	bytes uint64
	sized bool // a holder has told the size of the pin
}

// see takes in how much is free, and whether parts of pins wait for more.
func (r *room) see(free uint64, lacks bool) {
	if lacks {
		if time.Since(r.lacked) > collectionWait { // less is the time of an attempt
			r.lacking, r.cleared = time.Now(), time.Time{}
		}
		r.lacked = time.Now()
	}
	if r.was == 0 { // the peer has just started, and what it gave up before is gone
		r.was = max(free, 1)
	}
	count := r.deps.Collections()
	if count == r.count {
		return
	}
	if r.count = count; r.litters {
		r.litters, r.was = false, max(free, 1)
	}
	if r.cleared.IsZero() {
		r.cleared = r.deps.Wall()
	}
}

// giveUpOne gives up the pin that holds the most space, when one was tried in vain since garbage
// was collected. The others may find room then, so the next one has to wait for the next
// collection. What was here as a whole, and lacks some blocks, is not given up.
func (r *room) giveUpOne(parts []api.PinInfo) (*api.PinInfo, error) {
	late := time.Since(r.lacking) > collectionWait
	slices.SortFunc(parts, func(a, b api.PinInfo) int { return cmp.Compare(b.Bytes, a.Bytes) })
	for i, info := range parts {
		if !late && (r.cleared.IsZero() || !info.Timestamp.After(r.cleared)) {
			continue
		}
		given, err := r.deps.GiveUp(info.Cid.Cid, "this peer has no room for it"+triedAgain)
		if err != nil {
			return nil, err
		}
		if given {
			r.lacking, r.cleared, r.litters = time.Now(), time.Time{}, true
			r.deps.Littered()
			return &parts[i], nil
		}
	}
	return nil, nil
}

// takeUp tries pins again that were given up: as many as fit together, and no others before
// these are pinned or have failed.
func (r *room) takeUp(ctx context.Context, idle []api.PinInfo, free uint64) error {
	r.trying = slices.DeleteFunc(r.trying, func(c cid.Cid) bool {
		now, known, err := r.deps.Status(c)
		return err == nil && (!known || !now.Status.Match(api.StatusPinQueued|api.StatusPinning))
	})
	if len(r.trying) > 0 {
		return nil
	}
	if len(r.needs) > 2*len(idle)+1024 {
		clear(r.needs) // most of them are pinned, or gone
	}
	var least *api.PinInfo // of those that do not fit
	left := free
	for i, info := range idle {
		if info.ErrorCode != api.CodeNoSpace {
			continue
		}
		if ctx.Err() != nil {
			return nil
		}
		bytes := r.needOf(ctx, info, free)
		if bytes > left {
			if least == nil || bytes < r.needOf(ctx, *least, 0) {
				least = &idle[i]
			}
			continue
		}
		left -= bytes
		if err := r.try(info.Cid.Cid, bytes); err != nil {
			return err
		}
	}
	// A pin may need less than its size, as others have some of its blocks. So one is tried
	// whenever there is a quarter more than there was.
	if len(r.trying) > 0 || least == nil || free <= r.was+r.was/4 {
		return nil
	}
	r.was = free
	r.trying = append(r.trying, least.Cid.Cid) // it needs no more than was thought if that is in vain
	_, err := r.deps.Retry(least.Cid.Cid)
	return err
}

// try makes a pin due. If that is in vain it needs more than was thought.
func (r *room) try(c cid.Cid, bytes uint64) error {
	r.needs[c] = need{bytes + bytes/4, r.needs[c].sized}
	r.trying = append(r.trying, c)
	_, err := r.deps.Retry(c)
	return err
}

// needOf is how much must be free for a pin: what its size takes, if a holder knows that, and
// else more than this peer had of it. Holders are asked once, when the pin may fit.
func (r *room) needOf(ctx context.Context, info api.PinInfo, free uint64) uint64 {
	known, asked := r.needs[info.Cid.Cid]
	if !asked && info.Bytes < free {
		if size := r.deps.Size(ctx, info.Cid); size > 0 {
			known = need{(&allocator.Request{Bytes: size}).Room(), true}
		}
		r.needs[info.Cid.Cid] = known
	}
	if known.sized {
		return known.bytes
	}
	return max(known.bytes, (&allocator.Request{Bytes: info.Bytes, More: true}).Room())
}
