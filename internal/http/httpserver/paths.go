package httpserver

import (
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
)

// maxLogged bounds the bytes of a message in the log, because it may repeat the request.
const maxLogged = 4096

// pathHider is a ResponseWriter that removes the server's paths from an error response, from warnings and from the
// error trailer, and logs what it has changed. A handler must write each message with one call.
type pathHider struct {
	http.ResponseWriter
	request *http.Request
	logger  *slog.Logger
	status  int  // 0 until the handler has chosen it
	isError bool // the body is an error message
	pending bool // the header waits for the length of that message
}

// serveWithoutPaths serves a request of a caller who does not operate the cluster.
func serveWithoutPaths(next http.Handler, logger *slog.Logger, w http.ResponseWriter, r *http.Request) {
	hider := &pathHider{ResponseWriter: w, request: r, logger: logger}
	defer hider.hideInHeaders() // also if the handler aborts
	next.ServeHTTP(hider, r)
	hider.sendHeader()
}

func (w *pathHider) hide(message string, quotesInput bool) string {
	request, _ := url.QueryUnescape(w.request.URL.RawQuery) // if it is invalid, its paths are hidden too
	filter := serverpath.Filter{Request: w.request.URL.Path + "?" + request, KeepQuoted: quotesInput}
	hidden := filter.Hide(message)
	if hidden != message && serverpath.HasPath(message) {
		w.logger.Warn("a client was sent an error without its paths", "request_id", w.Header().Get("X-Request-Id"), "error", message[:min(len(message), maxLogged)])
	}
	return hidden
}

func (w *pathHider) isRefusal() bool { return w.isError && w.status < http.StatusInternalServerError }

func (w *pathHider) hideInHeaders() {
	for _, name := range []string{"X-Cluster-Warning", "X-Stream-Error"} {
		for i, message := range w.Header()[name] {
			w.Header()[name][i] = w.hide(message, name == "X-Cluster-Warning" || w.isRefusal())
		}
	}
}

func (w *pathHider) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	if status >= http.StatusOK {
		// With an ETag, the body is a page of a site, such as its own 404.html.
		w.status, w.isError = status, status >= http.StatusBadRequest && w.Header().Get("Etag") == ""
		w.hideInHeaders()
	}
	if w.pending = w.isError; !w.pending {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *pathHider) sendHeader() {
	if w.pending {
		w.pending = false
		w.ResponseWriter.WriteHeader(w.status)
	}
}

// begin notes that net/http is about to send the status 200, if the handler has chosen none.
func (w *pathHider) begin() {
	if w.status == 0 {
		w.status = http.StatusOK
		w.hideInHeaders()
	}
}

func (w *pathHider) Write(data []byte) (int, error) {
	if w.begin(); !w.isError {
		return w.ResponseWriter.Write(data)
	}
	hidden := w.hide(string(data), w.isRefusal())
	if h := w.Header(); h.Get("Content-Length") == strconv.Itoa(len(data)) {
		h.Set("Content-Length", strconv.Itoa(len(hidden)))
	} else {
		h.Del("Content-Length")
	}
	w.sendHeader()
	if _, err := io.WriteString(w.ResponseWriter, hidden); err != nil {
		return 0, err
	}
	return len(data), nil
}

// ReadFrom preserves the sendfile optimization of the wrapped writer.
func (w *pathHider) ReadFrom(r io.Reader) (int64, error) {
	if w.begin(); w.isError {
		return io.Copy(struct{ io.Writer }{w}, r)
	}
	return io.Copy(w.ResponseWriter, r)
}

// FlushError sends buffered data to the client.
func (w *pathHider) FlushError() error {
	w.begin()
	if w.pending {
		w.Header().Del("Content-Length")
		w.sendHeader()
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Flush implements http.Flusher.
func (w *pathHider) Flush() { _ = w.FlushError() }

// Unwrap supports http.ResponseController.
func (w *pathHider) Unwrap() http.ResponseWriter { return w.ResponseWriter }
