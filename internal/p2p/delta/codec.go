package delta

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
)

const (
	// MaxMessage is the size of the largest message that can be encoded, and of the largest history.
	MaxMessage = 64 << 10
	// historyMessages is how many messages of the size of the last one a history has.
	historyMessages = 8

	blockSize = 8 // the history is indexed in blocks of this many bytes
	tableBits = 13
	minCopy   = 4 // a shorter one saves nothing
)

var errCorrupt = errors.New("a message does not match the earlier messages of its stream")

// history is the end of the encoded messages that have gone in one direction. Both ends keep the same.
//
// A message is encoded as steps of three varints: the number of literal bytes, which follow it; the number of bytes
// to copy from the history; and, signed, by how much their place there has moved since the last copy. A place is
// relative to the position in the message, and starts at that of a message of the same size that ends the history.
type history []byte

func (h *history) add(message []byte) {
	keep := min(historyMessages*len(message), MaxMessage) - len(message)
	if drop := len(*h) - keep; drop > 0 {
		*h = (*h)[:copy(*h, (*h)[drop:])]
	}
	*h = append(*h, message...)
}

// encode appends the steps of a message to out.
func (h history) encode(out, message []byte) []byte {
	var blocks index
	shift, done := len(h)-len(message), 0
	for at := 0; at < len(message); {
		from, length := at+shift, h.match(at+shift, message[at:])
		if length < len(message)-at && at+blockSize <= len(message) {
			if other := blocks.find(h, message[at:]); h.match(other, message[at:]) > max(length+minCopy, blockSize-1) {
				from, length = other, h.match(other, message[at:])
			}
		}
		if length < minCopy {
			at++
			continue
		}
		for at > done && from > 0 && h[from-1] == message[at-1] {
			at, from, length = at-1, from-1, length+1
		}
		out = appendStep(out, message[done:at], length, from-at-shift)
		shift, at = from-at, at+length
		done = at
	}
	if done < len(message) {
		out = appendStep(out, message[done:], 0, 0)
	}
	return out
}

func appendStep(out, literal []byte, copied, moved int) []byte {
	out = append(binary.AppendUvarint(out, uint64(len(literal))), literal...)
	return binary.AppendVarint(binary.AppendUvarint(out, uint64(copied)), int64(moved))
}

// match returns how many of the first bytes of data the history has at a position, which may be outside of it.
func (h history) match(at int, data []byte) (n int) {
	for at >= 0 && at+n < len(h) && n < len(data) && h[at+n] == data[n] {
		n++
	}
	return n
}

// index has the last position of each block of a history, by its hash. It is built on first use, because most
// heartbeats equal the one before.
type index []uint16

// find returns a position at which h may continue as data begins.
func (x *index) find(h history, data []byte) int {
	if *x == nil {
		*x = make(index, min(1<<tableBits, len(h)/2+1))
		for at := 0; at+blockSize <= len(h); at += blockSize {
			*x.slot(h[at:]) = uint16(at)
		}
	}
	return int(*x.slot(data))
}

func (x index) slot(block []byte) *uint16 {
	const golden = 0x9e3779b97f4a7c15
	return &x[(binary.LittleEndian.Uint64(block)*golden>>32)*uint64(len(x))>>32]
}

// decode fills message from its steps.
func (h history) decode(message []byte, steps *bufio.Reader) error {
	shift := int64(len(h) - len(message))
	for at := 0; at < len(message); {
		literal, err := binary.ReadUvarint(steps)
		if err != nil || literal > uint64(len(message)-at) {
			return cmp.Or(err, errCorrupt)
		}
		if _, err := io.ReadFull(steps, message[at:at+int(literal)]); err != nil {
			return err
		}
		at += int(literal)
		copied, err := binary.ReadUvarint(steps)
		if err != nil || copied > uint64(len(message)-at) || literal+copied == 0 {
			return cmp.Or(err, errCorrupt)
		}
		moved, err := binary.ReadVarint(steps)
		if err != nil || moved < -2*MaxMessage || moved > 2*MaxMessage {
			return cmp.Or(err, errCorrupt)
		}
		if copied == 0 {
			continue
		}
		shift += moved
		from := int64(at) + shift
		if from < 0 || from+int64(copied) > int64(len(h)) {
			return errCorrupt
		}
		at += copy(message[at:], h[from:from+int64(copied)])
	}
	return nil
}
