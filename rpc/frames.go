package rpc

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Frame is one message of a stream. End marks the last one, so that a truncated stream is detected.
// A frame without items is a keep-alive.
type Frame[T any] struct {
	Items []T        `codec:",omitempty"`
	End   bool       `codec:",omitempty"`
	Err   *api.Error `codec:",omitempty"` // only in the last frame
}

const (
	// batchSize is the maximum number of items per frame.
	batchSize = 256
	// keepAliveInterval is how often a server sends an empty frame to show that it is still working.
	keepAliveInterval = time.Second
	// A client gives up after waiting this long for a frame. Heavy operations get the longer timeout.
	idleTimeout     = 5 * time.Second
	longIdleTimeout = 30 * time.Second
)

// sendFrames answers a stream's single request with a sequence of items.
func sendFrames[In, T any](ctx context.Context, in <-chan In, out chan<- Frame[T], items func(context.Context, In) iter.Seq2[T, error]) error {
	return sendWeightedFrames(ctx, func(T) int { return 1 }, batchSize, in, out, items)
}

// sendWeightedFrames is like sendFrames, but a frame is full when the sum of weigh over its items
// reaches limit.
func sendWeightedFrames[In, T any](ctx context.Context, weigh func(T) int, limit int, in <-chan In,
	out chan<- Frame[T], items func(context.Context, In) iter.Seq2[T, error]) error {
	defer close(out)
	request, ok := <-in
	defer drain(in)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	batches := make(chan Frame[T])
	go func() {
		defer close(batches)
		batch(ctx, weigh, limit, items(ctx, request), batches)
	}()
	alive := time.NewTicker(keepAliveInterval)
	defer alive.Stop()
	for {
		var frame Frame[T]
		select {
		case frame, ok = <-batches:
			if !ok {
				return nil
			}
		case <-alive.C:
		case <-ctx.Done():
			for range batches { // wait for items to return before the stream ends
			}
			return nil
		}
		select {
		case out <- frame:
		case <-ctx.Done():
			for range batches {
			}
			return nil
		}
		if frame.End {
			return nil
		}
	}
}

// batch groups items into frames until they end or ctx is done.
func batch[T any](ctx context.Context, weigh func(T) int, limit int, items iter.Seq2[T, error], out chan<- Frame[T]) {
	next := Frame[T]{}
	pass := func() bool {
		select {
		case out <- next:
			return true
		case <-ctx.Done():
			return false
		}
	}
	flushed, weight := time.Now(), 0
	for item, err := range items {
		if err != nil {
			next.Err = api.AsError(err)
			break
		}
		next.Items = append(next.Items, item)
		weight += weigh(item)
		// Send a frame that is not full after keepAliveInterval, so that slow items are not held back.
		if weight >= limit || time.Since(flushed) > keepAliveInterval {
			if !pass() {
				return
			}
			next, flushed, weight = Frame[T]{}, time.Now(), 0
		}
	}
	next.End = true
	pass()
}

// drain discards the remaining requests in the background, because gorpc ends a stream only after
// reading them all.
func drain[T any](in <-chan T) {
	go func() {
		for range in {
		}
	}()
}

// readAhead keeps reading from in, buffering up to window items, because gorpc notices a lost
// caller only while it reads. Once ctx is done it discards the items.
func readAhead[T any](ctx context.Context, in <-chan T) <-chan T {
	out := make(chan T, window)
	go func() {
		defer close(out)
		for item := range in {
			select {
			case out <- item:
			case <-ctx.Done():
			}
		}
	}()
	return out
}

var errUnknownMethod = errors.New("method not supported: the peer runs an older version")

// frames sends one request and yields the items of the reply. A truncated or idle stream is a
// CodeUnavailable error. If the peer lacks the method, fallback is used instead.
func frames[In, T any](ctx context.Context, c *Client, to peer.ID, service, method string, in In,
	timeout time.Duration, fallback iter.Seq2[T, error]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var zero T
		err := receive(ctx, c, to, service, method, in, timeout, func(f Frame[T]) bool {
			for _, item := range f.Items {
				if !yield(item, nil) {
					return false
				}
			}
			return true
		})
		switch {
		case errors.Is(err, errUnknownMethod):
			fallback(yield)
		case err != nil:
			yield(zero, err)
		}
	}
}

// receive passes the frames of a stream to take until it returns false.
func receive[In, T any](ctx context.Context, c *Client, to peer.ID, service, method string, in In,
	timeout time.Duration, take func(Frame[T]) bool) error {
	requests := make(chan In, 1)
	requests <- in
	close(requests)
	return exchange(ctx, c, to, service, method, requests, timeout, take)
}

// exchange is like receive for a stream of requests, which the caller must close.
func exchange[In, T any](ctx context.Context, c *Client, to peer.ID, service, method string, requests chan In,
	timeout time.Duration, take func(Frame[T]) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	replies := make(chan Frame[T])
	done := make(chan error, 1)
	go func() { done <- c.transport.Stream(ctx, to, service, method, requests, replies) }()
	finish := func() {
		for range replies {
		}
		<-done
	}
	idle := time.NewTimer(timeout)
	defer idle.Stop()
	for {
		select {
		case f, open := <-replies:
			if !open {
				if err := <-done; err != nil {
					return err
				}
				return api.Errorf(api.CodeUnavailable, "the reply from peer %s was cut off", to)
			}
			idle.Stop()
			if !take(f) {
				cancel()
				finish()
				return nil
			}
			if f.End {
				defer time.AfterFunc(time.Second, cancel).Stop() // no more frames are expected
				finish()
				if f.Err != nil {
					return f.Err
				}
				return nil
			}
			idle.Reset(timeout)
		case <-idle.C:
			cancel()
			finish()
			return api.Errorf(api.CodeUnavailable, "peer %s sent nothing for %s", to, timeout)
		}
	}
}
