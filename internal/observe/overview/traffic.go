package overview

import (
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Traffic counts the body bytes of HTTP requests and responses as they are transferred, so that a
// long download is spread over the samples that it spans. The zero value is ready for use.
type Traffic struct {
	in, out     atomic.Uint64
	firstReport atomic.Pointer[time.Time]
}

// Workload returns a peer's report of its traffic, its replicas by status, and the number of
// replicas that it has completed.
func (t *Traffic) Workload(replicas map[api.TrackerStatus]uint64, completed uint64) *api.Workload {
	t.firstReport.CompareAndSwap(nil, new(time.Now()))
	return &api.Workload{
		Uptime: time.Since(*t.firstReport.Load()),
		Pinned: replicas[api.StatusPinned], Pinning: replicas[api.StatusPinning],
		Queued: replicas[api.StatusPinQueued], Failed: replicas[api.StatusPinError],
		Total: api.Throughput{ReplicasPinned: completed, BytesIn: t.in.Load(), BytesOut: t.out.Load()},
	}
}

// Count returns a handler that counts the traffic of next.
func (t *Traffic) Count(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Body != nil && r.Body != http.NoBody {
			copied := *r // the server inspects the body of the original
			copied.Body = countedBody{r.Body, &t.in}
			r = &copied
		}
		next.ServeHTTP(countedWriter{w, &t.out}, r)
	})
}

type countedBody struct {
	io.ReadCloser
	bytes *atomic.Uint64
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes.Add(uint64(n))
	return n, err
}

type countedWriter struct {
	http.ResponseWriter
	bytes *atomic.Uint64
}

func (w countedWriter) Write(p []byte) (int, error) {
	n, err := w.ResponseWriter.Write(p)
	w.bytes.Add(uint64(n))
	return n, err
}

// FlushError sends buffered data to the client.
func (w countedWriter) FlushError() error {
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Flush implements http.Flusher, which Kubo's handlers look for.
func (w countedWriter) Flush() { _ = w.FlushError() }

// Unwrap supports http.ResponseController.
func (w countedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
