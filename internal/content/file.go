package content

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	unixfsio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// OpenFile opens the file at path, which can be read until ctx ends. The caller must close it.
func (r *Reader) OpenFile(ctx context.Context, path api.Path) (api.Entry, io.ReadSeekCloser, error) {
	req, err := r.open(ctx, path)
	if err != nil {
		return api.Entry{}, nil, err
	}
	f, err := req.openFile(ctx, req.object)
	if err != nil {
		req.release()
		return api.Entry{}, nil, err
	}
	f.release = req.release
	return req.Entry, f, nil
}

// file reads a UnixFS file, and fails if its blocks do not add up to the size that it states. Seek
// reads nothing.
type file struct {
	dag     unixfsio.DagReader
	id      cid.Cid
	size    int64
	offset  int64
	release func() // may be nil
}

func (s *store) openFile(ctx context.Context, o object) (*file, error) {
	if o.Type != api.EntryFile {
		return nil, o.notA("file")
	}
	if o.Size > math.MaxInt64 {
		return nil, malformed(o.Cid.Cid, fmt.Errorf("it states a size of %d bytes", o.Size))
	}
	if len(o.node.Links()) > 0 {
		var err error
		if o.node, err = s.paced(result{id: o.Cid.Cid, block: o.node}).node(); err != nil {
			return nil, err
		}
	}
	dag, err := unixfsio.NewDagReader(ctx, o.node, s)
	if err != nil {
		return nil, malformed(o.Cid.Cid, err)
	}
	f := &file{dag: dag, id: o.Cid.Cid, size: int64(o.Size)}
	if f.size == 0 { // Read will not be called
		if err := f.checkEnd(); err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	return f, nil
}

func (f *file) Read(p []byte) (int, error) {
	if f.offset >= f.size {
		return 0, io.EOF
	}
	if _, err := f.dag.Seek(f.offset, io.SeekStart); err != nil {
		return 0, malformed(f.id, err)
	}
	n, err := io.ReadFull(f.dag, p[:min(int64(len(p)), f.size-f.offset)])
	var coded *api.Error
	switch {
	case errors.As(err, &coded): // it may wrap an EOF from a peer's connection
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		err = fmt.Errorf("it has less than the %d bytes that it states", f.size)
	case err == nil && f.offset+int64(n) == f.size:
		err = f.checkEnd() // before the last bytes are returned, which would complete a response
	}
	if err != nil {
		return 0, malformed(f.id, err)
	}
	f.offset += int64(n)
	return n, nil
}

// checkEnd returns an error unless the DAG has no more data.
func (f *file) checkEnd() error {
	n, err := f.dag.Read(make([]byte, 1))
	if n > 0 {
		err = fmt.Errorf("it has more than the %d bytes that it states", f.size)
	}
	if err == io.EOF {
		return nil
	}
	return malformed(f.id, err)
}

func (f *file) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += f.offset
	case io.SeekEnd:
		offset += f.size
	}
	if offset < 0 {
		return f.offset, api.Errorf(api.CodeInvalid, "cannot seek before the start of the file")
	}
	f.offset = offset
	return offset, nil
}

func (f *file) Close() error {
	if f.release != nil {
		f.release()
	}
	return f.dag.Close()
}
