package delta

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"strings"

	pool "github.com/libp2p/go-buffer-pool"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// Suffix ends the ID of a protocol that is another one on a wrapped stream.
const Suffix = "/delta"

// Base returns a protocol's ID without Suffix. Traffic is counted under it, whichever form a peer speaks.
func Base(id protocol.ID) protocol.ID { return protocol.ID(strings.TrimSuffix(string(id), Suffix)) }

// A frame carries one Write. It starts with a uvarint: twice the size of the message, plus plainFrame if the
// message follows as it is. Otherwise its steps follow, and it becomes part of the history.
const plainFrame = 1

// stream allows one reader and one writer at a time. An error is permanent in its direction, also after a
// deadline, because the ends may no longer have the same history.
type stream struct {
	network.Stream
	limit int

	sent     history
	writeErr error

	frames   *bufio.Reader
	received history
	unread   []byte // the end of received that Read has not returned yet
	plain    uint64 // unread bytes of a plain frame
	readErr  error
}

// Wrap returns a stream that encodes each Write of up to limit bytes, which must not exceed MaxMessage. The other
// end must be wrapped too. The size of an encoded message shows how much it shares with earlier ones, so a limit
// must exclude messages that have secrets.
func Wrap(s network.Stream, limit int) network.Stream {
	return &stream{Stream: s, limit: limit, frames: bufio.NewReaderSize(s, 1<<10)}
}

func (s *stream) Write(message []byte) (int, error) {
	if s.writeErr != nil || len(message) == 0 {
		return 0, s.writeErr
	}
	buffer := pool.Get(len(message) + 2*binary.MaxVarintLen64)
	defer pool.Put(buffer)
	frame := buffer[:0]
	if size := uint64(len(message)); len(message) > s.limit {
		frame = append(binary.AppendUvarint(frame, 2*size+plainFrame), message...)
	} else {
		frame = s.sent.encode(binary.AppendUvarint(frame, 2*size), message)
		s.sent.add(message)
	}
	if _, s.writeErr = s.Stream.Write(frame); s.writeErr != nil {
		return 0, s.writeErr
	}
	return len(message), nil
}

func (s *stream) Read(p []byte) (n int, err error) {
	if s.readErr == nil && len(s.unread) == 0 && s.plain == 0 {
		s.readErr = s.nextFrame()
	}
	switch {
	case s.readErr != nil:
	case s.plain > 0:
		n, err = s.frames.Read(p[:min(uint64(len(p)), s.plain)])
		if s.plain -= uint64(n); s.plain > 0 {
			s.readErr = truncated(err)
		}
	default:
		n = copy(p, s.unread)
		s.unread = s.unread[n:]
	}
	return n, s.readErr
}

func (s *stream) nextFrame() error {
	header, err := binary.ReadUvarint(s.frames)
	size := header / 2
	switch {
	case err != nil:
		return err
	case size == 0:
		return errCorrupt
	case header%2 == plainFrame:
		s.plain = size
		return nil
	case size > MaxMessage:
		return errCorrupt
	}
	message := pool.Get(int(size))
	defer pool.Put(message)
	if err := s.received.decode(message, s.frames); err != nil {
		return truncated(err)
	}
	s.received.add(message)
	s.unread = s.received[len(s.received)-len(message):]
	return nil
}

// truncated converts an error from within a frame.
func truncated(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
