package rpc

import (
	"context"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// legacyStream yields the items of a first-release stream, which has no end marker.
func legacyStream[In, Out any](ctx context.Context, c *Client, to peer.ID, service, method string, in In) iter.Seq2[Out, error] {
	return func(yield func(Out, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		requests := make(chan In, 1)
		requests <- in
		close(requests)
		replies := make(chan Reply[[]Out], 2)
		done := make(chan error, 1)
		go func() { done <- c.transport.Stream(ctx, to, service, method, requests, replies) }()
		stop := func() {
			cancel()
			for range replies {
			}
			<-done
		}
		var zero Out
		for reply := range replies {
			for _, item := range reply.Value {
				if !yield(item, nil) {
					stop()
					return
				}
			}
			if reply.Err != nil {
				yield(zero, reply.Err)
				stop()
				return
			}
		}
		if err := <-done; err != nil {
			yield(zero, err)
		}
	}
}

// sendLegacyBatches is sendFrames for peers of the first release. An error is the last message.
func sendLegacyBatches[In, T any](ctx context.Context, in <-chan In, out chan<- Reply[[]T],
	items func(context.Context, In) iter.Seq2[T, error]) error {
	defer close(out)
	request, ok := <-in
	defer drain(in)
	if !ok {
		return nil
	}
	var batch []T
	send := func(r Reply[[]T]) bool {
		select {
		case out <- r:
			return true
		case <-ctx.Done():
			return false
		}
	}
	for item, err := range items(ctx, request) {
		if err != nil {
			send(Reply[[]T]{Value: batch, Err: api.AsError(err)})
			return nil
		}
		if batch = append(batch, item); len(batch) == batchSize {
			if !send(Reply[[]T]{Value: batch}) {
				return nil
			}
			batch = nil
		}
	}
	if len(batch) > 0 {
		send(Reply[[]T]{Value: batch})
	}
	return nil
}

// Standing reports whether the caller is a member. Only peers of the first release call it here;
// later ones use the join protocol.
func (s *clusterService) Standing(ctx context.Context, in Nothing, out *Reply[api.Standing]) error {
	return (&joinerService{s.joiner}).Standing(ctx, in, out)
}

// StatusAll streams this peer's pin statuses like StatusEach, in the first release's format.
func (s *trackerService) StatusAll(ctx context.Context, in <-chan api.StatusQuery, out chan<- Reply[[]api.PinInfo]) error {
	return sendLegacyBatches(ctx, in, out, s.handler.LocalStatusAll)
}

// RecoverAll retries all failed pins like RecoverEach, and replies in the first release's format.
func (s *trackerService) RecoverAll(ctx context.Context, in <-chan Nothing, out chan<- Reply[[]api.PinInfo]) error {
	return sendLegacyBatches(ctx, in, out, s.recoverAll)
}

// RepoGC runs GC for a caller of the first release, which expects all removed blocks in one reply.
func (s *nodeService) RepoGC(ctx context.Context, _ Nothing, out *Reply[api.RepoGC]) error {
	return out.set(s.handler.LocalRepoGC(ctx))
}
