package rpc

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Limits of the blocks protocol, which carries the blocks of an add unencoded; gorpc would write
// them in 4 KiB pieces (docs/internals/decisions/block-transfer.md). A batch is a header followed
// by the block data. The header is a 4-byte big-endian length, a flag byte, and each block's size
// (varint) and CID. Replies are length-prefixed JSON, as in the join protocol.
const (
	maxHeader = 1 << 20
	maxBatch  = 4 << 20 // the adder sends 1 MiB plus up to one block
	maxReply  = 64 << 10
	// blockOverhead is the memory in bytes that a block is assumed to use besides its data.
	blockOverhead = 512
	// streamBufferSize lets small blocks share a read or write.
	streamBufferSize = 32 << 10
	// maxUnstored limits the batches per member that have been received but not yet written.
	maxUnstored = 128
	// flagEnd marks the last batch.
	flagEnd = 1
)

// blockServer serves members the two protocols that bypass gorpc: api.BlocksProtocol to store
// blocks here, and api.LendProtocol to fetch them.
type blockServer struct {
	host   *guardedHost
	roleOf func(peer.ID) Role
	node   *nodeService
	events Events
	unsent *share.Pool // the memory of blocks that were read for a member; set by register

	buffers streamBuffers

	mu       sync.Mutex
	unstored map[peer.ID]chan struct{} // semaphores of at most maxUnstored
}

// backlog tracks the slots that one stream holds in its member's semaphore of unstored batches.
type backlog struct{ all, own chan struct{} }

func (c *blockServer) backlogOf(id peer.ID) backlog {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unstored == nil {
		c.unstored = map[peer.ID]chan struct{}{}
	}
	if c.unstored[id] == nil {
		fitting := debug.SetMemoryLimit(-1) / 16 / maxBatch // -1 only reads the limit
		c.unstored[id] = make(chan struct{}, min(max(fitting, 2*window), maxUnstored))
	}
	return backlog{all: c.unstored[id], own: make(chan struct{}, maxUnstored)}
}

// acquire waits for a slot, and returns false if ctx is done first. It needs no timeout: earlier
// batches are eventually written or dropped.
func (b backlog) acquire(ctx context.Context) bool {
	select {
	case b.all <- struct{}{}:
		b.own <- struct{}{}
		return true
	case <-ctx.Done():
		return false
	}
}

// release frees one slot, and reports whether the stream held any.
func (b backlog) release() bool {
	select {
	case <-b.own:
		<-b.all
		return true
	default:
		return false
	}
}

func (c *blockServer) register() {
	c.unsent = share.NewBytes("memory for unsent blocks", max(debug.SetMemoryLimit(-1)/16, maxGetFrame)) // -1 only reads the limit
	c.serve(api.BlocksProtocol, "PutBlocks", c.handlePut, func(s network.Stream, err *api.Error) error {
		return writeMessage(s, Reply[uint64]{Err: err}, maxReply)
	})
	c.serve(api.LendProtocol, "GetBlocks", c.handleGet, func(s network.Stream, err *api.Error) error {
		return writeBlockFrame(bufio.NewWriter(s), Frame[api.Block]{End: true, Err: err})
	})
}

// serve registers a protocol under the access rule and metrics of an RPC method.
func (c *blockServer) serve(name, method string, handle func(network.Stream) (failed bool), refuse func(network.Stream, *api.Error) error) {
	c.host.Host.SetStreamHandler(protocol.ID(name), func(s network.Stream) {
		if !Allowed(c.roleOf(s.Conn().RemotePeer()), serviceNode, method) {
			c.events.refused()
			_ = s.SetWriteDeadline(time.Now().Add(refuseTimeout))
			_ = refuse(s, api.AsError(notMember(s.Conn().LocalPeer())))
			_ = s.Close()
			return
		}
		if c.events.Serves == nil || c.events.Served == nil {
			handle(s)
			return
		}
		c.events.Serves()
		start := time.Now()
		failed := handle(s)
		c.events.Served(serviceNode+"."+method, failed, time.Since(start))
	})
}

// handlePut passes a stream's batches to the node and writes the replies.
func (c *blockServer) handlePut(s network.Stream) (failed bool) {
	caller := s.Conn().RemotePeer()
	ctx, cancel := context.WithCancelCause(context.WithValue(context.Background(), rpc.ContextKeyRequestSender, caller))
	defer cancel(nil)
	batches, replies := make(chan api.BlockBatch), make(chan Reply[uint64])
	var reading, writing sync.WaitGroup
	waiting := c.backlogOf(caller)
	reading.Go(func() {
		defer close(batches)
		if err := c.read(ctx, s, waiting, batches); err != nil {
			cancel(err)
		}
	})
	writing.Go(func() {
		for reply := range replies {
			waiting.release()
			_ = s.SetWriteDeadline(time.Now().Add(messageTimeout))
			if err := writeMessage(s, reply, maxReply); err != nil {
				cancel(err)
			}
		}
	})
	_ = c.node.PutBlocks(ctx, batches, replies) // the error is in the last reply
	writing.Wait()
	if failed = ctx.Err() != nil; failed {
		_ = s.Reset()
	}
	cancel(nil)
	_ = s.Close() // further input is ignored
	reading.Wait()
	for waiting.release() { // batches that were never written
	}
	return failed
}

// read forwards batches to out until the stream ends or ctx is done.
func (c *blockServer) read(ctx context.Context, s network.Stream, waiting backlog, out chan<- api.BlockBatch) error {
	caller, from := s.Conn().RemotePeer(), c.buffers.reader(s)
	defer c.buffers.releaseReader(from)
	for {
		if _, err := from.Peek(1); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read blocks from peer %s: %w", caller, err)
		}
		if !c.host.isMember(caller) {
			return errNotMember
		}
		if !waiting.acquire(ctx) {
			return nil
		}
		if err := s.SetReadDeadline(time.Now().Add(messageTimeout)); err != nil {
			return err
		}
		batch, err := readBatch(ctx, from, c.host.slotsOf(caller))
		if err != nil {
			return fmt.Errorf("read blocks from peer %s: %w", caller, err)
		}
		if err := s.SetReadDeadline(time.Time{}); err != nil {
			return err
		}
		select {
		case out <- batch:
		case <-ctx.Done():
			return nil
		}
	}
}

// readHeader reads a length-prefixed header.
func readHeader(from io.Reader) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(from, length[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(length[:])
	if size == 0 || size > maxHeader {
		return nil, fmt.Errorf("invalid block transfer header of %d bytes (maximum %d)", size, maxHeader)
	}
	header := make([]byte, size)
	_, err := io.ReadFull(from, header)
	return header, err
}

// batchLimits bound the memory of a batch.
type batchLimits struct {
	max   uint64
	large uint64        // larger batches need a slot
	slots chan struct{} // semaphore for large batches
}

// readBatch reads a batch. Any error, including io.EOF, means that it is incomplete.
func readBatch(ctx context.Context, from io.Reader, slots chan struct{}) (api.BlockBatch, error) {
	header, err := readHeader(from)
	if err != nil {
		return api.BlockBatch{}, err
	}
	return readBlocks(ctx, from, header, batchLimits{max: maxBatch, large: largeMessage, slots: slots})
}

// readBlocks reads the block data that follows a header.
func readBlocks(ctx context.Context, from io.Reader, header []byte, in batchLimits) (api.BlockBatch, error) {
	batch, sizes, total, err := parseHeader(header, in.max)
	if err != nil {
		return api.BlockBatch{}, err
	}
	if total > in.large {
		timer := time.NewTimer(messageTimeout)
		defer timer.Stop()
		select {
		case in.slots <- struct{}{}:
			defer func() { <-in.slots }()
		case <-ctx.Done():
			return api.BlockBatch{}, ctx.Err()
		case <-timer.C:
			return api.BlockBatch{}, errTooMany
		}
	}
	for i, size := range sizes {
		batch.Blocks[i].Data = make([]byte, size)
		if _, err := io.ReadFull(from, batch.Blocks[i].Data); err != nil {
			return api.BlockBatch{}, err
		}
	}
	return batch, nil
}

// parseHeader returns a batch without block data, the size of each block, and the bytes of memory
// that the batch needs. It fails if that exceeds limit.
func parseHeader(header []byte, limit uint64) (batch api.BlockBatch, sizes []uint64, total uint64, err error) {
	batch.End = header[0] == flagEnd
	for header = header[1:]; len(header) > 0; {
		size, n := binary.Uvarint(header)
		if n <= 0 || size > limit {
			return batch, nil, 0, errors.New("a block size in the batch header is malformed or over the limit")
		}
		if total += size + blockOverhead; total > limit {
			return batch, nil, 0, fmt.Errorf("a batch of blocks exceeds the limit of %d bytes", limit)
		}
		length, name, err := cid.CidFromBytes(header[n:])
		if err != nil {
			return batch, nil, 0, fmt.Errorf("invalid block CID: %w", err)
		}
		header = header[n+length:]
		batch.Blocks, sizes = append(batch.Blocks, api.Block{Cid: api.NewCid(name)}), append(sizes, size)
	}
	return batch, sizes, total, nil
}

func writeBatch(to *bufio.Writer, batch api.BlockBatch) error {
	header := make([]byte, 5, 5+64*len(batch.Blocks))
	if batch.End {
		header[4] = flagEnd
	}
	for _, b := range batch.Blocks {
		header = append(binary.AppendUvarint(header, uint64(len(b.Data))), b.Cid.Bytes()...)
	}
	binary.BigEndian.PutUint32(header, uint32(len(header)-4))
	if _, err := to.Write(header); err != nil {
		return err
	}
	for _, b := range batch.Blocks {
		if _, err := to.Write(b.Data); err != nil {
			return err
		}
	}
	return to.Flush()
}

// putBlocks sends batches until either side ends the stream, and closes replies. It falls back to
// gorpc for peers of the first release.
func (t *libp2pTransport) putBlocks(ctx context.Context, to peer.ID, batches <-chan api.BlockBatch, replies chan<- Reply[uint64]) error {
	s, err := t.host.NewStream(ctx, to, protocol.ID(api.BlocksProtocol))
	if isUnknownProtocol(err) {
		return wireError(to, t.client.Stream(context.WithValue(ctx, streamingKey{}, true), to, serviceNode, "PutBlocks", batches, replies))
	} else if err != nil {
		close(replies)
		return wireError(to, err)
	}
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	ended := make(chan error, 1)
	go func() {
		defer close(replies)
		err := readReplies(ctx, s, replies)
		_ = s.SetWriteDeadline(time.Now()) // the peer has stopped reading
		ended <- err
	}()
	if err := t.writeBatches(s, batches, ended); err != nil {
		// The peer may have been rolled back; negotiate the protocol again next time.
		_ = t.host.Peerstore().RemoveProtocols(to, api.BlocksProtocol)
		_ = s.Reset()
		return wireError(to, err)
	}
	return wireError(to, errors.Join(ctx.Err(), s.Close()))
}

func isUnknownProtocol(err error) bool {
	return errors.Is(err, multistream.ErrNotSupported[protocol.ID]{})
}

// writeBatches sends batches until there are no more or the replies end. It returns the error from
// ended, because a peer that rejects the stream stops reading, which makes writes fail too.
func (t *libp2pTransport) writeBatches(s network.Stream, batches <-chan api.BlockBatch, ended <-chan error) error {
	out := t.buffers.writer(s)
	defer t.buffers.releaseWriter(out)
	for {
		select {
		case batch, more := <-batches:
			if !more {
				_ = s.CloseWrite()
			} else if writeBatch(out, batch) == nil {
				continue
			}
			return <-ended
		case err := <-ended:
			return err
		}
	}
}

// readReplies forwards replies until the stream ends.
func readReplies(ctx context.Context, s network.Stream, out chan<- Reply[uint64]) error {
	for {
		var reply Reply[uint64]
		if err := readMessage(s, &reply, maxReply); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		select {
		case out <- reply:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
