package watch

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

// The budget, in pins polled per second. It limits the polls that find nothing new, so that a backlog of any
// size costs little.
const (
	eagerRate   = 400  // the pins that are most likely to finish
	sweepRate   = 128  // all pins in turn, however long they have waited
	refreshRate = 2048 // single passes that a subscriber has asked for
	// dormantPrice is how many polls one of a dormant pin counts as, while its holders complete nothing.
	dormantPrice = 4
	// refund is how many more eager polls each finished pin allows, so that polling keeps up with fast peers.
	refund   = 2
	maxEager = 4096 // most eager polls in one round
)

const (
	// A span is first polled after firstPause. Each pause is then twice its idle time, until that reaches
	// eagerFor. From then on the holders' reports announce changes, and the pause grows faster, to maxPause.
	firstPause = roundInterval / 2
	eagerFor   = 2 * time.Second
	maxPause   = 30 * time.Second
	// shortPause is the pause while blocks arrive, and the least pause before a poll that a hint causes.
	shortPause = 400 * time.Millisecond
	// receivingFor is how long after its last block a pin counts as receiving blocks.
	receivingFor = 5 * time.Second
	// startFor is how long a span competes for its first eager poll, and hintedFor how long a completion on
	// one of its holders makes it compete again.
	startFor  = 10 * time.Second
	hintedFor = 10 * time.Minute
	// dormantAfter is the idle time after which spans are merged.
	dormantAfter = time.Minute
)

const (
	spanPins = 128 // most pins in a span
	// bulkPins is the number of pins from which an addition is part of a bulk write, which continues if the next
	// follows within bulkGap.
	bulkPins = 32
	bulkGap  = time.Second
	// lookAhead is how many following spans are expected to progress when one has. Peers fetch roughly in
	// the order of acceptance.
	lookAhead = 2
	// fairnessWindow is the time constant with which a namespace's past polls are forgotten.
	fairnessWindow = 5 * time.Second
)

// hint is a reason to poll a span before its pause has ended, from weakest to strongest.
type hint uint8

const (
	hintNone      hint = iota
	hintChanged        // a status may have changed
	hintCompleted      // a holder has completed some pin
	hintRefresh        // a subscriber needs the statuses again
)

// holderSet has a bit for each holder. In a large cluster, several holders share one.
type holderSet uint64

const allHolders = ^holderSet(0)

// kind says how the pins of a span came to be in it.
type kind uint8

const (
	single    kind = iota // added, or restarted, a few at a time
	bulk                  // added by a bulk write
	fetching              // receiving blocks
	lazy                  // not expected to finish soon
	inherited             // like lazy, but polled once without delay
)

// group is what the pins of a span have in common.
type group struct {
	namespace string
	kind      kind
}

// span is a list of pins that are polled together.
type span struct {
	group
	entries []*entry  // includes those that have left, until the next round
	left    bool      // some have
	done    int       // how many because they finished or began to receive blocks
	active  time.Time // creation, or the last progress in or next to the span
	start   time.Time // it is not polled before
	polled  time.Time // zero if never
	holders holderSet // those that were asked
	hint    hint
}

func (sp *span) dormant(now time.Time) bool { return now.Sub(sp.active) >= dormantAfter }

// progressed reports whether the holders have reached the span. A few late pins of a dormant one do not show that.
func (sp *span) progressed(now time.Time) bool {
	return sp.done > 0 && (!sp.dormant(now) || 8*sp.done >= len(sp.entries))
}

// price returns how much of a budget a poll of the span takes.
func (sp *span) price(now time.Time) float64 {
	if sp.dormant(now) && sp.hint < hintCompleted {
		return dormantPrice * float64(len(sp.entries))
	}
	return float64(len(sp.entries))
}

// eager reports whether the span is due and likely to have progressed.
func (sp *span) eager(now time.Time) bool {
	idle, pause, idleAtPoll := now.Sub(sp.active), now.Sub(sp.polled), sp.polled.Sub(sp.active)
	switch {
	case sp.kind == fetching:
		return pause >= shortPause
	case sp.hint >= hintCompleted && idle >= eagerFor && idle < hintedFor && pause >= max(shortPause, idle/4):
		return true
	case sp.kind == bulk: // shorter pauses keep the polls at the start of the write until the holders begin
		return idle < startFor && pause >= idle/4
	case idleAtPoll < 0:
		return idle < startFor && idle >= firstPause
	}
	return idleAtPoll < eagerFor && idle < startFor && pause >= 2*idleAtPoll
}

