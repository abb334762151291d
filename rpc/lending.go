package rpc

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ipfs/go-cid"
	pool "github.com/libp2p/go-buffer-pool"
	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The protocol in which members ask one another for blocks. The request is a length of four
// bytes (big endian) and as many bytes: one that is 0, and the CIDs. The answers are frames, written as the
// batches of an add are; the head of a last one that failed has the error instead, as JSON.
const (
	// headFailed begins the head of a last answer that tells an error.
	headFailed = 2
	// lentBytes are in one answer, and up to one block more.
	lentBytes = 64 << 10
	// mostLent is what one answer may take. Blocks of more than 2 MiB are rare, and allowed.
	mostLent = 16 << 20
	// mostWanted blocks are in one request.
	mostWanted = 4096
)

// lend answers a request for blocks. It says whether the stream broke.
func (c *carrier) lend(s network.Stream) (failed bool) {
	wanted, err := readWanted(s)
	if err != nil {
		_ = s.Reset()
		return true
	}
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), rpc.ContextKeyRequestSender, s.Conn().RemotePeer()))
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		_, _ = s.Read(make([]byte, 1)) // ends when the caller has what it wants, or goes
		cancel()
	}()
	defer func() { <-gone }()
	requests, answers := make(chan []api.Cid, 1), make(chan Frame[api.Block])
	requests <- wanted
	close(requests)
	go func() { _ = c.node.GetBlocks(ctx, requests, answers) }() // its error is in the last answer
	to, ended := bufio.NewWriterSize(s, carrierBuffer), false
	for answer := range answers {
		if err != nil {
			continue
		}
		_ = s.SetWriteDeadline(time.Now().Add(messageTime))
		if err = writeAnswer(to, answer); err != nil {
			cancel()
		}
		ended = answer.End
		recycle(answer.Items)
	}
	if err != nil || !ended {
		_ = s.Reset()
		return true
	}
	_ = s.Close()
	return false
}

// recycle has the memory of large blocks that were sent take the next ones that are read: it is
// still in the processor's cache, and need be neither cleared nor collected.
func recycle(sent []api.Block) {
	for _, b := range sent {
		if len(b.Data) >= lentBytes {
			pool.Put(b.Data)
		}
	}
}

// readWanted reads a request.
func readWanted(s network.Stream) (wanted []api.Cid, err error) {
	if err := s.SetReadDeadline(time.Now().Add(messageTime)); err != nil {
		return nil, err
	}
	list, err := readHead(s)
	if err == nil {
		list = list[1:]
	}
	for err == nil && len(list) > 0 {
		var length int
		var c cid.Cid
		if length, c, err = cid.CidFromBytes(list); err == nil {
			wanted, list = append(wanted, api.NewCid(c)), list[length:]
		}
		if len(wanted) > mostWanted {
			err = errTooMany
		}
	}
	return wanted, errors.Join(err, s.SetReadDeadline(time.Time{}))
}

// writeAnswer is the other side of readAnswer.
func writeAnswer(to *bufio.Writer, answer Frame[api.Block]) error {
	if len(answer.Items) > 0 || answer.Err == nil {
		if err := writeBatch(to, api.BlockBatch{Blocks: answer.Items, End: answer.End && answer.Err == nil}); err != nil {
			return err
		}
	}
	if answer.Err == nil {
		return nil
	}
	text, err := json.Marshal(answer.Err)
	if err != nil {
		return err
	}
	head := append(binary.BigEndian.AppendUint32(nil, uint32(len(text)+1)), headFailed)
	if _, err := to.Write(append(head, text...)); err != nil {
		return err
	}
	return to.Flush()
}

// readAnswer reads a frame. Any error says that it is not whole.
func readAnswer(ctx context.Context, from io.Reader, turn chan struct{}) (Frame[api.Block], error) {
	head, err := readHead(from)
	if err != nil {
		return Frame[api.Block]{}, err
	}
	if head[0] == headFailed {
		failed := &api.Error{}
		if err := json.Unmarshal(head[1:], failed); err != nil {
			return Frame[api.Block]{}, fmt.Errorf("an error that cannot be read: %w", err)
		}
		return Frame[api.Block]{End: true, Err: failed}, nil
	}
	batch, err := readBlocks(ctx, from, head, bounds{most: mostLent, large: maxBatch, turn: turn})
	return Frame[api.Block]{Items: batch.Blocks, End: batch.End}, err
}

// borrow sends a request for blocks, and closes answers after the last. A peer of an older
// version is asked over rpc.
func (t *libp2pTransport) borrow(ctx context.Context, to peer.ID, requests chan []api.Cid, answers chan Frame[api.Block]) error {
	s, err := t.host.NewStream(ctx, to, protocol.ID(api.LendProtocol))
	if older(err) {
		return wireError(to, t.client.Stream(context.WithValue(ctx, streaming{}, true), to, serviceNode, "GetBlocks", requests, answers))
	}
	defer close(answers)
	if err != nil {
		return wireError(to, err)
	}
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	if err := ask(ctx, s, <-requests, answers, t.turn); err != nil {
		if ctx.Err() == nil { // it may be an older one again, and is asked the next time
			_ = t.host.Peerstore().RemoveProtocols(to, api.LendProtocol)
		}
		_ = s.Reset()
		return wireError(to, errors.Join(ctx.Err(), err))
	}
	return wireError(to, s.Close())
}

// ask passes on the answers to a request.
func ask(ctx context.Context, s network.Stream, wanted []api.Cid, answers chan<- Frame[api.Block], turn chan struct{}) error {
	pass := func(answer Frame[api.Block]) error {
		select {
		case answers <- answer:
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
	_ = s.SetWriteDeadline(time.Now().Add(messageTime))
	if _, err := s.Write(request); err != nil {
		return err
	}
	from := bufio.NewReaderSize(&coming{Reader: s, told: time.Now(), tell: func() error { return pass(Frame[api.Block]{}) }}, carrierBuffer)
	for {
		answer, err := readAnswer(ctx, from, turn)
		if errors.Is(err, io.EOF) {
			return io.ErrUnexpectedEOF // it was not the last
		}
		if err == nil {
			err = pass(answer)
		}
		if err != nil || answer.End {
			return err
		}
	}
}

// coming tells now and then that bytes come: over a slow link a block takes its time.
type coming struct {
	io.Reader
	told time.Time
	tell func() error
}

func (c *coming) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if err == nil && time.Since(c.told) > aliveEvery {
		c.told, err = time.Now(), c.tell()
	}
	return n, err
}
