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

	referenceMark = 0
	// paddingRatio is the size of a block over the padding of a reference to it. Without padding, the buffers of
	// the connection could hold hours of work for the peer, which the client and any proxy would take for a stall.
	paddingRatio = 128
	// The limits of the referenced blocks that are read at once.
	batchBlocks = 256
	batchBytes  = 8 << 20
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
	// Stored is a sample of the blocks that an earlier request has left. Their peers are preferred as holders.
	Stored []api.Cid `json:"stored,omitempty"`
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

// Reference writes the CID of a block that the peer is to read from the cluster.
func (w Writer) Reference(c cid.Cid, size int) error {
	return w.frame(string(rune(referenceMark))+c.KeyString(), make([]byte, size/paddingRatio))
}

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

// next returns the next block, which has no CID at the end of the request. The data of a reference is its padding.
func (r Request) next() (_ api.Block, isReference bool, _ error) {
	data, err := r.frame(maxBlock)
	if len(data) == 0 {
		return api.Block{}, false, err
	}
	if isReference = data[0] == referenceMark; isReference {
		data = data[1:]
	}
	n, c, err := cid.CidFromBytes(data)
	if err != nil {
		return api.Block{}, false, api.Errorf(api.CodeInvalid, "a block of the request has no valid CID: %w", err)
	}
	return api.Block{Cid: api.NewCid(c), Data: data[n:]}, isReference, nil
}

// Blocks yields the blocks, which it does not verify, and ends at the first error. fill must set the data of
// those that the request only refers to.
func (r Request) Blocks(fill func([]api.Block) error) iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		var batch []api.Block
		for size := 0; ; {
			block, isReference, err := r.next()
			if isReference {
				batch, size = append(batch, api.Block{Cid: block.Cid}), size+len(block.Data)*paddingRatio
				if len(batch) < batchBlocks && size < batchBytes {
					continue
				}
			}
			if err == nil && len(batch) > 0 {
				err = fill(batch)
			}
			if err != nil {
				yield(api.Block{}, err)
				return
			}
			for _, filled := range batch {
				if !yield(filled, nil) {
					return
				}
			}
			if batch, size = nil, 0; !block.Cid.Defined() || !isReference && !yield(block, nil) {
				return
			}
		}
	}
}
