package stripe

import (
	"fmt"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/klauspost/reedsolomon"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
)

const (
	// ParityBlock is the size of each block of a parity shard but the last.
	ParityBlock = 256 << 10
	// A data shard takes consecutive blocks until it is maxRun ahead of the shortest, or 1/runShare of that one's
	// length. The parity is as long as the longest.
	maxRun   = 1 << 20
	runShare = 32
)

// NewCodec returns the Reed-Solomon codec of the format. It is safe for concurrent use.
func NewCodec(e api.Erasure) (reedsolomon.Encoder, error) {
	return reedsolomon.New(e.Data(), e.Parity(), reedsolomon.WithMaxGoroutines(1))
}

// Emit receives a block that the shard at a position must store.
type Emit func(position int, c cid.Cid, data []byte) error

// Encoder divides blocks among the data shards of one stripe, and computes its parity. It keeps no data, and only
// the parity that is not final yet. It is not safe for concurrent use, nor usable after an error.
type Encoder struct {
	code  api.Erasure
	codec reedsolomon.Encoder
	limit int64
	emit  Emit

	entries [][]manifest.Entry // of each shard
	lengths []int64            // of each data shard
	current int                // the data shard that took the last block
	emitted int64              // bytes of each parity shard
	rows    [][][]byte         // from that offset on: one block of each parity shard
	part    [][]byte           // of a row
}

// NewEncoder returns an encoder whose shards are full at limit bytes.
func NewEncoder(code api.Erasure, limit uint64, emit Emit) (*Encoder, error) {
	codec, err := NewCodec(code)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "erasure code %.32q: %w", code, err)
	}
	return &Encoder{code: code, codec: codec, limit: int64(min(limit, manifest.MaxBlocks*ParityBlock)), emit: emit,
		entries: make([][]manifest.Entry, code.Width()), lengths: make([]int64, code.Data()), part: make([][]byte, code.Parity())}, nil
}

// Fits reports whether the stripe has room for a block. An empty stripe always has.
func (e *Encoder) Fits(size int) bool { return e.fitsIn(e.next(size), size) }

func (e *Encoder) fitsIn(position, size int) bool {
	return len(e.entries[position]) < manifest.MaxBlocks && (e.lengths[position] == 0 || e.lengths[position]+int64(size) <= e.limit)
}

// next returns the data shard for a block.
func (e *Encoder) next(size int) int {
	shortest := slices.Min(e.lengths)
	if e.fitsIn(e.current, size) && e.lengths[e.current]+int64(size)-shortest <= min(maxRun, shortest/runShare) {
		return e.current
	}
	return slices.Index(e.lengths, shortest)
}

// Add emits a block that Fits, and the parity that it completes.
func (e *Encoder) Add(c cid.Cid, data []byte) error {
	e.current = e.next(len(data))
	for rest := data; len(rest) > 0; {
		offset := int(e.lengths[e.current] - e.emitted)
		from := offset % ParityBlock
		n := min(len(rest), ParityBlock-from)
		for i, block := range e.row(offset / ParityBlock) {
			e.part[i] = block[from : from+n]
		}
		if err := e.codec.EncodeIdx(rest[:n], e.current, e.part); err != nil {
			return api.Errorf(api.CodeInternal, "compute parity: %w", err)
		}
		rest, e.lengths[e.current] = rest[n:], e.lengths[e.current]+int64(n)
	}
	if err := e.store(e.current, c, data); err != nil {
		return err
	}
	return e.emitParity(slices.Min(e.lengths) / ParityBlock * ParityBlock)
}

func (e *Encoder) row(i int) [][]byte {
	if i == len(e.rows) {
		row := make([][]byte, len(e.part))
		for j := range row {
			row[j] = make([]byte, ParityBlock)
		}
		e.rows = append(e.rows, row)
	}
	return e.rows[i]
}

func (e *Encoder) store(position int, c cid.Cid, data []byte) error {
	e.entries[position] = append(e.entries[position], manifest.Entry{Hash: c.Hash(), Size: uint32(len(data))})
	return e.emit(position, c, data)
}

// emitParity emits the parity below an offset.
func (e *Encoder) emitParity(end int64) error {
	for e.emitted < end {
		size := min(ParityBlock, end-e.emitted)
		for i, data := range e.rows[0] {
			block, err := newBlock(cid.Raw, data[:size])
			if err == nil {
				err = e.store(len(e.lengths)+i, block.Cid(), block.RawData())
			}
			if err != nil {
				return err
			}
		}
		e.rows, e.emitted = slices.Delete(e.rows, 0, 1), e.emitted+size
	}
	return nil
}

// Finish emits the rest of the parity, the manifests and the heads. id must be random.
func (e *Encoder) Finish(layout, id string) (api.Stripe, error) {
	if err := e.emitParity(slices.Max(e.lengths)); err != nil {
		return api.Stripe{}, err
	}
	head, manifests := Head{Erasure: e.code}, make([]blocks.Block, len(e.entries))
	for position, entries := range e.entries {
		block, err := manifest.Manifest{Layout: layout, ID: fmt.Sprintf("%s-%d", id, position), Blocks: entries}.Encode()
		if err != nil {
			return api.Stripe{}, err
		}
		manifests[position], head.Manifests = block, append(head.Manifests, block.Cid())
	}
	stripe := api.Stripe{Erasure: e.code}
	for position := range manifests {
		root, err := e.emitHead(head.At(position), manifests)
		if err != nil {
			return api.Stripe{}, err
		}
		stripe.Shards = append(stripe.Shards, api.NewCid(root))
	}
	return stripe, nil
}

func (e *Encoder) emitHead(head Head, manifests []blocks.Block) (cid.Cid, error) {
	for _, kept := range head.Keeps() {
		if err := e.emit(head.Position, manifests[kept].Cid(), manifests[kept].RawData()); err != nil {
			return cid.Undef, err
		}
	}
	root, err := head.Encode()
	if err != nil {
		return cid.Undef, err
	}
	return root.Cid(), e.emit(head.Position, root.Cid(), root.RawData())
}
