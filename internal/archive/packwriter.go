package archive

import (
	"bufio"
	"context"
	"fmt"
	"io"

	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// packLimits say when a pack is full. The blocks of one request go into one pack, so it can be larger.
type packLimits struct {
	bytes  int64
	blocks int
}

// maxOpenIndexBytes bounds the memory of a pack whose blocks consist of links.
const maxOpenIndexBytes = 4 << 20

// packWriter builds one pack after another in a local file, which an upload can read again if it is retried.
type packWriter struct {
	target target.Target
	limits packLimits
	file   *tempFile
	out    *bufio.Writer

	id     packID
	size   int64
	blocks int
	index  []byte
	head   []byte
}

func (s *session) newPackWriter() (*packWriter, error) {
	file, err := s.slot.tempFile()
	if err != nil {
		return nil, err
	}
	w := &packWriter{target: s.target, limits: s.limits, file: file, out: bufio.NewWriterSize(nil, 64<<10)}
	w.begin()
	return w, nil
}

func (w *packWriter) begin() {
	w.id, w.size, w.blocks = randomID(), int64(len(carHeader)), 0
	w.index = newIndex(w.id)
	w.out.Reset(io.NewOffsetWriter(w.file, 0))
	_, _ = w.out.WriteString(carHeader) // it fits in the buffer
}

// add appends a block that has been verified, and returns where it is.
func (w *packWriter) add(e entry, data []byte) (location, error) {
	w.head = appendSectionHead(w.head[:0], e.cid, len(data))
	_, _ = w.out.Write(w.head) // the next write repeats an error
	if _, err := w.out.Write(data); err != nil {
		return location{}, errCache(err)
	}
	e.offset = w.size + int64(len(w.head))
	at := location{entry: e, pack: w.id, ordinal: w.blocks}
	w.size, w.blocks, w.index = e.offset+int64(len(data)), w.blocks+1, appendEntry(w.index, e)
	return at, nil
}

func (w *packWriter) full() bool {
	return w.size >= w.limits.bytes || w.blocks >= w.limits.blocks || len(w.index) >= maxOpenIndexBytes
}

// upload stores the pack and then its index, and begins the next pack.
func (w *packWriter) upload(ctx context.Context) (id packID, size int64, err error) {
	id, size = w.id, w.size
	if err := w.out.Flush(); err != nil {
		return id, 0, errCache(err)
	}
	if err := w.target.Put(ctx, id.packName(), w.file.File, size); err != nil {
		return id, 0, err
	}
	if err := put(ctx, w.target, id.indexName(), sealIndex(w.index)); err != nil {
		return id, 0, err
	}
	w.begin()
	return id, size, nil
}

func (w *packWriter) close() { w.file.remove() }

func errCache(err error) error {
	return fmt.Errorf("use the local cache of the backup: %w; it needs up to 1 GiB, and 100 bytes for each block", err)
}
