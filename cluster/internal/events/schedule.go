package events

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A poll asks the peers for the status of one pin. The rates limit the polls that find nothing new, so that
// a backlog of any size costs little.
const (
	eagerRate = 400  // polls per second of the pins that are most likely to finish
	maxEager  = 2048 // most such polls in one round
	// refund is how many more polls each settled pin allows, so that polling keeps up with fast peers.
	refund = 2
	// sweepRate is the polls per second that visit all pins in turn, however long they have waited.
	sweepRate = 256
	sweepGap  = 250 * time.Millisecond // least time before the sweep polls a pin again
	// After dormantAfter without progress the gap is dormantGap, so that a few pins that nobody provides
	// do not keep the peers busy.
	dormantAfter = 10 * time.Minute
	dormantGap   = 10 * time.Second
)

const (
	spanPins = 128 // most pins in a span
	// bulkPins is the size from which a span counts as part of a bulk write, which continues if its next
	// span follows within bulkGap.
	bulkPins = 32
	bulkGap  = time.Second
	// manySpans is the number of spans from which new ones combine several log entries, to bound memory.
	manySpans = 16384
	// mergeAfter is how long neighbouring spans must have been idle to be merged.
	mergeAfter = time.Minute
	// backoffDivisor divides a span's idle time to give the pause between its polls.
	backoffDivisor = 4
	// fetchingIdle is the idle time that a pin counts as having while it receives blocks.
	fetchingIdle = time.Second
	// lookAhead is how many following spans are expected to progress when one has. Peers fetch roughly in
	// the order of acceptance.
	lookAhead = 2
)

// span is a range of awaited pins that are polled together.
type span struct {
	first, last api.EventID
	pins        int
	active      time.Time // acceptance, or the last progress in or next to the span
	polled      time.Time // zero if never
}

// sweepable reports whether the sweep may poll the span again.
func (sp span) sweepable(now time.Time) bool {
	if now.Sub(sp.active) >= dormantAfter {
		return now.Sub(sp.polled) >= dormantGap
	}
	return now.Sub(sp.polled) >= sweepGap
}

// remaining is a pin that is still awaited after a poll.
type remaining struct {
	id       api.EventID
	fetching bool // a holder is receiving its blocks
}

// result is what the poll of one span found.
type result struct {
	left     []remaining
	progress bool // a pin was settled or has just failed
}

// schedule decides which awaited pins to poll. It holds ranges rather than pins, so a million take about a
// megabyte. It is not replicated: a new leader builds it from the awaited pins.
type schedule struct {
	spans, spare []span // in order of acceptance; spare is the buffer for the next update

	eager, sweep float64 // polls available; negative after a span larger than the rest
	refilled     time.Time
	swept        api.EventID // the sweep continues after this ID

	added struct { // the last call to add
		namespace string
		at        time.Time
	}
	bulk struct { // the last span of a bulk write
		namespace  string
		active, at time.Time
	}
}

// add appends a newly found pin. A span has pins of one log entry and namespace, so that a single pin does not
// wait for a bulk write. The spans of a bulk write share its start time, which polls them oldest first.
func (s *schedule) add(id api.EventID, namespace string, now time.Time) {
	n := len(s.spans)
	continues := n > 0 && s.added.at.Equal(now) && s.spans[n-1].pins < spanPins &&
		(s.spans[n-1].last.Index == id.Index && s.added.namespace == namespace || n >= manySpans)
	if !continues {
		s.spans = append(s.spans, span{first: id, active: now})
	}
	s.added.namespace, s.added.at = namespace, now
	last := &s.spans[len(s.spans)-1]
	if last.last, last.pins = id, last.pins+1; last.pins == bulkPins {
		if s.bulk.namespace == namespace && now.Sub(s.bulk.at) < bulkGap {
			last.active = s.bulk.active
		}
		s.bulk.namespace, s.bulk.active, s.bulk.at = namespace, last.active, now
	}
}

