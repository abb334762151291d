package events

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// never is the completion time of a pin that cannot be fetched.
const never = 1000 * time.Hour

type modelPin struct {
	id       api.EventID
	done     time.Duration // when it completes, since the start
	fetching bool
	settled  time.Duration // when a poll found it complete; 0 if none has
}

// model runs a schedule against pins with known completion times.
type model struct {
	schedule schedule
	pins     []modelPin
	now      time.Duration
	polls    int
}

func (m *model) time() time.Time { return time.Unix(1e9, 0).Add(m.now) }

// accept adds count pins in log entries of perEntry, and returns the position of the first. after gives
// each one's time to completion.
func (m *model) accept(namespace string, count, perEntry int, after func(i int) time.Duration) (first int) {
	first = len(m.pins)
	for i := range count {
		id := api.EventID{Index: uint64(first + i/perEntry + 1), Position: uint32(i % perEntry)}
		m.pins = append(m.pins, modelPin{id: id, done: m.now + after(i)})
		m.schedule.add(id, namespace, m.time())
	}
	return first
}

func in(d time.Duration) func(int) time.Duration { return func(int) time.Duration { return d } }

func (m *model) run(d time.Duration) {
	for end := m.now + d; m.now < end; {
		m.now += pollInterval
		picked := m.schedule.pick(m.time())
		results := make([]result, len(picked))
		for n, at := range picked {
			sp := m.schedule.spans[at]
			i, _ := slices.BinarySearchFunc(m.pins, sp.first, func(p modelPin, id api.EventID) int { return p.id.Compare(id) })
			for ; i < len(m.pins) && m.pins[i].id.Compare(sp.last) <= 0; i++ {
				switch p := &m.pins[i]; {
				case p.settled > 0:
					continue
				case p.done <= m.now:
					p.settled, results[n].progress = m.now, true
				default:
					results[n].left = append(results[n].left, remaining{p.id, p.fetching})
				}
				m.polls++
			}
		}
		m.schedule.update(picked, results, m.time())
	}
}

// wantDelay checks that count pins from first on were settled within limit of their completion.
func (m *model) wantDelay(t *testing.T, first, count int, limit time.Duration) {
	t.Helper()
	for i, p := range m.pins[first : first+count] {
		if p.settled == 0 || p.settled-p.done > limit {
			t.Fatalf("pin %d completed at %s and was settled at %s, want within %s", i, p.done, p.settled, limit)
		}
	}
}

func TestQuietClusterSettlesPromptly(t *testing.T) {
	var m model
	m.accept("a", 20, 1, in(never))
	m.accept("a", 30, 1, func(i int) time.Duration { return time.Duration(i*i) * 411 * time.Millisecond })
	m.run(6 * time.Minute)
	m.wantDelay(t, 20, 30, 400*time.Millisecond)
}

func TestDormantPinIsPolledRarely(t *testing.T) {
	var m model
	m.accept("a", 1, 1, in(time.Hour))
	m.run(dormantAfter)
	m.polls = 0
	m.run(time.Hour)
	m.wantDelay(t, 0, 1, dormantGap)
	if limit := int(time.Hour / dormantGap); int(m.polls) > limit {
		t.Errorf("%d polls, want at most %d", m.polls, limit)
	}
}

func TestPollsFollowABulkWrite(t *testing.T) {
	const count, rate = 200_000, 5000
	var m model
	m.accept("a", count, 1000, func(i int) time.Duration { return time.Second + time.Duration(i)*time.Second/rate })
	m.run(count/rate*time.Second + 5*time.Second)
	m.wantDelay(t, 0, count, 2*time.Second)
	if len(m.schedule.spans) > 0 || m.polls > 5*count/2 {
		t.Errorf("%d polls for %d pins, and %d spans are left", m.polls, count, len(m.schedule.spans))
	}
}

// Pins that can never be fetched delay no other pin, cost a fixed rate, and are still polled.
func TestDeadPinsStarveNoOthers(t *testing.T) {
	const dead = 100_000
	var m model
	m.accept("a", dead, 1000, in(never))
	m.run(300 * time.Millisecond)
	single := m.accept("a", 1, 1, in(200*time.Millisecond))
	bulk := m.accept("b", 5000, 1000, func(i int) time.Duration { return time.Duration(i) * time.Millisecond })
	m.run(10 * time.Second)
	m.wantDelay(t, single, 1, 400*time.Millisecond)
	m.wantDelay(t, bulk, 5000, 2*time.Second)

	large := m.accept("b", 1, 1, in(100*time.Second))
	m.pins[large].fetching = true
	m.pins[dead/2].done = m.now
	m.polls = 0
	const lap = dead / sweepRate * time.Second
	m.run(lap + 5*time.Second)
	m.wantDelay(t, large, 1, 500*time.Millisecond)
	m.wantDelay(t, dead/2, 1, lap+5*time.Second)
	if rate := float64(m.polls) / lap.Seconds(); rate > 1.05*(eagerRate+sweepRate) {
		t.Errorf("%.0f polls per second", rate)
	}
}

func TestSpansOfSinglePinsAreBounded(t *testing.T) {
	var m model
	m.accept("a", 10*manySpans, 1, in(never))
	if n := len(m.schedule.spans); n > manySpans+10*manySpans/spanPins {
		t.Errorf("%d spans", n)
	}
	m.now += mergeAfter
	if m.run(pollInterval); len(m.schedule.spans) > 11*manySpans/spanPins {
		t.Errorf("%d spans after merging", len(m.schedule.spans))
	}
}
