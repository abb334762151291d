package spool

import (
	"context"
	"io"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Spool is a FIFO byte buffer that overflows from memory to a file. Writes never wait for the
// reader. One goroutine may write while another reads. A Spool must be closed to release its part
// of the store's budget.
type Spool struct {
	store *Store
	lease *share.Lease // the size of file

	mu       sync.Mutex
	changed  sync.Cond
	memory   []byte // unread data in memory
	reserved int64  // bytes reserved from the store's memory budget
	file     File
	from, to int64 // unread range of the file, which follows the data in memory
	ended    bool
	err      error // sticky error
}

// New returns an empty spool for the caller in ctx.
func (s *Store) New(ctx context.Context) *Spool {
	q := &Spool{store: s, lease: s.files.Lease(api.CallerOf(ctx).In())}
	q.changed.L = &q.mu
	return q
}

// Write appends all of p, or nothing if it fails.
func (q *Spool) Write(p []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.changed.Broadcast()
	if q.err != nil {
		return 0, q.err
	}
	if n := int64(len(p)); q.to == 0 && q.reserved+n <= q.store.limits.Small && q.store.reserveMemory(n) {
		q.reserved += n
		q.memory = append(q.memory, p...)
		return len(p), nil
	}
	if err := q.writeFile(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// writeFile appends p to the file. The caller holds mu.
func (q *Spool) writeFile(p []byte) error {
	n := int64(len(p))
	if err := q.store.reserveFile(q.lease, q.to, n); err != nil {
		return err
	}
	err := q.open()
	if err == nil {
		_, err = q.file.WriteAt(p, q.to)
	}
	if err != nil { // a partial write is beyond q.to and is ignored
		q.lease.Shrink(n)
		q.err = diskError(err)
		return q.err
	}
	q.to += n
	return nil
}

func (q *Spool) open() (err error) {
	if q.file == nil {
		q.file, err = q.store.create()
	}
	return err
}

// Read blocks until there is data. It returns io.EOF once the spool is empty and End was called.
func (q *Spool) Read(p []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.len() == 0 && !q.ended {
		q.changed.Wait()
	}
	if len(q.memory) > 0 {
		n := copy(p, q.memory)
		if q.memory = q.memory[n:]; len(q.memory) == 0 {
			q.releaseMemory()
		}
		return n, nil
	}
	if q.from == q.to {
		return 0, io.EOF
	}
	n, err := q.file.ReadAt(p[:min(int64(len(p)), q.to-q.from)], q.from)
	q.from += int64(n)
	if n > 0 {
		err = nil
	}
	if err == nil && q.from == q.to {
		err = q.file.Truncate(0)
		q.releaseFile()
	}
	if err != nil {
		q.err = diskError(err)
		return 0, q.err
	}
	return n, nil
}

// copyBufferSize is the largest buffer of WriteTo.
const copyBufferSize = 32 << 10

// WriteTo writes the data to w until Read would return io.EOF. Most spools hold one short response, for
// which the buffer of io.Copy would cost more than the rest of the request.
func (q *Spool) WriteTo(w io.Writer) (int64, error) {
	size := int64(copyBufferSize)
	q.mu.Lock()
	if q.ended {
		size = min(size, q.len()+1) // a buffer must not be empty
	}
	q.mu.Unlock()
	return io.CopyBuffer(w, struct{ io.Reader }{q}, make([]byte, size))
}

// releaseMemory drops the data in memory and releases its reservation. The caller holds mu.
func (q *Spool) releaseMemory() {
	q.store.release(q.reserved)
	q.memory, q.reserved = nil, 0
}

// releaseFile releases the reservation of an emptied file. The caller holds mu.
func (q *Spool) releaseFile() {
	q.lease.Shrink(q.to)
	q.from, q.to = 0, 0
}

// Len returns the number of unread bytes. It is 0 for a nil Spool.
func (q *Spool) Len() int64 {
	if q == nil {
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.len()
}

func (q *Spool) len() int64 { return int64(len(q.memory)) + q.to - q.from }

// HalfFull reports whether the unread bytes exceed half of Limits.Each. It is false for a nil Spool.
func (q *Spool) HalfFull() bool { return q != nil && q.Len() > q.store.limits.Each/2 }

// End marks the end of the data.
func (q *Spool) End() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.ended = true
	q.changed.Broadcast()
}

// Close discards unread data and releases the spool's budget. Later writes fail. It is idempotent
// and safe on a nil Spool.
func (q *Spool) Close() {
	if q == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.releaseMemory()
	if q.file != nil {
		_ = q.file.Close() // the content is discarded
		q.file = nil
	}
	q.releaseFile()
	q.ended, q.err = true, io.ErrClosedPipe
	q.changed.Broadcast()
}
