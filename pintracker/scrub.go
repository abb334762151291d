package pintracker

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/scrub"
)

// Scrubbed holds the counters of the scrub, which verifies pinned blocks, since the process
// started, and the progress of the current pass.
type Scrubbed = scrub.Totals

// Scrub starts or pauses the verification of all of this peer's pinned blocks as req specifies, and
// returns its state. It fails with api.CodeInvalid or a store error.
func (t *Tracker) Scrub(req api.ScrubRequest) (api.Scrub, error) {
	out, err := t.scrubber.Control(req)
	out.Peer, out.PinsUnmended = t.reconciler.self, t.reconciler.store.Tally()[record.KindUnrepaired]
	t.reconciler.clock.toWall(out.Began, out.Next)
	if out.Last != nil {
		out.Last = new(*out.Last)
		t.reconciler.clock.toWall(&out.Last.Began, &out.Last.Ended)
	}
	return out, err
}

// Scrubbed returns the counters and progress of block verification, without disk access.
func (t *Tracker) Scrubbed() Scrubbed {
	total := t.scrubber.Total()
	t.reconciler.clock.toWall(&total.Ended)
	return total
}

// Held returns how many pins, blocks and bytes this peer has pinned, without disk access.
func (t *Tracker) Held() api.Held { return t.reconciler.store.Tally().Held() }
