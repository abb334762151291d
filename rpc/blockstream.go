package rpc

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// BlockStream sends blocks to one peer, with back-pressure. It is not safe for concurrent use.
type BlockStream struct {
	to      peer.ID
	cancel  context.CancelFunc
	batches chan api.BlockBatch
	replies chan Reply[uint64]
	done    chan struct{}
	err     error // transport error, valid once done is closed
	waiting int   // batches sent and not yet acknowledged
	lease   *writeowner.Remote
	flushed bool
	broke   bool
	failed  error
}

// window is the maximum number of unacknowledged batches per stream.
const window = 8

// OpenBlocks opens a block stream to a peer. It ends with Close or when ctx is done.
func (c *Client) OpenBlocks(ctx context.Context, to peer.ID) *BlockStream {
	ctx, cancel := context.WithCancel(ctx)
	s := &BlockStream{to: to, cancel: cancel, batches: make(chan api.BlockBatch),
		replies: make(chan Reply[uint64], window), done: make(chan struct{}), lease: writeowner.RemoteOf(ctx)}
	go func() {
		defer close(s.done)
		arriving := make(chan Reply[uint64])
		var passing sync.WaitGroup
		passing.Go(func() { s.pass(ctx, arriving) })
		s.err = c.transport.Stream(ctx, to, serviceNode, "PutBlocks", s.batches, arriving)
		passing.Wait()
	}()
	return s
}

// pass queues the replies for the sender. It reports each to the lease at once, because a sender that has nothing
// to send does not read them.
func (s *BlockStream) pass(ctx context.Context, arriving <-chan Reply[uint64]) {
	defer close(s.replies)
	defer s.lease.End()
	for reply := range arriving {
		if reply.Err == nil {
			if id := writeowner.ID(reply.Value); id >= writeowner.MinID {
				s.lease.Set(id)
			}
			s.lease.Written()
		}
		select {
		case s.replies <- reply:
		case <-ctx.Done():
		}
	}
}

// Put sends a batch of blocks without waiting for it to be stored, so an error may belong to an
// earlier batch. After an error, only Close is allowed.
func (s *BlockStream) Put(blocks []api.Block) error {
	return s.send(api.BlockBatch{Blocks: blocks})
}

// Flush returns nil once the peer has every block on disk. Put must not be called afterwards. The
// peer protects the blocks from GC until Close, for at most five minutes (first release: ten seconds).
func (s *BlockStream) Flush() error { return s.PutLast(nil) }

// PutLast is Put followed by Flush, in one message.
func (s *BlockStream) PutLast(blocks []api.Block) error {
	if s.failed != nil || s.flushed {
		return s.failed
	}
	if err := s.send(api.BlockBatch{Blocks: blocks, End: true}); err != nil {
		return err
	}
	err := s.Drain()
	s.flushed = err == nil
	return err
}

// Drain returns nil once the peer has written the batches sent so far. They need not be durable yet.
func (s *BlockStream) Drain() error {
	for s.failed == nil && s.waiting > 0 {
		if err := s.receive(); err != nil {
			return err
		}
	}
	return s.failed
}

// Close flushes, if necessary, and ends the stream.
func (s *BlockStream) Close() error {
	err := s.Flush()
	if err != nil {
		s.cancel()
	}
	defer s.cancel()
	timeout := time.AfterFunc(time.Second, s.cancel) // no more replies are expected
	close(s.batches)
	for reply := range s.replies {
		s.broke = s.broke || reply.Err != nil
	}
	<-s.done
	if timeout.Stop() && s.err != nil {
		s.broke = true
	}
	return err
}

// Broke reports, after Close, that the peer lost its GC protection of the blocks early: it
// restarted, was disconnected or timed out. A peer that is merely slow does not count.
func (s *BlockStream) Broke() bool { return s.broke }

// Abort ends the stream. Blocks already sent may or may not be stored.
func (s *BlockStream) Abort() {
	if s.failed == nil {
		s.failed = api.Errorf(api.CodeUnavailable, "the add was aborted")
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
	s.lease.Sent()
	for {
		select {
		case s.batches <- batch:
			s.waiting++
			return nil
		case reply, ok := <-s.replies:
			if err := s.acknowledge(reply, ok); err != nil {
				return err
			}
		case <-s.done:
			for reply := range s.replies { // drain the replies: the last one carries the error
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
	if !ok { // the peer closed its side; ours is still open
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

// PutBlocks stores batches until one has End set. It acknowledges each once it is written, and the
// last once all are durable. GC is blocked on this peer until the sender, having created the pin,
// closes the stream (INV-KEPT), or until the stream is idle for blockIdleTimeout.
//
// A reply counts the blocks so far, but that to an empty batch before the last identifies the lease. It
// cannot have a field for this, because earlier releases refuse unknown ones. None reads the count.
func (s *nodeService) PutBlocks(ctx context.Context, in <-chan api.BlockBatch, out chan<- Reply[uint64]) error {
	defer close(out)
	from, _ := sender(ctx) // every transport sets it
	owner := writeowner.New("an add through peer "+from.String(), from)
	ctx = owner.In(ctx)
	release, err := s.handler.Lease(ctx)
	if err != nil {
		select {
		case out <- Reply[uint64]{Err: api.AsError(err)}:
		case <-ctx.Done():
		}
		return nil
	}
	defer release()
	ctx, end := s.scopes.begin(ctx, owner.ID)
	defer end()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var stored uint64
	batches := readAhead(ctx, in)
	for ended := false; ; {
		batch, ok, err := nextBatch(ctx, batches)
		if err != nil {
			select {
			case out <- Reply[uint64]{Value: stored, Err: api.AsError(err)}:
			default: // drop the error: the sender is not reading replies either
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
		if len(batch.Blocks) == 0 && !batch.End {
			reply.Value = uint64(owner.ID)
		}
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

// blockIdleTimeout keeps a stalled sender from blocking GC forever. An idle adder sends an empty
// batch every 30 s, but the first release does not, and a slow client fills a batch slowly.
const blockIdleTimeout = 5 * time.Minute

// nextBatch waits for a batch, and returns false if there are no more.
func nextBatch(ctx context.Context, batches <-chan api.BlockBatch) (api.BlockBatch, bool, error) {
	timeout := time.NewTimer(blockIdleTimeout)
	defer timeout.Stop()
	select {
	case batch, ok := <-batches:
		return batch, ok, nil
	case <-ctx.Done():
		return api.BlockBatch{}, false, nil
	case <-timeout.C:
		return api.BlockBatch{}, false, api.Errorf(api.CodeUnavailable, "add aborted: no block received for %s", blockIdleTimeout)
	}
}