// sweepable reports whether the span is due, however unlikely it is to have progressed.
func (sp *span) sweepable(now time.Time) bool {
	if now.Sub(sp.active) < eagerFor {
		return false
	}
	pause := now.Sub(sp.polled)
	return pause >= maxPause || pause >= shortPause && (sp.hint > hintNone || pause/4 >= sp.polled.Sub(sp.active))
}

// overdraft lets small spans be polled while the excess of a large one is being made up for. It refills at half
// the rate of its budget, so that the budget recovers however many small spans are due.
type overdraft float64

func (o *overdraft) refill(added float64) { *o = min(*o+overdraft(added/2), 2*spanPins) }

// schedule decides which pins to poll. A round takes time in proportion to the spans, not the pins.
type schedule struct {
	spans []*span         // in order of creation
	open  map[group]*span // those created since the last round

	eager, sweep, refresh float64 // polls available; negative after a span larger than the rest
	overdrafts            struct{ eager, sweep overdraft }
	refilled              time.Time
	served                map[string]float64 // recent polls by namespace

	bulk struct { // the last span of a bulk write
		namespace  string
		active, at time.Time
	}
}

// put moves a pin to a new span. The spans of a bulk write share its start time, which polls them oldest first.
func (s *schedule) put(e *entry, g group, now time.Time) {
	sp := s.open[g]
	if sp == nil || len(sp.entries) == spanPins {
		sp = &span{group: g, active: now, start: now}
		switch g.kind {
		case bulk:
			if s.bulk.namespace == g.namespace && now.Sub(s.bulk.at) < bulkGap && now.Sub(s.bulk.active) < startFor/2 {
				sp.active = s.bulk.active
			}
			s.bulk.namespace, s.bulk.active, s.bulk.at = g.namespace, sp.active, now
		case fetching:
			sp.polled = now.Add(roundInterval - shortPause)
		case inherited:
			sp.active, sp.hint = now.Add(-dormantAfter), hintRefresh
		case lazy:
			sp.active = now.Add(-dormantAfter)
		}
		if s.open == nil {
			s.open = map[group]*span{}
		}
		s.spans, s.open[g] = append(s.spans, sp), sp
	}
	if e.span == sp {
		return
	}
	if e.span != nil {
		e.span.left = true
	}
	if e.span = sp; !sp.left || !slices.Contains(sp.entries, e) {
		sp.entries = append(sp.entries, e)
	}
}

// restart begins a pin's backoff again. It never postpones a poll that is about to happen.
func (s *schedule) restart(e *entry, now time.Time) {
	if sp := e.span; sp.kind != single || !sp.polled.IsZero() || now.Sub(sp.active) >= eagerFor {
		s.put(e, group{sp.namespace, single}, now)
	}
}

// setFetching gives the pins that receive blocks spans of their own, which are cheap to poll often.
func (s *schedule) setFetching(e *entry, is bool, now time.Time) {
	if was := e.span.kind == fetching; is && !was {
		e.span.done++
		s.put(e, group{e.span.namespace, fetching}, now)
	} else if was && !is {
		s.restart(e, now)
	}
}

// finished records that a poll of a pin has ended a subscriber's wait.
func (s *schedule) finished(e *entry) {
	e.span.done++
	s.eager += refund
}

func (s *schedule) remove(e *entry) { e.span.left, e.span = true, nil }

func (s *schedule) hintHolders(holders holderSet, h hint) {
	if holders != 0 {
		s.hintSpans(h, func(sp *span) bool { return sp.holders&holders != 0 || sp.holders == 0 })
	}
}

func (s *schedule) hintSpans(h hint, selects func(*span) bool) {
	for _, sp := range s.spans {
		if sp.hint < h && selects(sp) {
			sp.hint = h
		}
	}
}

