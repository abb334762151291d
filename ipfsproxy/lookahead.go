package ipfsproxy

import (
	"bufio"
	"io"
)

// lookaheadBytes covers what a command leaves unread: the end of a multipart body, or an empty form.
const lookaheadBytes = 1 << 10

// lookahead reads a request body slightly ahead of its command, and so reaches the end even if the command does not.
type lookahead struct {
	io.Closer
	buffer *bufio.Reader
	err    error // follows the buffered bytes
}

func newLookahead(body io.ReadCloser) *lookahead {
	return &lookahead{Closer: body, buffer: bufio.NewReaderSize(body, 16*lookaheadBytes)}
}

func (l *lookahead) fill() {
	if l.err == nil {
		_, l.err = l.buffer.Peek(lookaheadBytes)
	}
}

func (l *lookahead) Read(p []byte) (int, error) {
	if l.fill(); l.buffer.Buffered() == 0 {
		return 0, l.err
	}
	defer l.fill()
	return l.buffer.Read(p)
}
