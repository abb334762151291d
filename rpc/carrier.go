package rpc

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The protocol of the blocks of an add, which are sent as they are: gorpc would write them in
// pieces of 4 KiB, each with a system call, a frame and a record of TLS of its own
// (docs/internals/decisions/block-transfer.md). A batch is a head and then the bytes of its blocks. The head is a length
// of four bytes (big endian) and as many bytes: one that is 1 if this is the last batch, and
// for each block its size as a varint and its CID. The answers are messages as of the door.
const (
	maxHead  = 1 << 20
	maxBatch = 4 << 20 // the adder sends 1 MiB and up to one block more
	maxReply = 64 << 10
	// blockCost is what a block takes beside its bytes.
	blockCost = 512
	// carrierBuffer gathers small blocks.
	carrierBuffer = 32 << 10
	// mostUnstored batches of one member, of all its adds, are read and not written yet.
	mostUnstored = 128
	// headEnd begins the head of a last batch.
	headEnd = 1
)

// carrier takes the blocks of adds from members, and gives them those that they ask for.
type carrier struct {
	gate   *gate
	roleOf func(peer.ID) Role
	node   *nodeService
	events Events

	mu       sync.Mutex
	unstored map[peer.ID]chan struct{} // has room for mostUnstored
}

// backlog is the share of one stream in its member's batches that wait for the disk.
type backlog struct{ all, own chan struct{} }

func (c *carrier) backlogOf(id peer.ID) backlog {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unstored == nil {
		c.unstored = map[peer.ID]chan struct{}{}
	}
	if c.unstored[id] == nil {
		c.unstored[id] = make(chan struct{}, mostUnstored)
	}
	return backlog{all: c.unstored[id], own: make(chan struct{}, mostUnstored)}
}

// grow waits until there is room for one more batch; false: ctx has ended. Those before it are
// written or given up in the end, and the sender has a patience of its own.
func (b backlog) grow(ctx context.Context) bool {
	select {
	case b.all <- struct{}{}:
		b.own <- struct{}{}
		return true
	case <-ctx.Done():
		return false
	}
}

// shrink gives up the place of one batch, and says whether there was one.
func (b backlog) shrink() bool {
	select {
	case <-b.own:
		<-b.all
		return true
	default:
		return false
	}
}

// open serves members from now on.
func (c *carrier) open() {
	c.serve(api.BlocksProtocol, "PutBlocks", c.take, func(s network.Stream, err *api.Error) error {
		return writeMessage(s, Reply[uint64]{Err: err}, maxReply)
	})
	c.serve(api.LendProtocol, "GetBlocks", c.lend, func(s network.Stream, err *api.Error) error {
		return writeAnswer(bufio.NewWriter(s), Frame[api.Block]{End: true, Err: err})
	})
}

// serve has a protocol in place of a method. handle says whether a stream broke.
func (c *carrier) serve(name, method string, handle func(network.Stream) (failed bool), refuse func(network.Stream, *api.Error) error) {
	c.gate.Host.SetStreamHandler(protocol.ID(name), func(s network.Stream) {
		if !Allowed(c.roleOf(s.Conn().RemotePeer()), serviceNode, method) {
			c.events.refused()
			_ = s.SetWriteDeadline(time.Now().Add(refuseTime))
			_ = refuse(s, api.AsError(notMember(s.Conn().LocalPeer())))
			_ = s.Close()
			return
		}
		if c.events.Serves == nil || c.events.Served == nil {
			handle(s)
			return
		}
		c.events.Serves()
		begun := time.Now()
		failed := handle(s)
		c.events.Served(serviceNode+"."+method, failed, time.Since(begun))
	})
}

// take hands the batches of a stream to the node, and its answers back. It says whether the
// stream broke.
func (c *carrier) take(s network.Stream) (failed bool) {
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
			waiting.shrink()
			_ = s.SetWriteDeadline(time.Now().Add(messageTime))
			if err := writeMessage(s, reply, maxReply); err != nil {
				cancel(err)
			}
		}
	})
	_ = c.node.PutBlocks(ctx, batches, replies) // its error is in the last reply
	writing.Wait()
	if failed = ctx.Err() != nil; failed {
		_ = s.Reset()
	}
	cancel(nil)
	_ = s.Close() // what else is sent is not read
	reading.Wait()
	for waiting.shrink() { // those that were not written
	}
	return failed
}

