package ipfsproxy

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"mime/multipart"
	"net/url"
	"sync/atomic"

	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"
	"github.com/multiformats/go-multicodec"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// partLimiter passes a multipart body on unchanged, but holds back each block until it has been admitted.
type partLimiter struct {
	io.Closer
	command blockWriter
	admit   func(c cid.Cid, data []byte) error // c is defined only in a CAR
	cutOff  func(error)                        // receives the reason for ending the body early
	parts   *multipart.Reader
	archive *car.BlockReader // the current part, if it is a CAR
	rest    *bufio.Reader    // the part that archive reads, until its end
	checked bytes.Buffer     // consumed by the parser, not yet returned by Read
	parsed  bool             // the parser has finished
	body    *stickyReader
}

func newPartLimiter(body io.ReadCloser, boundary string, command blockWriter, admit func(cid.Cid, []byte) error, cutOff func(error)) *partLimiter {
	l := &partLimiter{Closer: body, command: command, admit: admit, cutOff: cutOff, body: &stickyReader{from: body}}
	l.parts = multipart.NewReader(io.TeeReader(l.body, &l.checked), boundary)
	return l
}

func (l *partLimiter) Read(p []byte) (int, error) {
	for !l.parsed && (l.checked.Len() == 0 || l.body.err != nil) {
		if err := l.advance(); err != nil {
			l.cutOff(err)
			l.checked.Reset()
			l.parsed, l.body.err = true, err
		}
	}
	if l.checked.Len() == 0 {
		return l.body.Read(p)
	}
	n, _ := l.checked.Read(p) // cannot fail: the buffer is not empty
	if l.checked.Len() > 0 {
		return n, nil
	}
	return n, l.body.err // Kubo closes the connection unless EOF comes with the last bytes
}

// Limits on the parts of a CAR, in bytes. A reader allocates the declared size at once.
const (
	maxCARHeader  = 1 << 20
	maxCARSection = maxBlockSize + 4<<10
)

// advance parses the next block, and returns the reason to refuse it. It does not report a malformed form
// or block: the node hits the same error and reports it.
func (l *partLimiter) advance() error {
	if l.archive != nil {
		block, err := l.archive.Next()
		if err != nil {
			l.archive = nil
			return nil
		}
		return l.admit(block.Cid(), block.RawData())
	}
	if l.rest != nil { // the node skips some parts, so those after a malformed one must be checked too
		if _, err := l.rest.Discard(l.rest.Size()); err != nil {
			l.rest = nil
		}
		return nil
	}
	part, err := l.parts.NextPart()
	if l.parsed = err != nil; l.parsed {
		return nil
	}
	if l.command.archives {
		return l.openArchive(bufio.NewReader(part))
	}
	data, _ := io.ReadAll(io.LimitReader(part, l.command.maxPart+1)) // if the body failed, the next NextPart fails too
	if int64(len(data)) > l.command.maxPart {
		return l.command.tooLarge
	}
	return l.admit(cid.Undef, data)
}

func (l *partLimiter) openArchive(part *bufio.Reader) error {
	start, _ := part.Peek(binary.MaxVarintLen32) // a shorter part is malformed
	if size, _ := binary.Uvarint(start); size > maxCARHeader {
		return errors.New("the file is not a CAR, or its header is over 1MiB; send a CAR with fewer roots")
	}
	l.rest = part
	if archive, err := car.NewBlockReader(part, car.WithTrustedCAR(true), car.MaxAllowedSectionSize(maxCARSection)); err == nil {
		l.archive = archive // the node verifies the blocks
	}
	return nil
}

// stickyReader repeats the first error of a reader.
type stickyReader struct {
	from io.Reader
	err  error
}

func (s *stickyReader) Read(p []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.from.Read(p)
	}
	return n, s.err
}

const (
	// Kubo keeps decoded nodes until their batch is written: 128 nodes or 8 MiB, and half as much in the next one.
	batchNodes = 192
	batchBytes = 12 << 20
	// heldBackFactor is the memory of a block that a partLimiter holds back, as a multiple of its size.
	heldBackFactor = 4
	// pinMemory is the memory of one pin of a request that makes many, in bytes.
	pinMemory = 2 << 10
)

// pinsBlocksKey marks the context of an upload whose blocks the proxy pins afterwards. Its value is an
// *atomic.Uint64 that counts their bytes.
type pinsBlocksKey struct{}

// blockAccount charges the blocks of one upload to its namespace before the node gets them.
type blockAccount struct {
	command  blockWriter
	codec    uint64 // in which the node decodes a part
	unpinned *share.Unpinned

	batch []dag.Shape // the blocks that the node may still hold, oldest first
	total dag.Shape   // of batch
	peak  share.Peak

	root      cid.Cid // the first block of the CARs, which is usually their root
	rootBytes uint64
}

func newBlockAccount(ctx context.Context, command blockWriter, query url.Values, unpinned *share.Unpinned) *blockAccount {
	share.Of(ctx).ChargeBody(heldBackFactor, 0)
	codec := multicodec.Raw
	if command.decodes {
		_ = codec.Set(cmp.Or(query.Get("input-codec"), "dag-json")) // the node refuses an unknown codec
	}
	return &blockAccount{command: command, codec: uint64(codec), unpinned: unpinned}
}

func (a *blockAccount) admit(ctx context.Context, c cid.Cid, data []byte) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	request, codec := share.Of(ctx), a.codec
	if c.Defined() {
		codec = c.Type()
	}
	shape, err := dag.Measure(ctx, codec, data)
	if err != nil {
		return err
	}
	for len(a.batch) > 0 && (!a.command.decodes || len(a.batch) >= batchNodes || a.total.Stored > batchBytes) {
		a.total.Memory, a.total.Stored, a.batch = a.total.Memory-a.batch[0].Memory, a.total.Stored-a.batch[0].Stored, a.batch[1:]
	}
	a.total.Memory, a.total.Stored, a.batch = a.total.Memory+shape.Memory, a.total.Stored+shape.Stored, append(a.batch, shape)
	if err := a.peak.Raise(ctx, a.total.Memory); err != nil {
		return err
	}
	request.ChargeBody(heldBackFactor, 0)
	namespace, size := api.CallerOf(ctx).In(), uint64(min(len(data), maxBlockSize))
	if stored, pins := ctx.Value(pinsBlocksKey{}).(*atomic.Uint64); pins {
		if err := a.unpinned.CheckFailed(namespace, stored.Load()+size); err != nil {
			return request.Refuse(err)
		}
		stored.Add(size)
		return request.Hold(ctx, pinMemory)
	}
	if err := a.unpinned.Charge(namespace, int64(size)); err != nil {
		return request.Refuse(err)
	}
	return a.noteRoot(namespace, c, data)
}

// noteRoot records the CID by which an unpinned block will probably be pinned. Only the node knows that of dag put.
func (a *blockAccount) noteRoot(namespace string, c cid.Cid, data []byte) error {
	switch {
	case namespace == api.DefaultNamespace: // it has no quota
	case c.Defined():
		a.root, a.rootBytes = cmp.Or(a.root, c), a.rootBytes+uint64(len(data))
		a.unpinned.NoteRoot(namespace, a.root, a.rootBytes)
	case !a.command.decodes:
		root, err := cid.V0Builder{}.Sum(data) // only its hash matters
		if err != nil {
			return err
		}
		a.unpinned.NoteRoot(namespace, root, uint64(len(data)))
	}
	return nil
}
