package rpc

import (
	"bufio"
	"io"
	"sync"
)

// streamBuffers reuses the buffers of short streams. They are most of what a request for a missing or
// small block allocates. The zero value is ready to use.
type streamBuffers struct{ readers, writers sync.Pool }

func (b *streamBuffers) reader(from io.Reader) *bufio.Reader {
	r, reused := b.readers.Get().(*bufio.Reader)
	if !reused {
		return bufio.NewReaderSize(from, streamBufferSize)
	}
	r.Reset(from)
	return r
}

func (b *streamBuffers) releaseReader(r *bufio.Reader) {
	r.Reset(nil)
	b.readers.Put(r)
}

func (b *streamBuffers) writer(to io.Writer) *bufio.Writer {
	w, reused := b.writers.Get().(*bufio.Writer)
	if !reused {
		return bufio.NewWriterSize(to, streamBufferSize)
	}
	w.Reset(to)
	return w
}

func (b *streamBuffers) releaseWriter(w *bufio.Writer) {
	w.Reset(nil)
	b.writers.Put(w)
}
