package pintracker

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// maxExamples is the maximum number of example pins in an alert message.
const maxExamples = 5

// Conditions returns the current alert conditions for this peer's pins, each with a count and a few
// examples.
func (t *Tracker) Conditions() []api.Condition {
	const unfinished = api.StatusPinError | api.StatusPinQueued | api.StatusPinning
	n := t.reconciler.store.Tally()
	var out []api.Condition
	add := func(alert string, kind int, filter api.TrackerStatus, state string) {
		if count := n[kind]; count > 0 {
			cids, examples := t.examples(filter, kind)
			detail := fmt.Sprintf("%d %s %s", count, english.PluralWord(int(count), "pin is", "pins are"), state) + examples
			out = append(out, alerts.Raise(api.Condition{Name: alert, Count: uint64(count), Cids: cids, Detail: detail})...)
		}
	}
	add(api.AlertPinsLost, record.KindLost, unfinished,
		"incomplete on this peer; the missing blocks are being fetched from other replicas")
	add(api.AlertPinsUnmended, record.KindUnrepaired, unfinished,
		"incomplete on this peer, and no other peer has supplied the missing blocks yet")
	add(api.AlertPinsUnusable, record.KindUnusable, api.StatusPinError,
		"for content that cannot be pinned, so retries cannot succeed")
	return append(out, t.reconciler.repairs.conditions()...)
}

// examples lists pins of the given kind from the first page of records that match filter.
func (t *Tracker) examples(filter api.TrackerStatus, kind int) (api.CidList, string) {
	page, err := t.reconciler.store.Page(filter, "", store.PageSize)
	if err != nil {
		return "", "" // Run reports store errors
	}
	var cids []api.Cid
	var out []string
	for _, e := range page {
		c, err := keyToCID(e.Cid)
		if err != nil || !e.Rec.Kinds()[kind] {
			continue
		}
		if len(out) == maxExamples {
			break
		}
		cids = append(cids, api.NewCid(c))
		out = append(out, fmt.Sprintf("%s (%s)", c, e.Rec.ErrorMessage()))
	}
	if len(out) == 0 {
		return "", ""
	}
	return api.NewCidList(cids...), ". Examples: " + strings.Join(out, ", ")
}

// repairAge is how long an alert is still shown for a repaired pin. A repair can finish before the
// next report to the leader, and would otherwise appear in no alert and no history.
const repairAge = time.Minute

// recentRepairs counts the pins that lost blocks and were repaired recently.
type recentRepairs struct {
	mu    sync.Mutex
	count int
	last  string // binary CID of the last repaired pin
	at    time.Time
}

func (r *recentRepairs) add(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.at) >= repairAge {
		r.count = 0
	}
	r.count, r.last, r.at = r.count+1, key, time.Now()
}

func (r *recentRepairs) conditions() []api.Condition {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, err := keyToCID(r.last)
	if err != nil || time.Since(r.at) >= repairAge {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertPinsLost, Subject: "repaired", Count: uint64(r.count), Cids: api.NewCidList(api.NewCid(last)),
		Detail: fmt.Sprintf("%s on this peer %s found incomplete and repaired from other replicas, most recently %s",
			english.Plural(r.count, "pin", ""), english.PluralWord(r.count, "was", "were"), last)})
}
