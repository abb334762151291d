package pintracker

import (
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// named bounds how many pins a condition names.
const named = 5

// Conditions are what is wrong with this peer's pins now: how many, and the
// first few of them.
func (t *Tracker) Conditions() []api.Condition {
	const unfinished = api.StatusPinError | api.StatusPinQueued | api.StatusPinning
	n := t.ledger.store.Tally()
	var out []api.Condition
	if lost := n[record.KindLost]; lost > 0 {
		out = append(out, api.Condition{Name: api.AlertPinsLost,
			Message: pinsAre(lost, "not whole any more") + " on this peer, and what is missing is fetched again from other replicas" + t.examples(unfinished, record.KindLost)})
	}
	if unmended := n[record.KindUnmended]; unmended > 0 {
		out = append(out, api.Condition{Name: api.AlertPinsUnmended,
			Message: pinsAre(unmended, "not whole any more") + " on this peer, and no other peer has given what is missing so far: bring back a peer that has the blocks, or add the content again, or unpin it" +
				t.examples(unfinished, record.KindUnmended)})
	}
	if n[record.KindUnusable] > 0 {
		out = append(out, api.Condition{Name: api.AlertPinsUnusable,
			Message: fmt.Sprintf("%s: no attempt will ever succeed; unpin them, or pin single blocks of them with mode direct", pinsAre(n[record.KindUnusable], "of content that cannot be pinned")) +
				t.examples(api.StatusPinError, record.KindUnusable)})
	}
	return append(out, t.ledger.repairs.conditions()...)
}

func pinsAre(n uint64, what string) string {
	if n == 1 {
		return "1 pin is " + what
	}
	return fmt.Sprintf("%d pins are %s", n, what)
}

// examples names pins of a kind that are among the first of a status.
func (t *Tracker) examples(filter api.TrackerStatus, kind int) string {
	page, err := t.ledger.store.Page(filter, "", store.PageSize)
	if err != nil {
		return "" // the tracker's end is told elsewhere
	}
	var out []string
	for _, e := range page {
		c, err := castKey(e.Cid)
		if err != nil || !e.Rec.Kinds()[kind] {
			continue
		}
		if len(out) == named {
			break
		}
		out = append(out, fmt.Sprintf("%s (%s)", c, e.Rec.Trouble()))
	}
	if len(out) == 0 {
		return ""
	}
	return ". Among them: " + strings.Join(out, ", ")
}
