package recorder

import (
	"io"
	"net/http"
)

// Answer passes an answer on. A handler that neither wrote anything nor gave a
// status has answered 200 once it returns.
type Answer struct {
	http.ResponseWriter
	Status int // 0: none yet
	Bytes  int64
}

// WriteHeader sends the status. Those below 200 only announce another.
func (a *Answer) WriteHeader(status int) {
	if a.Status == 0 && status >= http.StatusOK {
		a.Status = status
	}
	a.ResponseWriter.WriteHeader(status)
}

func (a *Answer) Write(data []byte) (int, error) {
	a.begin()
	n, err := a.ResponseWriter.Write(data)
	a.Bytes += int64(n)
	return n, err
}

// ReadFrom keeps the way of files into the network short.
func (a *Answer) ReadFrom(r io.Reader) (int64, error) {
	a.begin()
	n, err := io.Copy(a.ResponseWriter, r)
	a.Bytes += n
	return n, err
}

func (a *Answer) begin() {
	if a.Status == 0 {
		a.Status = http.StatusOK
	}
}

// FlushError sends what was written.
func (a *Answer) FlushError() error { return http.NewResponseController(a.ResponseWriter).Flush() }

// Flush is FlushError for those who do not ask.
func (a *Answer) Flush() { _ = a.FlushError() }

// Unwrap is for http.ResponseController.
func (a *Answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }
