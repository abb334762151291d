package httpserver

import (
	"net/http"
	"strings"
)

// privateWriter keeps a response out of shared caches. "Cache-Control: public" would let them serve it to
// clients without the credentials of its request.
type privateWriter struct {
	http.ResponseWriter
	begun bool
}

func (w *privateWriter) begin() {
	if w.begun {
		return
	}
	w.begun = true
	if rest, public := strings.CutPrefix(w.Header().Get("Cache-Control"), "public"); public {
		w.Header().Set("Cache-Control", "private"+rest)
	}
}

func (w *privateWriter) WriteHeader(status int) {
	if status >= http.StatusOK {
		w.begin()
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *privateWriter) Write(data []byte) (int, error) {
	w.begin()
	return w.ResponseWriter.Write(data)
}

// FlushError sends buffered data to the client.
func (w *privateWriter) FlushError() error {
	w.begin()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Flush implements http.Flusher.
func (w *privateWriter) Flush() { _ = w.FlushError() }

// Unwrap supports http.ResponseController.
func (w *privateWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
