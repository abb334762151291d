package record

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// PostponeDelay is the time until a postponed unpin is tried again.
const PostponeDelay = 10 * time.Second

// Policy computes record transitions. Its methods change nothing, except that Failed uses Rand and so is
// not safe for concurrent use.
type Policy struct {
	RetryMin       time.Duration // initial retry backoff, doubled after each failure
	RetryMax       time.Duration // maximum retry backoff
	DeadAfter      uint64        // failures after which a pin is retried only every DeadDelay
	DeadDelay      time.Duration
	YoungFor       time.Duration // pins younger than this go before the backlog
	Rand           *rand.Rand    // for jitter
	Self           peer.ID       // this peer
	OneLane        func() bool   // reports whether all pins must wait in lane 0; may be nil
	NamespaceLanes func() bool   // reports whether a namespace keeps its lane in every class; may be nil
	// Ahead returns how far the times of the records are ahead of those of the pins. It may be nil.
	Ahead func() time.Duration
	// ClaimsOn returns the claims on a CID. It may be nil.
	ClaimsOn func(cid.Cid) ([]api.Claim, error)
	// QuotasBind reports whether the cluster has api.QuotasBindSince. It may be nil.
	QuotasBind func() bool
}

func (p *Policy) lane(pin api.Pin, shared bool) uint8 {
	if p.OneLane != nil && p.OneLane() {
		return 0
	}
	if shared { // it must not wait behind the backlog of any one of its namespaces
		pin.Namespace = api.AllNamespaces
	}
	return laneOf(pin)
}

func (p *Policy) keepsLane(pin api.Pin) bool {
	return pin.Namespace != "" && p.NamespaceLanes != nil && p.NamespaceLanes()
}

