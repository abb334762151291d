package eventfeed

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// heartbeat is how often a stream sends its cursor. That keeps proxies from closing it, shows the client
// that the peer is alive, and keeps the cursor of a subscriber with few events from becoming too old.
const heartbeat = 10 * time.Second

// errStopped signals that the caller stopped iterating.
var errStopped = errors.New("iteration stopped by the caller")

// Stream yields, in the format of server-sent events, the events after q.After that q selects. The first item
// is that cursor, which must be set. The items must not be modified. An error is yielded last, and unless
// q.NoFollow is set there always is one. check runs with each heartbeat, and ends the stream if it fails.
func (f *Feed) Stream(ctx context.Context, q api.EventQuery, check func(context.Context) error) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		s := &stream{feed: f, filter: q.EventFilter, cursor: q.After, created: f.log.NamespaceCreated(q.Namespace), yield: yield}
		err := s.run(ctx, q, check)
		if api.CodeOf(err) == api.CodeGone {
			f.dropped.Add(1)
		}
		if err != nil && !errors.Is(err, errStopped) {
			yield(nil, err)
		}
	}
}

// stream is the state of one subscriber.
type stream struct {
	feed   *Feed
	filter api.EventFilter
	cursor api.EventID // every selected event up to here has been sent
	// created is the log index that created the filter's namespace. Earlier events belong to a removed one.
	created uint64
	yield   func([]byte, error) bool
}

func (s *stream) run(ctx context.Context, q api.EventQuery, check func(context.Context) error) error {
	if q.Oldest { // the log may have been trimmed since the caller read its floor
		s.cursor = api.EventID{}
	}
	// Read before sending anything, so that a bad cursor gets an HTTP status.
	first, err := readPage(s.feed.log, s.cursor, s.filter)
	if err != nil {
		return err
	}
	end := s.feed.log.LastEvent()
	defer s.feed.join()()
	if err := s.write(cursorText(q.After)); err != nil {
		return err
	}
	if err := s.send(ctx, first); err != nil {
		return err
	}
	beat := time.NewTicker(heartbeat)
	defer beat.Stop()
	for !q.NoFollow || s.cursor.Compare(end) < 0 {
		if err := s.step(ctx, beat.C, check); err != nil {
			return err
		}
	}
	return s.write(cursorText(s.cursor))
}

// step sends the next page or a heartbeat, or waits for new events.
func (s *stream) step(ctx context.Context, beat <-chan time.Time, check func(context.Context) error) error {
	recent := s.feed.recent.Load()
	behind, ready := s.cursor.Compare(recent.last) < 0, recent.replaced
	if behind {
		ready = make(chan struct{})
		close(ready)
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-beat:
		if err := check(ctx); err != nil {
			return err
		}
		return s.write(cursorText(s.cursor))
	case <-ready:
	}
	if !behind {
		// Spread the subscribers over the pause. If all ran at once, requests would wait for them.
		backoff.Sleep(ctx, rand.N(s.feed.pause())) // if ctx is done, the next step says so
		return nil
	}
	p := recent.pageAfter(s.cursor)
	if p == nil {
		var err error
		if p, err = readPage(s.feed.log, s.cursor, s.filter); err != nil {
			return err
		}
	}
	return s.send(ctx, p)
}

// send writes the selected events of a page that follow the cursor, and advances the cursor.
func (s *stream) send(ctx context.Context, p *page) error {
	// The token of a removed namespace's subscriber may not have been checked again yet.
	if s.feed.log.NamespaceCreated(s.filter.Namespace) > s.created {
		return api.Errorf(api.CodeNotFound, "the namespace %s was removed; subscribe again for the events of the new one with that name", s.filter.Namespace)
	}
	text, count, err := p.selected(func(e *api.Event) bool {
		return s.filter.Selects(e) && e.ID.Compare(s.cursor) > 0 && (e.Namespace == "" || e.ID.Index > s.created)
	})
	if s.cursor = p.last; err != nil || count == 0 {
		return err
	}
	// A subscriber that does not read keeps the text, and the events that it was made from.
	request, memory := share.Of(ctx), 2*int64(len(text))
	if s.feed.recent.Load().pageAfter(p.after) == p {
		memory = 0 // the page is shared
	}
	if err := request.HoldNow(memory); err != nil {
		return err
	}
	defer request.Free(memory)
	s.feed.sent.Add(uint64(count))
	return s.write(text)
}

func (s *stream) write(text []byte) error {
	if !s.yield(text, nil) {
		return errStopped
	}
	return nil
}