// pick returns the pins to poll now.
func (s *schedule) pick(now time.Time) (picked []*entry) {
	s.compact(now)
	s.refill(now)
	// spend polls the due spans within a budget.
	spend := func(budget *float64, extra *overdraft, due func(*span, time.Time) bool, cost func(*span) float64) {
		affordable := func(sp *span) bool { return *budget > 0 || len(sp.entries) < bulkPins && *extra > 0 }
		for _, sp := range s.order(func(sp *span) bool {
			return affordable(sp) && !now.Before(sp.start) && !sp.polled.Equal(now) && due(sp, now)
		}, cost) {
			if affordable(sp) {
				if *budget <= 0 {
					*extra -= overdraft(sp.price(now))
				}
				*budget -= sp.price(now)
				picked, sp.polled, sp.hint = append(picked, sp.entries...), now, hintNone
				s.served[sp.namespace] += float64(len(sp.entries))
			}
		}
	}
	oldestPoll := func(sp *span) float64 { return -now.Sub(sp.polled).Seconds() }
	spend(&s.eager, &s.overdrafts.eager, (*span).eager, func(sp *span) float64 { // first the spans that are small and were recently active
		return (now.Sub(sp.active) + roundInterval).Seconds() * float64(min(len(sp.entries), bulkPins))
	})
	spend(&s.refresh, new(overdraft), func(sp *span, _ time.Time) bool { return sp.hint == hintRefresh }, oldestPoll)
	spend(&s.sweep, &s.overdrafts.sweep, (*span).sweepable, oldestPoll)
	return picked
}

func (s *schedule) refill(now time.Time) {
	elapsed := min(now.Sub(s.refilled), time.Minute).Seconds()
	s.eager = min(max(s.eager, min(s.eager+elapsed*eagerRate, eagerRate)), maxEager) // only refunds exceed a second's worth
	s.sweep = min(s.sweep+elapsed*sweepRate, 8*sweepRate)
	s.refresh, s.refilled = min(s.refresh+elapsed*refreshRate, refreshRate/2), now
	s.overdrafts.eager.refill(elapsed * eagerRate)
	s.overdrafts.sweep.refill(elapsed * sweepRate)
	if s.served == nil {
		s.served = map[string]float64{}
	}
	decay := math.Exp(-elapsed / fairnessWindow.Seconds())
	for namespace := range s.served {
		s.served[namespace] *= decay
	}
	maps.DeleteFunc(s.served, func(_ string, polls float64) bool { return polls < 0.1 })
}

// order returns the selected spans so that the namespaces get equal numbers of polls, each for its cheapest
// spans first.
func (s *schedule) order(selects func(*span) bool, cost func(*span) float64) []*span {
	type candidate struct {
		*span
		rank float64
	}
	var candidates []candidate
	for _, sp := range s.spans {
		if selects(sp) {
			candidates = append(candidates, candidate{sp, cost(sp)})
		}
	}
	byRank := func(a, b candidate) int { return cmp.Compare(a.rank, b.rank) }
	slices.SortStableFunc(candidates, byRank)
	before := map[string]float64{}
	for i, c := range candidates {
		candidates[i].rank = s.served[c.namespace] + before[c.namespace]
		before[c.namespace] += float64(len(c.entries))
	}
	slices.SortStableFunc(candidates, byRank)
	spans := make([]*span, len(candidates))
	for i, c := range candidates {
		spans[i] = c.span
	}
	return spans
}

// compact drops the pins that have left their spans, activates the neighbours of progress, and merges
// the dormant spans of each namespace.
func (s *schedule) compact(now time.Time) {
	clear(s.open)
	ahead, previous, dormant := map[string]int{}, map[string]*span{}, map[string]*span{}
	s.spans = slices.DeleteFunc(s.spans, func(sp *span) bool {
		if sp.left {
			sp.entries = slices.DeleteFunc(sp.entries, func(e *entry) bool { return e.span != sp })
		}
		switch {
		case sp.kind == fetching:
			sp.active = now.Add(-time.Second)
		case sp.progressed(now):
			sp.active = now.Add(-firstPause)
			if before := previous[sp.namespace]; before != nil && before.kind == bulk && sp.kind == bulk {
				before.active = sp.active
			}
			ahead[sp.namespace] += lookAhead
		case ahead[sp.namespace] > 0 && now.Sub(sp.active) >= firstPause:
			sp.active = now.Add(-firstPause)
			ahead[sp.namespace]--
		}
		sp.left, sp.done, previous[sp.namespace] = false, 0, sp
		if n := len(sp.entries); n == 0 || n == spanPins || !sp.dormant(now) {
			return n == 0
		}
		if into := dormant[sp.namespace]; into != nil && len(into.entries)+len(sp.entries) <= spanPins {
			into.absorb(sp)
			return true
		}
		dormant[sp.namespace] = sp
		return false
	})
}

func (sp *span) absorb(other *span) {
	for _, e := range other.entries {
		e.span = sp
	}
	sp.entries, sp.holders, sp.hint = append(sp.entries, other.entries...), sp.holders|other.holders, max(sp.hint, other.hint)
	if other.active.After(sp.active) {
		sp.active = other.active
	}
	if other.polled.Before(sp.polled) {
		sp.polled = other.polled
	}
}