// read reads batches until there are no more, or nobody wants them.
func (c *carrier) read(ctx context.Context, s network.Stream, waiting backlog, out chan<- api.BlockBatch) error {
	caller, from := s.Conn().RemotePeer(), bufio.NewReaderSize(s, carrierBuffer)
	for {
		if _, err := from.Peek(1); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("blocks of peer %s: %w", caller, err)
		}
		if !c.gate.isMember(caller) {
			return errNoMember
		}
		if !waiting.grow(ctx) {
			return nil
		}
		if err := s.SetReadDeadline(time.Now().Add(messageTime)); err != nil {
			return err
		}
		batch, err := readBatch(ctx, from, c.gate.turnsOf(caller))
		if err != nil {
			return fmt.Errorf("blocks of peer %s: %w", caller, err)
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

// readHead reads a head without its length.
func readHead(from io.Reader) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(from, length[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(length[:])
	if size == 0 || size > maxHead {
		return nil, fmt.Errorf("a head of %d bytes; it may have %d", size, maxHead)
	}
	head := make([]byte, size)
	_, err := io.ReadFull(from, head)
	return head, err
}

// bounds are for what blocks take together.
type bounds struct {
	most  uint64
	large uint64        // from here on they wait for their turn
	turn  chan struct{} // has room for those that may be read at a time
}

// readBatch reads a batch, a large one in its turn. Any error, io.EOF too, says that it is not
// whole.
func readBatch(ctx context.Context, from io.Reader, turn chan struct{}) (api.BlockBatch, error) {
	head, err := readHead(from)
	if err != nil {
		return api.BlockBatch{}, err
	}
	return readBlocks(ctx, from, head, bounds{most: maxBatch, large: largeMessage, turn: turn})
}

// readBlocks reads what follows the head of a batch.
func readBlocks(ctx context.Context, from io.Reader, head []byte, in bounds) (api.BlockBatch, error) {
	batch, sizes, total, err := parseHead(head, in.most)
	if err != nil {
		return api.BlockBatch{}, err
	}
	if total > in.large {
		timer := time.NewTimer(messageTime)
		defer timer.Stop()
		select {
		case in.turn <- struct{}{}:
			defer func() { <-in.turn }()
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

// parseHead returns a batch whose blocks have no data yet, how many bytes each has, and what
// memory all of them take.
func parseHead(head []byte, most uint64) (batch api.BlockBatch, sizes []uint64, total uint64, err error) {
	batch.End = head[0] == headEnd
	for head = head[1:]; len(head) > 0; {
		size, n := binary.Uvarint(head)
		if n <= 0 || size > most {
			return batch, nil, 0, errors.New("a block has no good size")
		}
		if total += size + blockCost; total > most {
			return batch, nil, 0, fmt.Errorf("a batch takes more than %d bytes", most)
		}
		length, name, err := cid.CidFromBytes(head[n:])
		if err != nil {
			return batch, nil, 0, fmt.Errorf("a block has no good CID: %w", err)
		}
		head = head[n+length:]
		batch.Blocks, sizes = append(batch.Blocks, api.Block{Cid: api.NewCid(name)}), append(sizes, size)
	}
	return batch, sizes, total, nil
}

// writeBatch is the other side of readBatch.
func writeBatch(to *bufio.Writer, batch api.BlockBatch) error {
	head := make([]byte, 5, 5+64*len(batch.Blocks))
	if batch.End {
		head[4] = headEnd
	}
	for _, b := range batch.Blocks {
		head = append(binary.AppendUvarint(head, uint64(len(b.Data))), b.Cid.Bytes()...)
	}
	binary.BigEndian.PutUint32(head, uint32(len(head)-4))
	if _, err := to.Write(head); err != nil {
		return err
	}
	for _, b := range batch.Blocks {
		if _, err := to.Write(b.Data); err != nil {
			return err
		}
	}
	return to.Flush()
}

// carry sends the batches of an add until there are no more, or the peer has ended the stream,
// and closes replies. A peer of an older version is sent them over rpc.
func (t *libp2pTransport) carry(ctx context.Context, to peer.ID, batches <-chan api.BlockBatch, replies chan<- Reply[uint64]) error {
	s, err := t.host.NewStream(ctx, to, protocol.ID(api.BlocksProtocol))
	if older(err) {
		return wireError(to, t.client.Stream(context.WithValue(ctx, streaming{}, true), to, serviceNode, "PutBlocks", batches, replies))
	} else if err != nil {
		close(replies)
		return wireError(to, err)
	}
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	ended := make(chan error, 1)
	go func() {
		defer close(replies)
		err := readReplies(ctx, s, replies)
		_ = s.SetWriteDeadline(time.Now()) // nobody reads it
		ended <- err
	}()
	if err := writeBatches(s, batches, ended); err != nil {
		// It may be an older one again, and is asked the next time.
		_ = t.host.Peerstore().RemoveProtocols(to, api.BlocksProtocol)
		_ = s.Reset()
		return wireError(to, err)
	}
	return wireError(to, errors.Join(ctx.Err(), s.Close()))
}

// older says that a peer does not know a protocol.
func older(err error) bool { return errors.Is(err, multistream.ErrNotSupported[protocol.ID]{}) }

// writeBatches sends batches until there are no more, or ended tells the end of the answers.
// How that ended is what counts: a peer that refuses reads nothing, and writing to it fails.
func writeBatches(s network.Stream, batches <-chan api.BlockBatch, ended <-chan error) error {
	out := bufio.NewWriterSize(s, carrierBuffer)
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

// readReplies passes on answers until the stream ends.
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
