package ipfsproxy

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
)

// responseWriter carries every RPC response, the cluster's or the node's, and ensures that a client
// cannot mistake a truncated response for a complete one. Many clients ignore trailers, and
// HTTP/1.0 has none and ends a body by closing the connection.
type responseWriter struct {
	http.ResponseWriter
	r      *http.Request
	body   *trackedBody
	buffer *spool.Spool // the response so far; nil if not buffering
	limit  int64        // max bytes in buffer
	call   kuborpc.Call // the forwarded command; zero if the cluster handles it
	quota  *limitedBody // the request body, if a quota limits it
	status int
	// proxied is the request body if it may come through a proxy. The response is then buffered until its end.
	proxied *lookahead
}

// maxHTTP10Buffer is how many bytes of a response are buffered for an HTTP/1.0 client. A longer
// response is streamed, and an error resets the connection.
const maxHTTP10Buffer = 64 << 20

// maxResultBuffer is how many bytes of a forwarded command's result are buffered for any client, so
// that a command that fails early gets an error status instead of a broken connection.
const maxResultBuffer = 64 << 10

func newResponseWriter(w http.ResponseWriter, r *http.Request, spools *spool.Store) *responseWriter {
	o := &responseWriter{ResponseWriter: w, r: r, body: trackBody(r)}
	if r.ProtoMajor == 1 && r.ProtoMinor == 0 {
		o.buffer, o.limit = spools.New(o.r.Context()), maxHTTP10Buffer
	} else if o.body != nil && forwarded.Likely(r) {
		o.buffer, o.proxied = spools.New(r.Context()), newLookahead(r.Body)
		r.Body = o.proxied
	}
	return o
}

// awaitsBody reports whether the response must not begin yet. After an error the body does not matter.
func (o *responseWriter) awaitsBody() bool {
	return o.proxied != nil && !o.body.ended.Load() && o.status < http.StatusBadRequest
}

// expect records which command is forwarded to the node, and turns on buffering if its output is a
// final result rather than a stream.
func (o *responseWriter) expect(call kuborpc.Call, spools *spool.Store) {
	o.call = call
	if o.proxied != nil {
		o.proxied.fill() // the command may ignore the body
	}
	if call.Output() == kuborpc.Result {
		o.limit = max(o.limit, maxResultBuffer)
		if o.buffer == nil {
			o.buffer = spools.New(o.r.Context())
		}
	}
}

// Unwrap supports http.ResponseController.
func (o *responseWriter) Unwrap() http.ResponseWriter { return o.ResponseWriter }

// WriteHeader records the status, and sends it unless the response is buffered.
func (o *responseWriter) WriteHeader(status int) {
	if o.status != 0 {
		return
	}
	o.status = o.statusFor(status)
	if o.buffer == nil {
		o.ResponseWriter.WriteHeader(o.status)
	}
}

// statusFor corrects the status of a command that failed because its upload was cut off at the quota.
func (o *responseWriter) statusFor(status int) int {
	if status >= http.StatusBadRequest && o.quota != nil && o.quota.exceeded.Load() {
		return api.CodeOverQuota.HTTPStatus()
	}
	return status
}

func (o *responseWriter) Write(p []byte) (int, error) {
	o.WriteHeader(http.StatusOK)
	if o.buffer != nil {
		if o.awaitsBody() {
			return o.buffer.Write(p)
		}
		if o.buffer.Len()+int64(len(p)) <= o.limit {
			if n, err := o.buffer.Write(p); err == nil {
				return n, nil
			}
		}
		// The response is too long or the spool is full: stream it.
		if err := o.release(); err != nil {
			return 0, err
		}
	}
	return o.ResponseWriter.Write(p)
}

// release sends the buffered response and stops buffering.
func (o *responseWriter) release() error {
	buffer := o.buffer
	o.buffer = nil
	defer buffer.Close()
	o.ResponseWriter.WriteHeader(o.status)
	buffer.End()
	_, err := io.Copy(o.ResponseWriter, buffer)
	return err
}

// Flush implements http.Flusher, which Kubo requires. It does nothing while the response is buffered.
func (o *responseWriter) Flush() {
	if o.buffer != nil && o.limit == 0 && !o.awaitsBody() {
		o.WriteHeader(http.StatusOK)
		if err := o.release(); err != nil {
			o.Header().Set(streamErrorTrailer, err.Error())
		}
	}
	if o.buffer == nil {
		o.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(o.ResponseWriter).Flush() // not every writer can flush
	}
}