// Converge returns the record that matches the current pinset, and whether it differs from rec.
// known reports whether rec exists, wanted whether pin is allocated to this peer. The result must
// not be stored while an operation is in progress for the CID. Converge is level-triggered: it does
// not depend on past events.
func (p *Policy) Converge(rec Record, known bool, pin api.Pin, wanted bool, now int64) (Record, bool) {
	switch {
	case !wanted && !known:
		return rec, false
	case !wanted:
		return p.convergeUnwanted(rec, now)
	case !known:
		rec = Record{}
		p.followClaims(&rec, pin)
		return p.queued(rec, pin, now), true
	}
	old := rec
	if rec.Status&(api.StatusUnpinQueued|api.StatusUnpinning|api.StatusUnpinError) != 0 {
		rec.Claims.Lose(api.ModeDirect) // the node may have dropped its pin
	}
	if rec.Form != pin.Form() {
		return p.inNewForm(rec, pin, now), true
	}
	if p.followClaims(&rec, pin) {
		rec = p.queued(rec, pin, now)
		if rec.Loss = old.Loss; rec.rank == rankOld { // the pin's timestamp may be that of an older claim
			rec.rank, rec.Class = rankYoung, Fresh
		}
		return rec, true
	}
	rec = fixClockSkew(rec, now)
	if part := partOf(pin, p.Self); rec.Revision != pin.Revision || rec.Part != part { // records of earlier releases lack Part, so compare it even at the same revision
		rec.setPin(pin, part, p.lane(pin, rec.Claims.Shared), p.keepsLane(pin))
		rec = p.InRetryLane(rec, pin)
		_, before := old.Queue()
		if _, lane := rec.Queue(); lane != before {
			rec.Due = max(rec.Due, now) // a queue never rereads positions behind its cursor
		}
		if rank := rankOf(pin, rec.rank); rank != rec.rank {
			if rec.Class == classOfRank[rec.rank] {
				rec.Class, rec.Due = classOfRank[rank], now // requeue at the current time, as for a lane change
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
		if rec.Revision != old.Revision && !old.stillTooLarge(pin) {
			// The pin was requested again or reallocated: retry now.
			rec.Status, rec.Since, rec.Class, rec.Due = api.StatusPinQueued, now, Retry, now
		}
	default:
		// An unpin was pending. It does not matter whether the node still has the pin: fetching local
		// blocks is cheap and pinning is idempotent.
		return p.queued(rec, pin, now), true
	}
	return rec, rec != old
}

func (p *Policy) convergeUnwanted(rec Record, now int64) (Record, bool) {
	switch rec.Status {
	case api.StatusUnpinQueued, api.StatusUnpinning, api.StatusUnpinError:
		old := rec
		rec = fixClockSkew(rec, now)
		return rec, rec != old
	}
	if !rec.Rejected() {
		rec.Reason = ""
	}
	// Unpin even if the record was never pinned: after a crash it may be behind the node.
	rec.Status, rec.Since, rec.Class, rec.Due = api.StatusUnpinQueued, now, Unpin, now
	rec.Attempts, rec.Code, rec.ErrText, rec.Loss, rec.rank, rec.Converting = 0, "", "", "", rankOld, false
	return rec, true
}

// fixClockSkew corrects times that were written, before a restart, by a clock that was ahead. A
// retry delay then counts from now, and a queued record is due at once.
func fixClockSkew(rec Record, now int64) Record {
	switch rec.Status {
	case api.StatusPinError, api.StatusUnpinError:
		if rec.Since > now {
			rec.Since, rec.Due = now, now+max(rec.Due-rec.Since, 0)
		}
	default:
		if rec.Due > now+int64(PostponeDelay) {
			rec.Due = now
		}
	}
	return rec
}

// queued returns a new queued record for pin, keeping only the progress and the claims of rec.
func (p *Policy) queued(rec Record, pin api.Pin, now int64) Record {
	rec = Record{Status: api.StatusPinQueued, Since: now, Mode: pin.Mode, Form: pin.Form(), Converting: rec.Converting,
		Due: now, Blocks: rec.Blocks, Bytes: rec.Bytes, LastBlock: rec.LastBlock, Claims: rec.Claims}
	rec.setPin(pin, partOf(pin, p.Self), p.lane(pin, rec.Claims.Shared), p.keepsLane(pin))
	age := time.Unix(0, now).Sub(pin.LastRequested())
	if p.Ahead != nil {
		age -= p.Ahead()
	}
	if age < p.YoungFor {
		rec.rank = rankYoung
	}
	rec.rank = rankOf(pin, rec.rank)
	rec.Class = classOfRank[rec.rank]
	return rec
}

// LimitOf returns the first size limit that an error in err's chain names, or 0.
func LimitOf(err error) api.SizeLimit {
	for e := (*api.Error)(nil); errors.As(err, &e); err = e.Err {
		if e.Limit != 0 {
			return e.Limit
		}
	}
	return 0
}

// Failed returns the record after a failed attempt to pin or unpin. Retries use exponential
// backoff. After DeadAfter failures, or at once for invalid content, the delay is DeadDelay. A pin
// that is too large is not retried automatically.
func (p *Policy) Failed(rec Record, status api.TrackerStatus, err error, now int64) Record {
	rec.Status, rec.Since = status, now
	rec.Attempts++
	rec.Code, rec.ErrText, rec.Limit = api.CodeOf(err), err.Error(), LimitOf(err)
	rec.Class = Retry
	if status == api.StatusUnpinError {
		rec.Class = Unpin
	}
	if rec.Class == Retry || !rec.Rejected() {
		rec.Reason = api.ReasonOf(err)
	}
	if rec.Class == Retry && (rec.Code == api.CodeTooLarge || rec.ExceedsCapacity()) { // a retry would fetch the same data and fail again
		rec.Class, rec.Due, rec.rank = Idle, 0, rec.rank.aged()
		if rec.Loss != "" { // report it as incomplete: it was complete here, and this may be the only replica
			rec.Reason = api.ReasonIncomplete
		}
		return rec
	}
	return p.withBackoff(rec, now)
}

// Unattempted returns the record after a fetch was cancelled while its provider lookup waited behind others, which
// is no attempt. A pin that has failed before keeps its error and its backoff. Others wait among the retries, of which
// few run at once, unless their priority is high.
func (p *Policy) Unattempted(rec Record, now int64) Record {
	if rec.Attempts > 0 && rec.ErrText != "" {
		rec.Status, rec.Since, rec.Class = api.StatusPinError, now, Retry
		return p.withBackoff(rec, now)
	}
	if rec = Aborted(rec, now); rec.Class != High {
		rec.Class = Retry
	}
	return rec
}

// withBackoff sets when a record that has failed is due.
func (p *Policy) withBackoff(rec Record, now int64) Record {
	delay := p.RetryMax
	if shift := rec.Attempts - 1; shift < 20 {
		delay = min(p.RetryMin<<shift, p.RetryMax)
	}
	switch {
	case rec.Code == api.CodeNoSpace:
		// The content is not at fault, and space may be freed at any time.
		delay = min(delay, p.RetryMin*16)
	case rec.Class == Retry && (rec.Attempts >= p.DeadAfter || rec.Code == api.CodeInvalid):
		rec.Class, delay, rec.rank = Dead, p.DeadDelay, rec.rank.aged()
	}
	// Vary the delay by up to 20% either way, so that pins that failed together are not retried together.
	delay += time.Duration((p.Rand.Float64()*0.4 - 0.2) * float64(delay))
	rec.Due = now + int64(delay)
	return rec
}
