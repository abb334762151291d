package pintracker

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/scrub"
)

// Scrubbed holds the scrub totals since the process started and the progress of the current scrub.
type Scrubbed = scrub.Totals

// Scrub starts or pauses the scrub of this peer's pins as req specifies, and returns its state. It
// fails with api.CodeInvalid or a store error.
func (t *Tracker) Scrub(req api.ScrubRequest) (api.Scrub, error) {
	out, err := t.scrubber.Control(req)
	out.Peer, out.PinsUnmended = t.reconciler.self, t.reconciler.store.Tally()[record.KindUnrepaired]
	return out, err
}

// Scrubbed returns the scrub totals without disk access.
func (t *Tracker) Scrubbed() Scrubbed { return t.scrubber.Total() }

// Held returns the totals of this peer's pinned content without disk access.
func (t *Tracker) Held() api.Held { return t.reconciler.store.Tally().Held() }
