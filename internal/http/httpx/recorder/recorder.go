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
func (w *Writer) WriteHeader(status int) {
	if w.Status == 0 && status >= http.StatusOK {
		w.Status = status
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *Writer) Write(data []byte) (int, error) {
	w.begin()
	n, err := w.ResponseWriter.Write(data)
	w.Bytes += int64(n)
	return n, err
}

// ReadFrom preserves the sendfile optimization of the wrapped writer.
func (w *Writer) ReadFrom(r io.Reader) (int64, error) {
	w.begin()
	n, err := io.Copy(w.ResponseWriter, r)
	w.Bytes += n
	return n, err
}

func (w *Writer) begin() {
	if w.Status == 0 {
		w.Status = http.StatusOK
	}
}

// FlushError sends buffered data to the client.
func (w *Writer) FlushError() error { return http.NewResponseController(w.ResponseWriter).Flush() }

// Flush implements http.Flusher.
func (w *Writer) Flush() { _ = w.FlushError() }

// Unwrap supports http.ResponseController.
func (w *Writer) Unwrap() http.ResponseWriter { return w.ResponseWriter }
