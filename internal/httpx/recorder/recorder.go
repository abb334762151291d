package recorder

import (
	"io"
	"net/http"
)

// Writer is a ResponseWriter that records the status and size of the response.
type Writer struct {
	http.ResponseWriter
	Status int // 0 until the header is written; net/http sends 200 if the handler never writes
	Bytes  int64
}

// WriteHeader records the first final (non-1xx) status.
func (a *Writer) WriteHeader(status int) {
	if a.Status == 0 && status >= http.StatusOK {
		a.Status = status
	}
	a.ResponseWriter.WriteHeader(status)
}

func (a *Writer) Write(data []byte) (int, error) {
	a.begin()
	n, err := a.ResponseWriter.Write(data)
	a.Bytes += int64(n)
	return n, err
}

// ReadFrom preserves the sendfile optimization of the wrapped writer.
func (a *Writer) ReadFrom(r io.Reader) (int64, error) {
	a.begin()
	n, err := io.Copy(a.ResponseWriter, r)
	a.Bytes += n
	return n, err
}

func (a *Writer) begin() {
	if a.Status == 0 {
		a.Status = http.StatusOK
	}
}

// FlushError sends buffered data to the client.
func (a *Writer) FlushError() error { return http.NewResponseController(a.ResponseWriter).Flush() }

// Flush implements http.Flusher.
func (a *Writer) Flush() { _ = a.FlushError() }

// Unwrap supports http.ResponseController.
func (a *Writer) Unwrap() http.ResponseWriter { return a.ResponseWriter }
