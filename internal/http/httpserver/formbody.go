package httpserver

import (
	"bufio"
	"bytes"
	"io"
	"mime"
)

// uploadBufferSize is the read buffer for multipart bodies, whose parser reads only 4 KiB at a time.
const uploadBufferSize = 64 << 10

// formBody is a buffered multipart body that reads on to its end after the closing boundary, where a parser stops.
// Only then does net/http notice a closed connection and cancel the request.
type formBody struct {
	io.Closer
	buffer  *bufio.Reader
	closing []byte // the closing boundary; nil if the request names none
	tail    []byte // the last bytes read, enough for closing and a line break
}

func newFormBody(body io.ReadCloser, contentType string) *formBody {
	f := &formBody{Closer: body, buffer: bufio.NewReaderSize(body, uploadBufferSize)}
	if _, params, _ := mime.ParseMediaType(contentType); params["boundary"] != "" { // the handler reports an error
		f.closing = []byte("\n--" + params["boundary"] + "--")
	}
	return f
}

func (f *formBody) Read(p []byte) (int, error) {
	n, err := f.buffer.Read(p)
	if err != nil || f.closing == nil {
		return n, err
	}
	keep := len(f.closing) + len("\r\n")
	f.tail = append(f.tail, p[max(0, n-keep):n]...)
	f.tail = f.tail[:copy(f.tail, f.tail[max(0, len(f.tail)-keep):])]
	if bytes.HasSuffix(bytes.TrimRight(f.tail, "\r\n"), f.closing) {
		_, err = f.buffer.Peek(1)
	}
	return n, err
}
