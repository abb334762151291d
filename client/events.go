package client

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// eventSilence is how long a stream may be silent before the client reconnects. Peers send a heartbeat
	// every 10 seconds.
	eventSilence = 30 * time.Second
	// maxReconnectPause limits the pause between attempts to resume a stream.
	maxReconnectPause = 5 * time.Second
)

// EventOptions holds the optional callbacks of Client.Events. They run in the goroutine that iterates.
type EventOptions struct {
	// Connected is called whenever the stream has been opened or resumed, with the cursor after which it
	// continues. No later event can be missed, so the first call is the time to pin, or to list the pins.
	Connected func(cursor api.EventID)
	// Disconnected is called with the reason before each attempt to resume the stream.
	Disconnected func(err error)
}

// Events yields the events that q selects, in order, until ctx is done; q.Namespace, if set, replaces
// Config.Namespace. Once the stream is open, Events resumes it after any interruption, through any of the
// client's addresses, and neither repeats nor skips an event. To resume in another process, pass the ID of the
// last handled event as q.After.
//
// An error is yielded last. It has the code gone if the cluster no longer keeps the events after the cursor, and
// unsupported if the cluster or the peer is of an earlier version.
func (c *Client) Events(ctx context.Context, q api.EventQuery, options ...EventOptions) iter.Seq2[api.Event, error] {
	return func(yield func(api.Event, error) bool) {
		s := &subscription{sender: c.sender, query: q, yield: yield}
		if len(options) > 0 {
			s.options = options[0]
		}
		if err := s.run(ctx); err != nil && !errors.Is(err, errStopped) {
			yield(api.Event{}, err)
		}
	}
}

// subscription is one call to Client.Events.
type subscription struct {
	sender  *sender
	query   api.EventQuery // After advances with the stream
	options EventOptions
	yield   func(api.Event, error) bool
	opened  bool // a peer has accepted the query
}

func (s *subscription) run(ctx context.Context) error {
	for pause := backoff.New(s.sender.retry.initialBackoff, maxReconnectPause); ; {
		began := time.Now()
		err := s.connect(ctx)
		switch code := api.CodeOf(err); {
		case err == nil, errors.Is(err, errStopped):
			return err
		case ctx.Err() != nil:
			return api.Errorf(api.CodeUnavailable, "stopped following the events: %w", context.Cause(ctx))
		case !s.opened, !isRetryable(code) && code != api.CodeRateLimited && code != api.CodeInternal: // a proxy's 502 is internal
			return err
		}
		if s.options.Disconnected != nil {
			s.options.Disconnected(err)
		}
		// Start with another peer: this one may accept connections although it is cut off from the cluster.
		s.sender.last.Store((s.sender.last.Load() + 1) % int32(len(s.sender.targets)))
		if time.Since(began) > maxReconnectPause {
			pause.Reset()
		}
		pause.Wait(ctx) // if ctx is done, so is the next attempt
	}
}

func (s *subscription) call() call {
	return call{method: http.MethodGet, path: "/events", query: ops.EventParams.Values(s.query), recent: true}
}

// connect reads one response. It returns nil only if the peer marked the end of the stream.
func (s *subscription) connect(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(eventSilence, func() { cancel(errTimeout) })
	defer silence.Stop()
	k := s.call()
	resp, err := s.sender.do(ctx, k)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if body, ok := resp.Body.(*responseBody); ok {
		body.stopTimeout()
	}
	messages := newMessageReader(resp.Body)
	for first := true; ; first = false {
		silence.Reset(eventSilence)
		m, err := messages.next()
		if silence.Stop(); err != nil { // the time that the caller takes is not silence
			return responseError(ctx, k, err)
		}
		if m.event == "end" {
			return nil
		}
		if err := s.handle(m); err != nil {
			return err
		}
		if s.opened = true; first && s.options.Connected != nil {
			s.options.Connected(s.query.After)
		}
	}
}

// handle yields the event of a message, if it has one, and advances the cursor.
func (s *subscription) handle(m message) error {
	if m.event == "error" {
		var body errorBody
		if err := decode(m.data, &body); err != nil {
			return api.Errorf(api.CodeInternal, "decode the error that ended the events: %w", err)
		}
		return body.apiError()
	}
	id, err := api.ParseEventID(m.id)
	if err != nil || id.IsZero() {
		return err
	}
	if len(m.data) > 0 {
		var event api.Event
		if err := decode(m.data, &event); err != nil {
			return api.Errorf(api.CodeInvalid, "decode event %s: %w", id, err)
		}
		if !s.yield(event, nil) {
			return errStopped
		}
	}
	s.query.After = id
	return nil
}
