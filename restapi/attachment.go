package restapi

import (
	"cmp"
	"maps"
	"mime"
	"net/http"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	mediaBytes = "application/octet-stream"
	// headerSize has the length of a file response, or the estimated length of an archive. Unlike
	// Content-Length, it survives a proxy that compresses the response.
	headerSize = "X-Content-Size"
	// maxAbortMessage keeps the end mark of a download, with JSON's escapes, within the 8 KiB that the
	// Go client withholds.
	maxAbortMessage = 1024
)

// attachment is a ResponseWriter for stored content, which a browser must save and never render. It
// holds the status and headers back until the first byte, so that an earlier error can replace them.
type attachment struct {
	w        http.ResponseWriter
	header   http.Header
	status   int
	estimate uint64 // of the length, if there is no Content-Length

	begun    bool
	sent     int64
	writeErr error
}

// newAttachment returns an attachment named filename, or else fallback.
func newAttachment(w http.ResponseWriter, filename, fallback string) *attachment {
	disposition := mime.FormatMediaType("attachment", map[string]string{"filename": cmp.Or(filename, fallback)})
	return &attachment{w: w, status: http.StatusOK, header: http.Header{"Content-Type": {mediaBytes}, "Content-Disposition": {disposition}}}
}

func (a *attachment) Header() http.Header    { return a.header }
func (a *attachment) WriteHeader(status int) { a.status = status }

func (a *attachment) Write(p []byte) (n int, err error) {
	if a.status >= http.StatusBadRequest {
		return len(p), nil // an error in plain text, which the handler replaces
	}
	a.begin()
	n, a.writeErr = a.w.Write(p)
	a.sent += int64(n)
	return n, a.writeErr
}

func (a *attachment) begin() {
	if a.begun {
		return
	}
	a.begun = true
	maps.Copy(a.w.Header(), a.header)
	a.w.Header().Set("Content-Type", mediaBytes)
	a.w.Header().Set(headerSize, cmp.Or(a.header.Get("Content-Length"), strconv.FormatUint(a.estimate, 10)))
	a.w.WriteHeader(a.status)
}

// endAttachment finishes a download. After an error in the middle it aborts the connection (INV-END).
// A client that asked for an end mark first gets the error in one, unless that would complete the
// announced length.
func (a *responder) endAttachment(out *attachment, r *http.Request, err error) {
	switch {
	case out.writeErr != nil:
		panic(http.ErrAbortHandler)
	case err == nil:
		out.begin()
		return
	case !out.begun:
		a.fail(out.w, r, err)
		return
	}
	e := a.lateError(out.w, r, api.AsError(err))
	mark := append([]byte("\n"), markLine(&api.Error{Code: e.Code, Message: e.Message[:min(len(e.Message), maxAbortMessage)]})...)
	length, unknown := strconv.ParseInt(out.header.Get("Content-Length"), 10, 64)
	if r.Header.Get(headerEnd) == "true" && (unknown != nil || out.sent+int64(len(mark)) < length) {
		_, _ = out.w.Write(mark) // the client sees the abort in any case
	}
	_ = http.NewResponseController(out.w).Flush()
	panic(http.ErrAbortHandler)
}
