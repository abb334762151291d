package dirsync

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"
)

// errChanged means that the files no longer have the content that was scanned.
var errChanged = errors.New("files keep changing; try again when they are complete, use a snapshot of them, or leave them out with --ignore")

// vanishedError is the errChanged of a file that was gone at its second read.
type vanishedError struct{ path string }

func (e *vanishedError) Error() string {
	return fmt.Sprintf("%q vanished after it was read: %v", e.path, errChanged)
}

func (e *vanishedError) Unwrap() error { return errChanged }

// writeCAR writes blocks and then root. It calls wrote with the size of each of blocks.
func (t *tree) writeCAR(to io.Writer, root recipe, blocks []*block, wrote func(uint32)) error {
	w := carWriter{out: bufio.NewWriterSize(to, 128<<10)}
	defer func() { w.file.Close() }()
	// The library writes only the header, because it would keep an index of all blocks in memory.
	if _, err := storage.NewWritable(w.out, []cid.Cid{root.cid}, car.WriteAsCarV1(true)); err != nil {
		return err
	}
	for _, b := range blocks {
		r, err := t.spool.read(b.at)
		if err == nil && r.cid != root.cid {
			err = w.write(r)
		}
		if err != nil {
			return err
		}
		wrote(b.size)
	}
	if err := w.write(root); err != nil {
		return err
	}
	return w.out.Flush()
}

type carWriter struct {
	out  *bufio.Writer
	file *os.File // the last that was read, or nil
	data []byte   // the current block
}

func (w *carWriter) write(r recipe) error {
	switch err := w.load(r); {
	case errors.Is(err, fs.ErrNotExist):
		return &vanishedError{r.path}
	case errors.Is(err, errChanged), errors.Is(err, io.EOF):
		return fmt.Errorf("%q changed after it was read: %w", r.path, errChanged)
	case err != nil:
		return err
	}
	prefix := binary.AppendUvarint(w.out.AvailableBuffer(), uint64(r.cid.ByteLen()+len(w.data)))
	_, _ = w.out.Write(append(prefix, r.cid.KeyString()...)) // the next write repeats the error
	_, err := w.out.Write(w.data)
	return err
}

// load puts a block together in w.data, and verifies it.
func (w *carWriter) load(r recipe) (err error) {
	end := len(r.head) + int(r.length)
	w.data = append(append(slices.Grow(w.data[:0], end), r.head...)[:end], r.tail...)
	if r.length == 0 {
		return nil
	}
	if w.file == nil || w.file.Name() != r.path {
		w.file.Close()
		if w.file, err = os.Open(r.path); err != nil {
			return err
		}
	}
	if _, err := w.file.ReadAt(w.data[len(r.head):end], int64(r.offset)); err != nil {
		return err
	}
	sum, err := r.cid.Prefix().Sum(w.data)
	if err == nil && sum != r.cid {
		return errChanged
	}
	return err
}
