package pintracker

import (
	"fmt"
	"slices"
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
	out := t.lossConditions()
	add := func(c api.Condition, count uint64, sample []store.Entry, state string) {
		if count > 0 {
			cids, text := examples(sample)
			c.Count, c.Cids = count, cids
			c.Detail = fmt.Sprintf("%d %s %s", count, english.PluralWord(int(count), "pin is", "pins are"), state) + text
			out = append(out, alerts.Raise(c)...)
		}
	}
	add(api.Condition{Name: api.AlertPinsLost}, n[record.KindLost], t.sample(unfinished, record.KindLost),
		"incomplete on this peer; the missing blocks are fetched if another peer has them")
	noSpace, unsupplied, noSpaceCount := splitUnrepaired(t.sample(unfinished, record.KindUnrepaired), n[record.KindUnrepaired])
	add(api.Condition{Name: api.AlertPinsLost, Subject: "no_space", Remedy: noSpaceRemedy}, noSpaceCount, noSpace,
		"incomplete on this peer, which has no space for the missing blocks")
	add(api.Condition{Name: api.AlertPinsUnmended}, n[record.KindUnrepaired]-noSpaceCount, unsupplied,
		"incomplete on this peer, and no other peer has supplied the missing blocks yet")
	add(api.Condition{Name: api.AlertPinsUnusable}, n[record.KindUnusable], t.sample(api.StatusPinError, record.KindUnusable),
		"for content that cannot be pinned, so retries cannot succeed")
	// A scrub that a jump of the clock has made due gets its usual time.
	if deadline, late := t.scrubber.Late(); late && !t.reconciler.clock.skipped(deadline, t.scrubber.Period()) {
		t.reconciler.clock.toWall(&deadline)
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertScrubLate,
			Detail: "this peer should have verified all its blocks by " + deadline.UTC().Format(time.RFC3339)})...)
	}
	return append(out, t.reconciler.repairs.conditions()...)
}

const noSpaceRemedy = "Mount or add a disk, or free some space; see 'cluster-ctl disks ls'. The repair is retried automatically."

// splitUnrepaired separates, in a sample of total unrepaired pins, those that last failed for lack of
// space. If the sample has no others, the pins outside it are taken to lack space too.
func splitUnrepaired(sample []store.Entry, total uint64) (noSpace, others []store.Entry, noSpaceCount uint64) {
	for _, e := range sample {
		if e.Rec.Code == api.CodeNoSpace {
			noSpace = append(noSpace, e)
		} else {
			others = append(others, e)
		}
	}
	if len(noSpace) > 0 && len(others) == 0 {
		return noSpace, nil, total
	}
	return noSpace, others, min(uint64(len(noSpace)), total)
}

// sample returns the records of the given kind from the first page of those that match filter.
func (t *Tracker) sample(filter api.TrackerStatus, kind int) []store.Entry {
	if t.reconciler.store.Tally()[kind] == 0 {
		return nil
	}
	page, err := t.reconciler.store.Page(filter, "", store.PageSize)
	if err != nil {
		return nil // Run reports store errors
	}
	return slices.DeleteFunc(page, func(e store.Entry) bool { return !e.Rec.Kinds()[kind] })
}

// examples lists the first pins of a sample. It gives one error for each cause, because the others
// mostly differ only in a block's CID or size.
func examples(sample []store.Entry) (api.CidList, string) {
	var cids []api.Cid
	var out []string
	for i, e := range sample[:min(len(sample), maxExamples)] {
		c, err := keyToCID(e.Cid)
		if err != nil {
			continue
		}
		cids = append(cids, api.NewCid(c))
		sameCause := func(other store.Entry) bool { return other.Rec.Code == e.Rec.Code && other.Rec.Reason == e.Rec.Reason }
		if slices.ContainsFunc(sample[:i], sameCause) {
			out = append(out, c.String())
		} else {
			out = append(out, fmt.Sprintf("%s (%s)", c, e.Rec.ErrorMessage()))
		}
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
		Detail: fmt.Sprintf("%s on this peer %s found incomplete and repaired, most recently %s",
			english.Plural(r.count, "pin", ""), english.PluralWord(r.count, "was", "were"), last)})
}
