package pintracker

import (
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// maxExamples is the maximum number of pins that a condition lists.
const maxExamples = 5

// Conditions returns the current alert conditions for this peer's pins, each with a count and a few
// examples.
func (t *Tracker) Conditions() []api.Condition {
	const unfinished = api.StatusPinError | api.StatusPinQueued | api.StatusPinning
	n := t.reconciler.store.Tally()
	var out []api.Condition
	if lost := n[record.KindLost]; lost > 0 {
		out = append(out, api.Condition{Name: api.AlertPinsLost,
			Message: pinsAre(lost, "incomplete") + " on this peer; the missing blocks are being fetched from other replicas" + t.examples(unfinished, record.KindLost)})
	}
	if unrepaired := n[record.KindUnrepaired]; unrepaired > 0 {
		out = append(out, api.Condition{Name: api.AlertPinsUnmended,
			Message: pinsAre(unrepaired, "incomplete") + " on this peer, and no other peer has supplied the missing blocks yet: " +
				"bring back a peer that has them, add the content again, or unpin it" +
				t.examples(unfinished, record.KindUnrepaired)})
	}
	if n[record.KindUnusable] > 0 {
		out = append(out, api.Condition{Name: api.AlertPinsUnusable,
			Message: fmt.Sprintf("%s: the content is invalid or unsupported, so retries cannot succeed; unpin it, or pin single blocks with mode direct", pinsAre(n[record.KindUnusable], "impossible to pin")) +
				t.examples(api.StatusPinError, record.KindUnusable)})
	}
	return append(out, t.reconciler.repairs.conditions()...)
}

func pinsAre(n uint64, what string) string {
	if n == 1 {
		return "1 pin is " + what
	}
	return fmt.Sprintf("%d pins are %s", n, what)
}

// examples lists pins of the given kind from the first page of records that match filter.
func (t *Tracker) examples(filter api.TrackerStatus, kind int) string {
	page, err := t.reconciler.store.Page(filter, "", store.PageSize)
	if err != nil {
		return "" // Run reports store errors
	}
	var out []string
	for _, e := range page {
		c, err := keyToCID(e.Cid)
		if err != nil || !e.Rec.Kinds()[kind] {
			continue
		}
		if len(out) == maxExamples {
			break
		}
		out = append(out, fmt.Sprintf("%s (%s)", c, e.Rec.ErrorMessage()))
	}
	if len(out) == 0 {
		return ""
	}
	return ". Examples: " + strings.Join(out, ", ")
}
