package rpc

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BlockStream carries blocks to one peer, with back-pressure. It is used by
// one goroutine at a time.
type BlockStream struct {
	to      peer.ID
	cancel  context.CancelFunc
	batches chan api.BlockBatch
	replies chan Reply[uint64]
	done    chan struct{}
	err     error // of the transport, once done is closed
	waiting int   // batches sent and not yet acknowledged
	sent    uint64
	flushed bool
	broke   bool
	failed  error
}

// window is how many batches may be under way to a peer.
const window = 8

// OpenBlocks starts a stream of blocks to a peer. It ends with Close, or when
// ctx does.
func (c *Client) OpenBlocks(ctx context.Context, to peer.ID) *BlockStream {
	ctx, cancel := context.WithCancel(ctx)
	s := &BlockStream{to: to, cancel: cancel, batches: make(chan api.BlockBatch),
		replies: make(chan Reply[uint64], window), done: make(chan struct{})}
	go func() {
		defer close(s.done)
		s.err = c.transport.Stream(ctx, to, serviceNode, "PutBlocks", s.batches, s.replies)
	}()
	return s
}

// Put sends a batch. An error may be that of an earlier batch; after one the
// stream can only be closed.
func (s *BlockStream) Put(blocks []api.Block) error {
	return s.send(api.BlockBatch{Blocks: blocks})
}

// Flush returns nil when the peer has every block on its disk. Nothing can be put after it. Until
// Close the peer keeps the blocks from its collections, for five minutes at most; one of an older
// version does so for ten seconds.
func (s *BlockStream) Flush() error {
	if s.failed != nil || s.flushed {
		return s.failed
	}
	if err := s.send(api.BlockBatch{End: true}); err != nil {
		return err
	}
	for s.waiting > 0 {
		if err := s.receive(); err != nil {
			return err
		}
	}
	s.flushed = true
	return nil
}

// Close flushes, if that is still to be done, and ends the stream.
func (s *BlockStream) Close() error {
	err := s.Flush()
	if err != nil {
		s.cancel()
	}
	defer s.cancel()
	patience := time.AfterFunc(time.Second, s.cancel) // the peer has nothing more to say
	close(s.batches)
	for reply := range s.replies {
		s.broke = s.broke || reply.Err != nil
	}
	<-s.done
	if patience.Stop() && s.err != nil {
		s.broke = true
	}
	return err
}

// Broke says, after Close, that the peer is known not to have kept the blocks until then: it was
// restarted or cut off, or has waited too long. Of one that is only slow nothing is known.
func (s *BlockStream) Broke() bool { return s.broke }

// Abort ends the stream; what was sent may or may not be stored.
func (s *BlockStream) Abort() {
	if s.failed == nil {
		s.failed = api.Errorf(api.CodeUnavailable, "the add was given up")
	}
	_ = s.Close()
}

func (s *BlockStream) send(batch api.BlockBatch) error {
	if s.failed != nil {
		return s.failed
	}
	for s.waiting >= window {
		if err := s.receive(); err != nil {
			return err
		}
	}
	for {
		select {
		case s.batches <- batch:
			s.waiting++
			s.sent += uint64(len(batch.Blocks))
			return nil
		case reply, ok := <-s.replies:
			if err := s.acknowledge(reply, ok); err != nil {
				return err
			}
		case <-s.done:
			for reply := range s.replies { // the last one says why
				if err := s.acknowledge(reply, true); err != nil {
					return err
				}
			}
			return s.fail(s.err)
		}
	}
}

func (s *BlockStream) receive() error {
	reply, ok := <-s.replies
	return s.acknowledge(reply, ok)
}

func (s *BlockStream) acknowledge(reply Reply[uint64], ok bool) error {
	if !ok { // the peer has ended the stream; ours has not ended by that
		s.cancel()
		<-s.done
		if errors.Is(s.err, context.Canceled) {
			return s.fail(nil)
		}
		return s.fail(s.err)
	}
	if reply.Err != nil {
		return s.fail(reply.Err)
	}
	s.waiting--
	return nil
}

func (s *BlockStream) fail(err error) error {
	if err == nil {
		err = io.ErrUnexpectedEOF
	}
	var coded *api.Error
	if !errors.As(err, &coded) {
		err = api.Errorf(api.CodeUnavailable, "send blocks to peer %s: %w", s.to, err)
	}
	s.failed = err
	return err
}

// PutBlocks takes batches until one says End, and acknowledges each when it is
// written, the last one when all are durable. A stream that ends without End
// was cut off. The lease lasts until the sender closes it, when it has made the
// pin (INV-KEPT). One that is silent for blockSilence is given up, so that a sender
// that stands still does not hold off garbage collection here for good.
func (s *nodeService) PutBlocks(ctx context.Context, in <-chan api.BlockBatch, out chan<- Reply[uint64]) error {
	defer close(out)
	release, err := s.handler.Lease(ctx)
	if err != nil {
		select {
		case out <- Reply[uint64]{Err: api.AsError(err)}:
		case <-ctx.Done():
		}
		return nil
	}
	defer release()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var stored uint64
	batches := ahead(ctx, in)
	for ended := false; ; {
		batch, ok, err := nextBatch(ctx, batches)
		if err != nil {
			select {
			case out <- Reply[uint64]{Value: stored, Err: api.AsError(err)}:
			default: // the acknowledgements are not taken either
			}
			return nil
		}
		if !ok || ended {
			return nil
		}
		err = s.handler.PutBlocks(ctx, batch.Blocks)
		if err == nil && batch.End {
			err = s.handler.Sync(ctx)
		}
		stored += uint64(len(batch.Blocks))
		reply := Reply[uint64]{Value: stored, Err: api.AsError(err)}
		select {
		case out <- reply:
		case <-ctx.Done():
			return nil
		}
		if ended = batch.End; reply.Err != nil {
			return nil
		}
	}
}

// blockSilence is how long a sender of blocks may say nothing. The adder sends
// an empty batch every 30 s while it has none; peers of an older version send
// none, and a batch of theirs takes long to fill when their client is slow.
const blockSilence = 5 * time.Minute

// nextBatch waits for a batch; false: there are no more.
func nextBatch(ctx context.Context, batches <-chan api.BlockBatch) (api.BlockBatch, bool, error) {
	silence := time.NewTimer(blockSilence)
	defer silence.Stop()
	select {
	case batch, ok := <-batches:
		return batch, ok, nil
	case <-ctx.Done():
		return api.BlockBatch{}, false, nil
	case <-silence.C:
		return api.BlockBatch{}, false, api.Errorf(api.CodeUnavailable, "no block came for %s: the add was given up here", blockSilence)
	}
}
