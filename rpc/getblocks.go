package rpc

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/ipfs/go-cid"
	pool "github.com/libp2p/go-buffer-pool"
	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Limits of api.LendProtocol, with which members fetch blocks from one another. The request is a
// 4-byte big-endian length, a zero byte and the CIDs. Replies are batches as in the blocks
// protocol; after a failure, the last header holds the error as JSON. The second of two CIDs may be
// a path below the first; see internal/content/trail.
const (
	// flagFailed is the flag byte of a final reply header that holds an error instead of block sizes.
	flagFailed = 2
	// getFrameBytes is the target size of a reply frame in bytes; it may be exceeded by one block.
	getFrameBytes = 64 << 10
	// maxGetFrame is the largest reply frame in bytes. Blocks over 2 MiB are rare but allowed.
	maxGetFrame = 16 << 20
	// maxWanted limits the CIDs in a request.
	maxWanted = 4096
)

// handleGet serves a request for blocks.
func (c *blockServer) handleGet(s network.Stream) (failed bool) {
	wanted, err := readWanted(s)
	if err != nil {
		_ = s.Reset()
		return true
	}
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), rpc.ContextKeyRequestSender, s.Conn().RemotePeer()))
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		_, _ = s.Read(make([]byte, 1)) // returns when the caller closes the stream
		cancel()
	}()
	defer func() { <-gone }()
	requests, replies := make(chan []api.Cid, 1), make(chan Frame[api.Block])
	requests <- wanted
	close(requests)
	lease := c.unsent.Lease(string(s.Conn().RemotePeer()))
	defer lease.Close()
	read := func(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
		return chargedBlocks(ctx, lease, c.node.handler.Blocks(ctx, wanted))
	}
	go func() { _ = sendWeightedFrames(ctx, weighBlock, getFrameBytes, requests, replies, read) }() // the error is in the last frame
	to, ended := c.buffers.writer(s), false
	defer c.buffers.releaseWriter(to)
	for frame := range replies {
		if err != nil {
			continue
		}
		_ = s.SetWriteDeadline(time.Now().Add(messageTimeout))
		if err = writeBlockFrame(to, frame); err != nil {
			cancel()
		}
		ended = frame.End
		lease.Shrink(lentMemory(frame.Items...))
		recycle(frame.Items)
	}
	if err != nil || !ended {
		_ = s.Reset()
		return true
	}
	_ = s.Close()
	return false
}

func weighBlock(b api.Block) int { return len(b.Data) + getFrameBytes/batchSize }

// recycle returns the buffers of large sent blocks to the pool. Reusing them while they are still
// in the CPU cache avoids allocation and clearing.
func recycle(sent []api.Block) {
	for _, b := range sent {
		if len(b.Data) >= getFrameBytes {
			pool.Put(b.Data)
		}
	}
}

func readWanted(s network.Stream) (wanted []api.Cid, err error) {
	if err := s.SetReadDeadline(time.Now().Add(messageTimeout)); err != nil {
		return nil, err
	}
	list, err := readHeader(s)
	if err == nil {
		list = list[1:]
	}
	for err == nil && len(list) > 0 {
		var length int
		var c cid.Cid
		if length, c, err = cid.CidFromBytes(list); err == nil {
			wanted, list = append(wanted, api.NewCid(c)), list[length:]
		}
		if len(wanted) > maxWanted {
			err = errTooMany
		}
	}
	return wanted, errors.Join(err, s.SetReadDeadline(time.Time{}))
}

func writeBlockFrame(to *bufio.Writer, frame Frame[api.Block]) error {
	if len(frame.Items) > 0 || frame.Err == nil {
		if err := writeBatch(to, api.BlockBatch{Blocks: frame.Items, End: frame.End && frame.Err == nil}); err != nil {
			return err
		}
	}
	if frame.Err == nil {
		return nil
	}
	text, err := json.Marshal(frame.Err)
	if err != nil {
		return err
	}
	header := append(binary.BigEndian.AppendUint32(nil, uint32(len(text)+1)), flagFailed)
	if _, err := to.Write(append(header, text...)); err != nil {
		return err
	}
	return to.Flush()
}

// readBlockFrame reads one reply frame. An error means that the frame could not be read; a failure
// that the other peer reports is in the frame's Err.
func readBlockFrame(ctx context.Context, from io.Reader, slots chan struct{}) (Frame[api.Block], error) {
	header, err := readHeader(from)
	if err != nil {
		return Frame[api.Block]{}, err
	}
	if header[0] == flagFailed {
		failed := &api.Error{}
		if err := json.Unmarshal(header[1:], failed); err != nil {
			return Frame[api.Block]{}, fmt.Errorf("decode the error that the peer sent instead of blocks: %w", err)
		}
		return Frame[api.Block]{End: true, Err: failed}, nil
	}
	batch, err := readBlocks(ctx, from, header, batchLimits{max: maxGetFrame, large: maxBatch, slots: slots})
	return Frame[api.Block]{Items: batch.Blocks, End: batch.End}, err
}

// getBlocks sends a request for blocks and closes replies after the last frame.
func (t *libp2pTransport) getBlocks(ctx context.Context, to peer.ID, requests chan []api.Cid, replies chan Frame[api.Block]) error {
	s, err := t.host.NewStream(ctx, to, protocol.ID(api.LendProtocol))
	defer close(replies)
	if isUnknownProtocol(err) {
		return api.Errorf(api.CodeUnsupported, "peer %s: %w", to, errUnknownMethod)
	} else if err != nil {
		return wireError(to, err)
	}
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	if err := t.requestBlocks(ctx, s, <-requests, replies); err != nil {
		if ctx.Err() == nil { // the peer may have been rolled back; negotiate again next time
			_ = t.host.Peerstore().RemoveProtocols(to, api.LendProtocol)
		}
		_ = s.Reset()
		return wireError(to, errors.Join(ctx.Err(), err))
	}
	return wireError(to, s.Close())
}

// requestBlocks writes the request and forwards the frames of the reply.
func (t *libp2pTransport) requestBlocks(ctx context.Context, s network.Stream, wanted []api.Cid, replies chan<- Frame[api.Block]) error {
	pass := func(frame Frame[api.Block]) error {
		select {
		case replies <- frame:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	request := make([]byte, 5, 5+40*len(wanted))
	for _, c := range wanted {
		request = append(request, c.Bytes()...)
	}
	binary.BigEndian.PutUint32(request, uint32(len(request)-4))
	_ = s.SetWriteDeadline(time.Now().Add(messageTimeout))
	if _, err := s.Write(request); err != nil {
		return err
	}
	keepAlive := func() error { return pass(Frame[api.Block]{}) }
	from := t.buffers.reader(&progressReader{Reader: s, last: time.Now(), notify: keepAlive})
	defer t.buffers.releaseReader(from)
	for {
		frame, err := readBlockFrame(ctx, from, t.slots)
		if errors.Is(err, io.EOF) {
			return io.ErrUnexpectedEOF // the final frame is missing
		}
		if err == nil {
			err = pass(frame)
		}
		if err != nil || frame.End {
			return err
		}
	}
}

// progressReader calls notify periodically while data arrives, so that a large block on a slow link
// does not trigger the idle timeout.
type progressReader struct {
	io.Reader
	last   time.Time
	notify func() error
}

func (c *progressReader) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if err == nil && time.Since(c.last) > keepAliveInterval {
		c.last, err = time.Now(), c.notify()
	}
	return n, err
}
