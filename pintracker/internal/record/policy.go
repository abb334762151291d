package record

import (
	"math/rand/v2"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// HandOver is between two questions whether a pin that moved may be dropped.
const HandOver = 10 * time.Second

// Policy says what becomes of records. It is pure but for the dice of Failed, which
// two goroutines must not throw at once.
type Policy struct {
	RetryMin  time.Duration // delay after the first failure, doubled with each further one
	RetryMax  time.Duration // longest of those delays
	DeadAfter uint64        // after so many failures a pin is retried only every DeadDelay
	DeadDelay time.Duration
	YoungFor  time.Duration // pins that are younger go before a backlog
	Rand      *rand.Rand    // for jitter
	Self      peer.ID       // whose records they are
	OneLane   func() bool   // reports whether all pins must wait in lane 0; nil: never
}

// lane is the lane in which a pin waits while it is fresh.
func (p *Policy) lane(pin api.Pin) uint8 {
	if p.OneLane != nil && p.OneLane() {
		return 0
	}
	return laneOf(pin)
}

// Converge decides what a record must become, given what the pinset asks of
// this peer now. No operation may be under way for the CID, except that a
// caller may compare only. It is level-triggered: it needs to know nothing of
// how things came to be.
func (p *Policy) Converge(rec Record, known bool, pin api.Pin, wanted bool, now int64) (Record, bool) {
	switch {
	case !wanted && !known:
		return rec, false
	case !wanted:
		return p.convergeAway(rec, now)
	case !known:
		return p.queued(Record{}, pin, now), true
	}
	old := rec
	rec = rightClock(rec, now)
	if part := partOf(pin, p.Self); rec.Revision != pin.Revision || rec.Part != part { // an earlier release kept no part
		if rec.heard(pin, part, p.lane(pin)); rec.Lane != old.Lane && rec.Class == Fresh {
			rec.Due = now // a queue does not look behind what it has given out
		}
		if rank := rankOf(pin, rec.rank); rank != rec.rank {
			if rec.Class == classOfRank[rec.rank] {
				rec.Class, rec.Due = classOfRank[rank], now // the same
			}
			rec.rank = rank
		}
	}
	switch rec.Status {
	case api.StatusPinned:
		if rec.Mode != pin.Mode {
			return p.queued(rec, pin, now), true
		}
	case api.StatusPinQueued, api.StatusPinning:
		rec.Mode = pin.Mode
	case api.StatusPinError:
		rec.Mode = pin.Mode
		vain := rec.Code == api.CodeTooLarge && old.Mode == pin.Mode && pin.Exceeded(rec.Bytes) // it would be refused again
		if rec.Revision != old.Revision && !vain {
			// Somebody asked again, or its replicas moved: worth a try now.
			rec.Status, rec.Since, rec.Class, rec.Due = api.StatusPinQueued, now, Retry, now
		}
	default:
		// It was on its way out. Whether the node still has it does not matter:
		// fetching what is local is cheap, and pinning twice is pinning once.
		return p.queued(rec, pin, now), true
	}
	return rec, rec != old
}

func (p *Policy) convergeAway(rec Record, now int64) (Record, bool) {
	switch rec.Status {
	case api.StatusUnpinQueued, api.StatusUnpinning, api.StatusUnpinError:
		old := rec
		rec = rightClock(rec, now)
		return rec, rec != old
	}
	if !rec.Refused() {
		rec.Reason = ""
	}
	// Even what was never pinned is unpinned: after a crash the record may be
	// behind the node.
	rec.Status, rec.Since, rec.Class, rec.Due = api.StatusUnpinQueued, now, Unpin, now
	rec.Attempts, rec.Code, rec.ErrText, rec.Loss, rec.rank = 0, "", "", "", rankOld
	return rec, true
}

// rightClock returns a record whose times make sense. The machine's clock may
// have been ahead when the record was written and be right now, which only a
// restart brings to light: a delay counts from now then, and what is only
// queued is due.
func rightClock(rec Record, now int64) Record {
	switch rec.Status {
	case api.StatusPinError, api.StatusUnpinError:
		if rec.Since > now {
			rec.Since, rec.Due = now, now+max(rec.Due-rec.Since, 0)
		}
	default:
		if rec.Due > now+int64(HandOver) {
			rec.Due = now
		}
	}
	return rec
}

// queued begins anew with a pin.
func (p *Policy) queued(rec Record, pin api.Pin, now int64) Record {
	rec = Record{Status: api.StatusPinQueued, Since: now, Mode: pin.Mode,
		Due: now, Blocks: rec.Blocks, Bytes: rec.Bytes, LastBlock: rec.LastBlock}
	rec.heard(pin, partOf(pin, p.Self), p.lane(pin))
	if time.Unix(0, now).Sub(pin.Timestamp) < p.YoungFor {
		rec.rank = rankYoung
	}
	rec.rank = rankOf(pin, rec.rank)
	rec.Class = classOfRank[rec.rank]
	return rec
}

// Failed is what a record becomes when an attempt to pin or unpin it failed.
// The delay doubles with each attempt; after many, and at once when the
// content itself is at fault, it is long. What is too large for this peer is not
// tried again by itself.
func (p *Policy) Failed(rec Record, status api.TrackerStatus, err error, now int64) Record {
	rec.Status, rec.Since = status, now
	rec.Attempts++
	rec.Code, rec.ErrText = api.CodeOf(err), err.Error()
	rec.Class = Retry
	if status == api.StatusUnpinError {
		rec.Class = Unpin
	}
	if rec.Class == Retry || !rec.Refused() {
		rec.Reason = api.ReasonOf(err)
	}
	if rec.Class == Retry && rec.Code == api.CodeTooLarge { // trying again would fetch as much in vain
		rec.Class, rec.Due, rec.rank = Idle, 0, rec.rank.old()
		if rec.Loss != "" { // it was whole here, and may still be all there is of it
			rec.Reason = api.ReasonIncomplete
		}
		return rec
	}
	delay := p.RetryMax
	if shift := rec.Attempts - 1; shift < 20 {
		delay = min(p.RetryMin<<shift, p.RetryMax)
	}
	switch {
	case rec.Code == api.CodeNoSpace:
		// The content is not at fault, and space may come back any time.
		delay = min(delay, p.RetryMin*16)
	case rec.Class == Retry && (rec.Attempts >= p.DeadAfter || rec.Code == api.CodeInvalid):
		rec.Class, delay, rec.rank = Dead, p.DeadDelay, rec.rank.old()
	}
	// A fifth more or less, so that what failed together does not come back together.
	delay += time.Duration((p.Rand.Float64()*0.4 - 0.2) * float64(delay))
	rec.Due = now + int64(delay)
	return rec
}
