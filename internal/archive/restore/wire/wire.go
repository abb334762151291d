package wire

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"iter"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// MaxBlockBytes is the size of the largest block that peers exchange.
const MaxBlockBytes = 2 << 20

const (
	maxHeader = 1 << 20
	maxBlock  = MaxBlockBytes + 1024 // with its CID
	// bufferBytes is large enough to make few system calls for small blocks. Larger blocks bypass the buffer.
	bufferBytes = 64 << 10
)

// Header applies to all pins of a request.
type Header struct {
	ops.RestorePlacement
	// Exists means that the pins are in the pinset, so their holders must be told to try again.
	Exists bool `json:"exists,omitempty"`
	// Verify means that holders report the pins as complete, and must check that before they get the blocks.
	Verify bool `json:"verify,omitempty"`
	// Single means that the pins are of one CID and its entire DAG, so the blocks may go into shards.
	Single bool `json:"single,omitempty"`
	// Intact means that the request has every block of that DAG, so they may replace the shards that it has.
	Intact bool `json:"intact,omitempty"`
}

// Writer writes a request. After an error, every call fails.
type Writer struct{ out *bufio.Writer }

// NewWriter begins a request.
func NewWriter(to io.Writer, header Header, pins []byte) (Writer, error) {
	w := Writer{bufio.NewWriterSize(to, bufferBytes)}
	text, err := json.Marshal(header)
	return w, errors.Join(err, w.frame("", text), w.frame("", pins))
}

func (w Writer) frame(prefix string, data []byte) error {
	_, _ = w.out.Write(append(binary.AppendUvarint(w.out.AvailableBuffer(), uint64(len(prefix)+len(data))), prefix...))
	_, err := w.out.Write(data) // also returns the error of the write before
	return err
}

// Block writes a block.
func (w Writer) Block(c cid.Cid, data []byte) error { return w.frame(c.KeyString(), data) }

// End completes the request.
func (w Writer) End() error { return errors.Join(w.frame("", nil), w.out.Flush()) }

// Request is a request whose blocks have yet to be read.
type Request struct {
	Header
	Pins []byte
	in   *bufio.Reader
}

// Read reads a request up to its blocks. Errors: invalid, too_large, and unavailable if it is cut off.
func Read(from io.Reader) (r Request, err error) {
	r.in = bufio.NewReaderSize(from, bufferBytes)
	text, err := r.frame(maxHeader)
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(text, &r.Header); err != nil {
		return r, api.Errorf(api.CodeInvalid, "the request has no valid header; use 'cluster-ctl backup restore': %w", err)
	}
	r.Pins, err = r.frame(ops.MaxRestoreBatch)
	return r, err
}

func (r Request) frame(limit uint64) (data []byte, err error) {
	size, err := binary.ReadUvarint(r.in)
	if err == nil && size > limit {
		return nil, api.Errorf(api.CodeTooLarge, "a part of the request has %d bytes; the limit is %d", size, limit)
	}
	if err == nil {
		data = make([]byte, size)
		_, err = io.ReadFull(r.in, data)
	}
	if err != nil {
		return nil, api.Errorf(api.CodeUnavailable, "the request was cut off; send it again: %w", err)
	}
	return data, nil
}

// Blocks yields the blocks, which it does not verify, and ends at the first error.
func (r Request) Blocks() iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		for {
			data, err := r.frame(maxBlock)
			if err != nil {
				yield(api.Block{}, err)
			}
			if len(data) == 0 {
				return
			}
			n, c, err := cid.CidFromBytes(data)
			if err != nil {
				yield(api.Block{}, api.Errorf(api.CodeInvalid, "a block of the request has no valid CID: %w", err))
				return
			}
			if !yield(api.Block{Cid: api.NewCid(c), Data: data[n:]}, nil) {
				return
			}
		}
	}
}
