package scrub

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// round is the progress of a full scrub. It is persisted, so that a peer that restarts daily still
// finishes. Times are ticks of Records.Tick.
type round struct {
	Begun     int64      `json:"begun,omitempty"` // 0 before the first round
	Running   bool       `json:"running,omitempty"`
	Requested bool       `json:"asked,omitempty"`  // started on request; runs at full speed
	Again     bool       `json:"again,omitempty"`  // requested again while running
	After     []byte     `json:"after,omitempty"`  // last pin completed
	At        []byte     `json:"at,omitempty"`     // pin in progress
	Within    uint64     `json:"within,omitempty"` // blocks read of that pin
	Read      api.Amount `json:"read"`
	Lost      uint64     `json:"lost,omitempty"`   // pins found incomplete
	Paused    int64      `json:"paused,omitempty"` // end of the pause; 0 if not paused
	// Packs is the first part of the round, before the pins.
	Packs packProgress `json:"packs,omitzero"`
	// First is when the first round began, as long as none has been completed.
	First int64 `json:"first,omitempty"`
	// Last is the result of the last completed round.
	Last *api.ScrubResult `json:"last,omitempty"`
	// Pending holds the queued background checks of single pins.
	Pending []pendingCheck `json:"unread,omitempty"`
}

// pendingCheck is a background check that resumes after From blocks.
type pendingCheck struct {
	Key  []byte `json:"key"`
	From uint64 `json:"from,omitempty"`
}

func (r round) encode() (string, error) {
	text, err := json.Marshal(r)
	if err != nil {
		return "", fmt.Errorf("encode scrub progress: %w", err)
	}
	return string(text), nil
}

// decodeRound parses the output of encode. Any other text, such as that of an earlier release,
// gives an empty round.
func decodeRound(text string) round {
	var r round
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return round{}
	}
	return r
}

// fixClockSkew lowers times written by a clock that was ahead, and reports whether it changed any.
func (r *round) fixClockSkew(now int64) bool {
	old := *r
	r.Begun, r.Paused = min(r.Begun, now), min(r.Paused, now+int64(api.MaxScrubPause))
	return r.Begun != old.Begun || r.Paused != old.Paused
}

// never is a delay that stands for no scheduled scrub.
const never = 365 * 24 * time.Hour

// dueIn returns the time until the scrub should run.
func (r *round) dueIn(now int64, every time.Duration) time.Duration {
	switch left := time.Duration(r.Paused - now); {
	case r.Paused != 0 && left > 0:
		return left
	case r.Running && r.Requested:
		return 0
	case every <= 0:
		return never
	case r.Running || r.Begun == 0:
		return 0
	}
	return max(0, time.Duration(r.Begun-now)+every)
}

// deadline returns when the next result is late: a round is due one period after the last completed one
// began, and has one period to end. It returns the zero time if there is no schedule.
func (r *round) deadline(every time.Duration) time.Time {
	switch {
	case every <= 0 || r.Begun == 0:
		return time.Time{}
	case r.Last == nil:
		return time.Unix(0, min(cmp.Or(r.First, r.Begun), r.Begun)).Add(every)
	}
	return time.Unix(0, min(r.Last.Began.UnixNano(), r.Begun)).Add(every).Add(every) // only Begun is free of clock skew
}

// begin starts a new round.
func (r *round) begin(now int64, requested bool) {
	next := round{Begun: now, Running: true, Requested: requested, Last: r.Last}
	if r.Last == nil {
		next.First = cmp.Or(r.First, r.Begun)
	}
	*r = next
}

func (r *round) hasPacks() bool { return r.Packs.Total > 0 }

// verified returns Read, with the pinned bytes in the packs that were read if those are more. Packs may
// hold garbage, so that is an estimate.
func (r *round) verified(held api.Amount) api.Amount {
	read := r.Read
	read.Bytes = max(read.Bytes, uint64(r.Packs.fraction()*float64(min(held.Bytes, r.Packs.Total))))
	return read
}

// start handles an explicit start: a paused round resumes, and a scheduled round restarts at full speed.
func (r *round) start(now int64) {
	switch {
	case r.Paused != 0 && r.Running:
		r.Paused = 0
	case !r.Running || !r.Requested:
		r.begin(now, true)
	}
}

// request is like start but keeps a pause. If a requested round is already running, another follows
// it, to cover the pins that it has passed.
func (r *round) request(now int64) {
	if r.Running && r.Requested {
		r.Again = true
		return
	}
	paused := r.Paused
	r.begin(now, true)
	r.Paused = paused
}

// beginPin starts or resumes a pin and returns the number of its blocks already read.
func (r *round) beginPin(key string) (from uint64) {
	if string(r.At) != key {
		r.At, r.Within = []byte(key), 0
	}
	return r.Within
}

// endPin records that a pin was read to its end, unless a new round has begun meanwhile.
func (r *round) endPin(key string) {
	if string(r.At) != key {
		return
	}
	r.After, r.At, r.Within = r.At, nil, 0
	r.Read.Pins++
}

// end completes the round, and starts the next one if it was requested.
func (r *round) end(now int64, held api.Amount) {
	r.Read = r.verified(held)
	r.Last = &api.ScrubResult{Began: time.Unix(0, r.Begun).UTC(), Ended: time.Unix(0, now).UTC(), Read: r.Read, PinsLost: r.Lost}
	next := round{Begun: r.Begun, Read: r.Read, Lost: r.Lost, Last: r.Last}
	if r.Again {
		next = round{Begun: now, Running: true, Requested: true, Last: r.Last}
	}
	*r = next
}

// fraction returns the progress from 0 to 1. The rest of an incomplete pin is read outside the
// round, so Read may end below held; a completed round returns 1 regardless.
func (r *round) fraction(held api.Amount) float64 {
	if r.Last != nil && !r.Running {
		return 1
	}
	pins := 0.0
	if all := cost(held); all > 0 {
		pins = min(1, cost(r.Read)/all)
	}
	if !r.hasPacks() {
		return pins
	}
	share := 0.5 // of the packs; the schedule gives both parts the same time
	if packs := cost(api.Amount{Bytes: r.Packs.Total}); r.Requested {
		share = packs / (packs + float64(held.Blocks))
	}
	return share*r.Packs.fraction() + (1-share)*pins
}

// cost estimates the work of reading a: small blocks by count, large ones by bytes.
func cost(a api.Amount) float64 { return float64(a.Blocks) + float64(a.Bytes)/smallBlock }
