package eventfeed

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// memoryLog has one event per log index, in the namespaces a and b by turns.
type memoryLog struct {
	mu          sync.Mutex
	floor, last uint64
	reads       int
	changed     chan struct{}
}

func newLog() *memoryLog { return &memoryLog{changed: make(chan struct{})} }

func id(index uint64) api.EventID { return api.EventID{Cluster: 1, Index: index} }

func (l *memoryLog) add(count, keep uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last += count
	l.floor = l.last - min(l.last, keep)
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *memoryLog) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

func (l *memoryLog) LastEvent() api.EventID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return id(l.last)
}

func (l *memoryLog) NamespaceCreated(name string) uint64 { return map[string]uint64{"b": 4}[name] }

func (l *memoryLog) Events(after api.EventID, filter api.EventFilter, limit int) (events []api.Event, _ api.EventID, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reads++; after.Index < l.floor {
		return nil, after, api.Errorf(api.CodeGone, "trimmed")
	}
	for ; after.Index < l.last && limit > 0; limit-- {
		after.Index++
		e := api.Event{ID: after, Type: api.EventPinPinned, Namespace: []string{"a", "b"}[after.Index%2], Name: "two\n\nid: lines"}
		if filter.Selects(&e) {
			events = append(events, e)
		}
	}
	return events, after, nil
}

// subscriber collects a stream. Read its fields only while the bubble is idle.
type subscriber struct {
	events, cursors []uint64
	err             error
}

// subscribe starts a subscriber that takes delay for each write.
func subscribe(t *testing.T, f *Feed, q api.EventQuery, delay time.Duration, check error) *subscriber {
	s := &subscriber{}
	go func() {
		for text, err := range f.Stream(t.Context(), q, func(context.Context) error { return check }) {
			s.err = err
			for message := range strings.SplitSeq(strings.TrimSuffix(string(text), "\n\n"), "\n\n") {
				first, _, isEvent := strings.Cut(message, "\n")
				switch at, err := api.ParseEventID(strings.TrimPrefix(first, "id: ")); {
				case err != nil:
					t.Errorf("message %q: %v", message, err)
				case isEvent:
					s.events = append(s.events, at.Index)
				case !at.IsZero():
					s.cursors = append(s.cursors, at.Index)
				}
			}
			select {
			case <-time.After(delay):
			case <-t.Context().Done():
			}
		}
	}()
	synctest.Wait()
	return s
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (s *subscriber) want(t *testing.T, first, last, step uint64) {
	t.Helper()
	var want []uint64
	for index := first; index <= last; index += step {
		want = append(want, index)
	}
	if !slices.Equal(s.events, want) {
		t.Errorf("got %d events, want the %d from %d to %d; error %v", len(s.events), len(want), first, last, s.err)
	}
}

func TestSubscribersShareReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newLog()
		f := New(log)
		var all []*subscriber
		for i := range 99 {
			filter := api.EventFilter{Namespace: []string{"", "a", "b"}[i%3]}
			all = append(all, subscribe(t, f, api.EventQuery{After: id(0), EventFilter: filter}, 0, nil))
		}
		log.reads = 0
		for range 5 {
			log.add(4, 100)
			pass(time.Second)
		}
		for i := 0; i < len(all); i += 3 {
			all[i].want(t, 1, 20, 1)
			all[i+1].want(t, 2, 20, 2)
			all[i+2].want(t, 5, 20, 2) // the earlier ones are from before the namespace was created
		}
		if stats := f.Stats(); log.reads != 5 || stats != (Stats{Subscribers: 99, Sent: 33 * (20 + 10 + 8)}) {
			t.Errorf("%d reads, %+v", log.reads, stats)
		}
	})
}

// A slow subscriber delays no other. It gets every event in order, or an error.
func TestSlowSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const total = recentEvents + 4000
		log := newLog()
		f, q := New(log), api.EventQuery{After: id(0)}
		fast, slow, stalled := subscribe(t, f, q, 0, nil), subscribe(t, f, q, 2*time.Second, nil), subscribe(t, f, q, time.Hour, nil)
		log.add(total-1000, total) // more than the feed keeps
		pass(time.Second)
		log.add(1000, total)
		pass(time.Second)
		fast.want(t, 1, total, 1)
		pass(10 * time.Minute)
		slow.want(t, 1, total, 1)
		log.add(1, 10)
		pass(5 * time.Hour)
		if api.CodeOf(stalled.err) != api.CodeGone || len(stalled.events) > 0 || f.Stats().Dropped != 1 || f.Stats().Subscribers != 2 {
			t.Errorf("the stalled subscriber got %d events and %v; %+v", len(stalled.events), stalled.err, f.Stats())
		}
	})
}

func TestStreamEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newLog()
		f, errCutOff := New(log), errors.New("cut off")
		log.add(2000, 1500)
		past := subscribe(t, f, api.EventQuery{After: id(600), NoFollow: true}, 0, nil)
		past.want(t, 601, 2000, 1)
		if old := subscribe(t, f, api.EventQuery{After: id(499)}, 0, nil); api.CodeOf(old.err) != api.CodeGone || len(old.cursors) > 0 {
			t.Errorf("an old cursor: %+v", old)
		}
		cutOff := subscribe(t, f, api.EventQuery{After: id(2000)}, 0, errCutOff)
		if pass(heartbeat); past.err != nil || !errors.Is(cutOff.err, errCutOff) || f.Stats().Subscribers != 0 {
			t.Errorf("errors %v and %v; %+v", past.err, cutOff.err, f.Stats())
		}
	})
}

func TestHeartbeatAdvancesTheCursor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newLog()
		s := subscribe(t, New(log), api.EventQuery{After: id(0), EventFilter: api.EventFilter{Namespace: "quiet"}}, 0, nil)
		log.add(7, 100)
		if pass(heartbeat); len(s.events) > 0 || !slices.Equal(s.cursors, []uint64{0, 7}) {
			t.Errorf("%+v", s)
		}
	})
}
