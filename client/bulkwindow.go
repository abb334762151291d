package client

import (
	"bytes"
	"io"
	"iter"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Limits on the lines awaiting a result: enough to keep a peer busy, and few enough to keep for resending.
const (
	bulkWindowLines = 8192
	bulkWindowBytes = 8 << 20
)

// bulkWindow holds the lines that have no result yet. One goroutine fills it, one connection at a
// time reads it, and one goroutine acknowledges results.
type bulkWindow struct {
	mu        sync.Mutex
	changed   sync.Cond
	lines     []pendingLine // oldest first
	size      int           // total bytes of lines
	inputDone bool          // the input is exhausted
	stopped   bool
	reader    *bulkBody // body of the current connection
	next      int       // index in lines of the next one to send
}

// pendingLine is an encoded line that awaits its result.
type pendingLine struct {
	number int
	data   []byte     // the encoded line, with preceding blank lines and the final newline
	blanks int        // number of preceding blank lines
	err    *api.Error // client-side error, which overrides the result
}

func newBulkWindow() *bulkWindow {
	w := &bulkWindow{}
	w.changed.L = &w.mu
	return w
}

// fill adds lines to the window, blocking while it is full.
func (w *bulkWindow) fill(lines iter.Seq[api.BulkLine]) {
	number := 0
	var line api.BulkLine // reused, because it escapes to the heap
	for line = range lines {
		blanks := 0
		if line.Line > number {
			if number > 0 {
				blanks = line.Line - number - 1
			}
			number = line.Line
		} else {
			number++
		}
		sent := pendingLine{number: number, blanks: blanks, err: line.Err}
		data := bytes.Repeat([]byte("\n"), blanks)
		encoded := data
		if line.Err == nil {
			var err error
			encoded, err = line.AppendJSON(data)
			sent.err = api.AsError(err)
		}
		if sent.err != nil {
			encoded = append(data, "{}"...) // placeholder that keeps the results in order
		}
		sent.data = append(encoded, '\n')
		if !w.put(sent) {
			return
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.inputDone = true
	w.changed.Broadcast()
}

func (w *bulkWindow) put(sent pendingLine) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for !w.stopped && (len(w.lines) >= bulkWindowLines || w.size > bulkWindowBytes) {
		w.changed.Wait()
	}
	w.lines = append(w.lines, sent)
	w.size += len(sent.data)
	w.changed.Broadcast()
	return !w.stopped
}

// waitPending blocks until a line is pending and returns true, or returns false if there will be no more.
func (w *bulkWindow) waitPending() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.lines) == 0 && !w.inputDone && !w.stopped {
		w.changed.Wait()
	}
	return len(w.lines) > 0 && !w.stopped
}

// oldest returns the line whose result is due next.
func (w *bulkWindow) oldest() (pendingLine, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.next == 0 {
		return pendingLine{}, false // nothing was sent
	}
	return w.lines[0], true
}

// acknowledge removes the oldest line.
func (w *bulkWindow) acknowledge() {
	w.mu.Lock()
	defer w.mu.Unlock()
	wasFull := len(w.lines) >= bulkWindowLines || w.size > bulkWindowBytes
	w.size -= len(w.lines[0].data)
	w.lines[0] = pendingLine{}
	w.lines = w.lines[1:]
	w.next--
	if wasFull || len(w.lines) == 0 {
		w.changed.Broadcast()
	}
}

// stop unblocks all waiters.
func (w *bulkWindow) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped = true
	w.changed.Broadcast()
}

// open returns a request body that starts at the oldest pending line, and that line's number. The
// window must not be empty. Unless limit is 0, the body ends with the line that reaches that many bytes.
func (w *bulkWindow) open(limit int) (*bulkBody, int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reader, w.next = &bulkBody{window: w, limit: limit}, 0
	return w.reader, w.lines[0].number
}

// bulkBody is the request body of one connection.
type bulkBody struct {
	window *bulkWindow
	rest   []byte // unread part of the current line
	begun  bool
	limit  int
	sent   int  // bytes read
	ending bool // the body ends instead of waiting for more lines
	ended  bool // Read has returned io.EOF
}

// endSoon makes the body end once the pending lines are sent.
func (b *bulkBody) endSoon() {
	b.window.mu.Lock()
	defer b.window.mu.Unlock()
	b.ending = true
	b.window.changed.Broadcast()
}

// progress returns the bytes sent, and whether the body has ended and each of its lines has a result.
func (b *bulkBody) progress() (sent int, answered bool) {
	b.window.mu.Lock()
	defer b.window.mu.Unlock()
	return b.sent, b.ended && b.window.next == 0
}

// Read blocks until lines are available. It returns io.EOF after the last line, and fails once
// another body has been opened.
func (b *bulkBody) Read(p []byte) (int, error) {
	w := b.window
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.reader == b && len(b.rest) == 0 && w.next >= len(w.lines) && !w.inputDone && !b.ending && !w.stopped {
		w.changed.Wait()
	}
	if w.reader != b || w.stopped {
		return 0, io.ErrClosedPipe
	}
	n := 0
	for n < len(p) {
		if len(b.rest) == 0 {
			if w.next >= len(w.lines) || b.ended || b.limit > 0 && b.sent+n >= b.limit {
				break
			}
			sent := w.lines[w.next]
			b.rest = sent.data
			if !b.begun { // skip leading blank lines: the query string already gives the first line's number
				b.rest, b.begun = b.rest[sent.blanks:], true
			}
			w.next++
		}
		k := copy(p[n:], b.rest)
		n, b.rest = n+k, b.rest[k:]
	}
	if b.sent += n; n == 0 && len(p) > 0 {
		b.ended = true
		return 0, io.EOF
	}
	return n, nil
}

// Close unblocks a pending Read.
func (b *bulkBody) Close() error {
	b.window.mu.Lock()
	defer b.window.mu.Unlock()
	if b.window.reader == b {
		b.window.reader = nil
	}
	b.window.changed.Broadcast()
	return nil
}