// end finishes the response. If the error trailer is set, a response that is still buffered becomes
// an error response, and one that has begun is aborted. A streamed kuborpc.Progress response is
// never aborted, as in Kubo.
func (o *responseWriter) end() {
	failed := o.Header().Get(streamErrorTrailer)
	switch {
	case o.buffer == nil && o.call.Output() == kuborpc.Progress:
		return
	case o.buffer == nil:
	case failed == "":
		if o.status != 0 && o.release() != nil {
			o.abort() // the client must notice the truncation (INV-END)
		}
	default: // nothing has been sent, so the error can set the status
		if o.call.Name == "files/rm" {
			failed = removalErrors(o.buffer, o.Header().Get("Content-Type")) + failed
		}
		o.close()
		o.buffer = nil
		for _, name := range []string{streamErrorTrailer, "Trailer", "X-Chunked-Output", "X-Stream-Output", "X-Content-Length"} {
			o.Header().Del(name)
		}
		o.status = o.statusFor(http.StatusInternalServerError)
		writeError(o.ResponseWriter, o.status, failed)
		failed = ""
	}
	if failed != "" && strings.HasPrefix(o.Header().Get("Content-Type"), "application/json") && o.Header().Get("X-Chunked-Output") != "" {
		// Append the error as a last output: Kubo's clients recognize it, and other clients fail to decode it.
		if !serverpath.MaySee(o.r.Context()) { // the listener sees no error status here
			failed = serverpath.Filter{}.Hide(failed)
		}
		_ = json.NewEncoder(o.ResponseWriter).Encode(errorBody{Message: failed, Code: codeNormal, Type: "error"})
	}
	if failed != "" {
		o.Flush()
		o.abort()
	}
}

// writeError sends an error in Kubo's format.
func writeError(w http.ResponseWriter, status int, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(errorBody{Message: message, Code: codeNormal, Type: "error"}) // the client may have disconnected
}

// removalErrors returns the outputs of files/rm as lines. Each says why one path was not removed.
func removalErrors(buffer *spool.Spool, contentType string) string {
	buffer.End()
	outputs := io.LimitReader(buffer, maxResultBuffer)
	var lines strings.Builder
	if !strings.HasPrefix(contentType, "application/json") {
		_, _ = io.Copy(&lines, outputs) // the command's own error follows in any case
		return lines.String() + "\n"
	}
	decoder := json.NewDecoder(outputs)
	for line := ""; decoder.Decode(&line) == nil; {
		lines.WriteString(line + "\n")
	}
	return lines.String()
}

// close discards the buffer.
func (o *responseWriter) close() { o.buffer.Close() }

// abort breaks the connection so that the client does not see a normal end of the response.
func (o *responseWriter) abort() {
	if o.r.ProtoMajor == 1 && o.r.ProtoMinor == 0 {
		if conn, _, err := http.NewResponseController(o.ResponseWriter).Hijack(); err == nil {
			if inner, ok := conn.(interface{ NetConn() net.Conn }); ok {
				conn = inner.NetConn()
			}
			if lingering, ok := conn.(interface{ SetLinger(sec int) error }); ok {
				_ = lingering.SetLinger(0) // send RST instead of FIN
			}
			_ = conn.Close()
		}
	}
	// Panic even after a hijack, so that no outer handler uses the closed connection.
	panic(http.ErrAbortHandler)
}

// refuse responds to an unknown or refused command.
func (o *responseWriter) refuse(call kuborpc.Call, known bool) {
	if !known {
		kuborpc.NotFound(o)
		return
	}
	call.Refuse(o)
}

// trackedBody is a request body that records whether it has reached EOF.
type trackedBody struct {
	io.ReadCloser
	ended atomic.Bool
}

// trackBody wraps the body of r. It returns nil if r has no body.
func trackBody(r *http.Request) *trackedBody {
	if r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	body := &trackedBody{ReadCloser: r.Body}
	r.Body = body
	return body
}

func (b *trackedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		b.ended.Store(true)
	}
	return n, err
}
