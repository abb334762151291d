package ipfsproxy

import (
	"errors"
	"io"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
)

// streamErrorTrailer reports an error that occurs after the first output.
const streamErrorTrailer = "X-Stream-Error"

// exposedHeaders are the headers that Kubo exposes to browser scripts.
const exposedHeaders = "X-Stream-Output, X-Chunked-Output, X-Content-Length"

// output is one value that a command emits. Its JSON and text forms match Kubo's; the text is empty
// or ends in a newline.
type output interface{ text() string }

// response frames a command's outputs as Kubo does. It is not safe for concurrent use.
//
// Unless the client requested a stream, outputs are buffered until the command succeeds, so that an
// error can set the HTTP status; a list over maxBuffered is sent early. Writes never block on the
// client during an upload, because a client that sends its entire body before reading would deadlock.
type response struct {
	w        *responseWriter
	encoding encoding
	element  string // XML element name of an output
	text     bool   // encoding=text
	stream   bool   // send each output immediately
	started  bool   // the headers are set
	spools   *spool.Store
	queue    *spool.Spool  // nil before begin
	out      io.Writer     // where outputs are written: the queue while buffering, then the client
	sent     chan struct{} // closed when send returns; nil if it was not started
	sendErr  error         // error of send; read it after sent is closed
}

// maxBuffered is how many bytes of output are buffered when no upload is in progress.
const maxBuffered = 8 << 20

// emit writes one of several outputs.
func (a *response) emit(v output) error {
	a.begin(true)
	return a.encode(v)
}

// emitOnce writes the command's only output.
func (a *response) emitOnce(v output) error {
	a.begin(false)
	return a.encode(v)
}

func (a *response) encode(v output) error {
	err := a.encoding.write(a.out, a.element, v)
	if err != nil || a.sent != nil {
		return err
	}
	if a.out != a.queue {
		return a.flush()
	}
	direct := a.w.buffer == nil // no reverse proxy or HTTP/1.0 client needs the upload to end first
	if a.stream || !a.uploading() && a.queue.Len() > maxBuffered || direct && a.queue.HalfFull() {
		return a.release()
	}
	return nil
}

// writeFragment writes part of the command's only output.
func (a *response) writeFragment(text string) error {
	if _, err := io.WriteString(a.out, text); err != nil || a.out != a.queue || a.queue.Len() <= maxBuffered {
		return err
	}
	return a.release()
}

func (a *response) uploading() bool { return a.w.body != nil && !a.w.body.ended.Load() }

// begin sets the success headers and starts buffering. It is idempotent.
func (a *response) begin(chunked bool) {
	if a.started {
		return
	}
	a.setHeaders()
	if chunked {
		a.w.Header().Set("X-Chunked-Output", "1")
	}
	a.queue = a.spools.New(a.w.r.Context())
	a.out = a.queue
}

// release stops buffering and sends the queued outputs. During an upload it sends them from a
// goroutine, which finish and fail wait for.
func (a *response) release() error {
	if a.out != a.queue {
		return a.flush()
	}
	a.w.WriteHeader(http.StatusOK)
	if a.uploading() {
		a.sent = make(chan struct{})
		go a.send()
		return nil
	}
	a.queue.End()
	a.out = a.w
	defer a.queue.Close()
	if _, err := io.Copy(a.w, a.queue); err != nil {
		return err
	}
	return a.flush()
}

// sendCompleted sends the outputs so far. Call it before returning an error that does not undo the
// work they report.
func (a *response) sendCompleted() error {
	if !a.started || a.sent != nil || a.queue.Len() == 0 {
		return nil
	}
	return a.release()
}

func (a *response) flush() error {
	if a.stream {
		a.w.Flush()
	}
	return nil
}

// send copies the queue to the client until the queue ends. If the client disconnects, the
// request's context cancels the command.
func (a *response) send() {
	defer close(a.sent)
	buf := make([]byte, 32<<10)
	for {
		n, err := a.queue.Read(buf)
		if err == nil {
			_, err = a.w.Write(buf[:n])
		}
		if err != nil {
			if !errors.Is(err, io.EOF) {
				a.sendErr = err
				a.queue.Close() // make further writes fail
			}
			return
		}
		if a.queue.Len() == 0 {
			a.w.Flush()
		}
	}
}

// waitSent ends the queue and waits for the send goroutine, if there is one.
func (a *response) waitSent() error {
	if a.sent == nil {
		return nil
	}
	a.queue.End()
	<-a.sent
	return a.sendErr
}

// close stops the send goroutine and discards unsent outputs. It is safe to call after a panic.
func (a *response) close() {
	_ = a.waitSent() // finish or fail has reported the error
	a.queue.Close()
}

func (a *response) setHeaders() {
	a.started = true
	h := a.w.Header()
	h.Set("Access-Control-Allow-Headers", exposedHeaders)
	h.Set("Access-Control-Expose-Headers", exposedHeaders)
	h.Set("Trailer", streamErrorTrailer)
	h.Set("Content-Type", a.encoding.contentType())
}

// finish ends a successful command. If the outputs cannot all be sent, it sets the error trailer,
// which aborts the connection (INV-END).
func (a *response) finish() {
	a.begin(true)
	err := a.waitSent()
	if a.sent == nil && a.out == a.queue {
		a.w.WriteHeader(http.StatusOK)
		a.queue.End()
		_, err = io.Copy(a.w, a.queue)
	}
	if err != nil {
		a.w.Header().Set(streamErrorTrailer, err.Error())
	}
}

// errorBody is Kubo's error response.
type errorBody struct {
	Message string
	Code    int
	Type    string `xml:"-"`
}

func (f errorBody) text() string { return f.Message }

// Values of errorBody.Code.
const (
	codeNormal = 0
	codeClient = 1 // the request is invalid
)

// fail reports err as the response. If the status has already been sent, it sets the error trailer
// instead (see responseWriter.end).
func (a *response) fail(err error) {
	if sendErr := a.waitSent(); sendErr != nil {
		err = sendErr // the root cause
	}
	if a.w.status != 0 {
		a.w.Header().Set(streamErrorTrailer, err.Error())
		return
	}
	a.setHeaders()
	a.w.Header().Del("X-Chunked-Output")
	f := errorBody{Message: err.Error(), Code: codeNormal, Type: "error"}
	status := http.StatusInternalServerError
	switch code := api.CodeOf(err); code {
	case api.CodeUnsupported:
		f.Code, status = codeClient, http.StatusBadRequest
	case api.CodeOverQuota:
		status = code.HTTPStatus()
	}
	a.w.WriteHeader(status)
	_ = a.encoding.write(a.w, "Error", f) // the client may have disconnected
}