// pick returns the positions of the spans to poll now, in ascending order, and marks them as polled.
func (s *schedule) pick(now time.Time) (picked []int) {
	elapsed := min(now.Sub(s.refilled), time.Minute).Seconds()
	s.eager = min(max(s.eager, min(s.eager+elapsed*eagerRate, eagerRate)), maxEager) // only refunds exceed a second's worth
	s.sweep, s.refilled = min(s.sweep+elapsed*sweepRate, sweepRate), now
	take := func(i int, budget *float64) {
		picked, s.spans[i].polled = append(picked, i), now
		*budget -= float64(s.spans[i].pins)
	}
	for _, i := range s.due(now) {
		// A small span need not wait until the excess of a large one has been made up for.
		if s.eager > 0 || s.spans[i].pins < bulkPins && s.eager > -2*spanPins {
			take(i, &s.eager)
		}
	}
	start, _ := slices.BinarySearchFunc(s.spans, s.swept, func(sp span, id api.EventID) int { return cmp.Or(sp.first.Compare(id), -1) })
	for n := 0; n < len(s.spans) && s.sweep > 0; n++ {
		if i := (start + n) % len(s.spans); s.spans[i].sweepable(now) {
			take(i, &s.sweep)
			s.swept = s.spans[i].last
		}
	}
	slices.Sort(picked)
	return picked
}

// due returns the spans whose pause has ended, first those that are small and were recently active.
func (s *schedule) due(now time.Time) []int {
	type candidate struct {
		at   int
		cost float64
	}
	var candidates []candidate
	for i := range s.spans {
		sp := &s.spans[i]
		if idle := now.Sub(sp.active); (s.eager > 0 || sp.pins < bulkPins) && now.Sub(sp.polled) >= idle/backoffDivisor {
			candidates = append(candidates, candidate{i, (idle + pollInterval).Seconds() * float64(min(sp.pins, bulkPins))})
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.cost, b.cost), a.at-b.at) })
	positions := make([]int, len(candidates))
	for i, c := range candidates {
		positions[i] = c.at
	}
	return positions
}

// update replaces the picked spans by their remaining pins, and makes the neighbours of progress active.
func (s *schedule) update(picked []int, results []result, now time.Time) {
	next, ahead := s.spare[:0], 0
	for i, sp := range s.spans {
		polled := len(picked) > 0 && picked[0] == i
		switch {
		case polled && results[0].progress:
			if sp.active, ahead = now, ahead+lookAhead; len(next) > 0 {
				next[len(next)-1].active = now
			}
		case ahead > 0:
			sp.active, ahead = now, ahead-1
		}
		if !polled {
			next = appendSpan(next, sp, now)
			continue
		}
		left := results[0].left
		picked, results = picked[1:], results[1:]
		s.eager += float64(refund * (sp.pins - len(left)))
		for len(left) > 0 { // pins that are being fetched get spans of their own, which are cheap to poll often
			part := span{first: left[0].id, pins: len(left), active: sp.active, polled: sp.polled}
			if end := slices.IndexFunc(left, func(r remaining) bool { return r.fetching != left[0].fetching }); end >= 0 {
				part.pins = end
			}
			if left[0].fetching && now.Sub(part.active) > fetchingIdle {
				part.active = now.Add(-fetchingIdle)
			}
			part.last, left = left[part.pins-1].id, left[part.pins:]
			next = appendSpan(next, part, now)
		}
	}
	s.spans, s.spare = next, s.spans
}

// appendSpan appends a span, or merges it into the last one if both are small and idle.
func appendSpan(spans []span, sp span, now time.Time) []span {
	if len(spans) == 0 {
		return append(spans, sp)
	}
	last := &spans[len(spans)-1]
	if last.pins+sp.pins > spanPins || now.Sub(last.active) < mergeAfter || now.Sub(sp.active) < mergeAfter {
		return append(spans, sp)
	}
	last.last, last.pins = sp.last, last.pins+sp.pins
	if sp.active.After(last.active) {
		last.active = sp.active
	}
	return spans
}
