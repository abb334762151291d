package ipfsproxy

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/holdfast-ipfs/holdfast/internal/kuborpc"
)

const (
	// maxBlock is the largest block that peers exchange, and so the largest that is stored,
	// pinned or not: it could be pinned later.
	maxBlock = 2 << 20
	// maxDagInput bounds one input of dag put, which the node decodes in memory. JSON can be
	// several times as long as the block that it becomes.
	maxDagInput = 4 * maxBlock
	// maxNodeError bounds an error of the node that is examined before it is sent.
	maxNodeError = 64 << 10
)

// allowBigBlock is Kubo's option to store a larger block.
const allowBigBlock = "allow-big-block"

// The first error begins as Kubo's does, because clients look at the text.
var (
	errBigBlock    = errors.New("produced block is over 2MiB: peers cannot exchange larger blocks, so --allow-big-block has no effect; split the data, or use 'ipfs add', which does")
	errBigDagInput = errors.New("the input is over 8MiB: dag put makes one block of it, and peers cannot exchange blocks over 2MiB; split the data, or use 'ipfs add', which does")
)

// blockWriter is a command that writes blocks of a size that its client chooses.
type blockWriter struct {
	maxPart  int64 // bytes of one uploaded file; 0: the node bounds what it reads
	tooLarge error
}

var blockWriters = map[string]blockWriter{
	"block/put":             {maxBlock, errBigBlock},
	"dag/put":               {maxDagInput, errBigDagInput},
	"dag/import":            {},
	"object/patch/add-link": {},
	"object/patch/rm-link":  {},
}

// limitBlocks enforces maxBlock on requests in canonical form. The node checks a block only after
// it has read it, and block put after it has stored it, so their uploads are cut off at the limit.
func limitBlocks(node http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		command, writes := blockWriters[strings.TrimPrefix(r.URL.Path, kuborpc.Root+"/")]
		if !writes {
			node.ServeHTTP(w, r)
			return
		}
		r = r.Clone(r.Context())
		query := r.URL.Query()
		out := &blockAnswer{ResponseWriter: w, tooLarge: command.tooLarge, text: query.Get("encoding") == "text"}
		if query.Has(allowBigBlock) {
			out.insisted, _ = kuborpc.ParseBool(query.Get(allowBigBlock)) // an invalid value is off
			query.Del(allowBigBlock)
			r.URL.RawQuery = query.Encode()
			r.RequestURI = r.URL.RequestURI()
		}
		if _, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); command.maxPart > 0 && params["boundary"] != "" {
			r.Body = newPartLimiter(r.Body, params["boundary"], command, &out.cutOff)
		}
		node.ServeHTTP(out, r)
		out.finish()
	})
}

// partLimiter passes a multipart body on unchanged, and fails in the first part that is too large.
type partLimiter struct {
	io.Closer
	command blockWriter
	cutOff  *atomic.Bool
	parts   *multipart.Reader
	part    *multipart.Part // nil: between parts
	size    int64           // of part, so far
	checked bytes.Buffer    // read by parts, and not yet passed on
	parsed  bool            // parts has ended
	body    *stickyReader
}

func newPartLimiter(body io.ReadCloser, boundary string, command blockWriter, cutOff *atomic.Bool) *partLimiter {
	l := &partLimiter{Closer: body, command: command, cutOff: cutOff, body: &stickyReader{from: body}}
	l.parts = multipart.NewReader(io.TeeReader(l.body, &l.checked), boundary)
	return l
}

// checkStep is how much of a part is checked at a time.
const checkStep = 32 << 10

func (l *partLimiter) Read(p []byte) (int, error) {
	for !l.parsed && (l.checked.Len() == 0 || l.body.err != nil) {
		l.advance()
	}
	if l.checked.Len() == 0 {
		return l.body.Read(p)
	}
	n, _ := l.checked.Read(p) // it is not empty
	if l.checked.Len() > 0 {
		return n, nil
	}
	return n, l.body.err // Kubo closes the connection unless it sees the end with the last bytes
}

// advance parses the next piece of the body. Where the parser ends or fails, the node's does too,
// and reports it in its own words.
func (l *partLimiter) advance() {
	var err error
	if l.part == nil {
		l.size = 0
		if l.part, err = l.parts.NextPart(); err != nil {
			l.parsed = true
			return
		}
	}
	step := int64(checkStep)
	if left := l.command.maxPart - l.size; left < 2*step {
		step = left + 1 // the parser reads ahead, and the node must not see the end of a part that is too large
	}
	n, err := io.CopyN(io.Discard, l.part, step)
	switch l.size += n; {
	case l.size > l.command.maxPart:
		l.cutOff.Store(true)
		l.checked.Reset()
		l.parsed, l.body.err = true, l.command.tooLarge
	case err != nil: // the next call of NextPart fails if the body has
		l.part = nil
	}
}

// stickyReader repeats the first error of a reader.
type stickyReader struct {
	from io.Reader
	err  error
}

func (s *stickyReader) Read(p []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.from.Read(p)
	}
	return n, s.err
}

// blockAnswer passes the node's answer on, and replaces its error about a block that is too large:
// that recommends --allow-big-block, or names only the upload that was cut off.
type blockAnswer struct {
	http.ResponseWriter
	tooLarge error       // the error if cutOff
	cutOff   atomic.Bool // the upload was
	text     bool        // encoding=text
	insisted bool        // the client gave --allow-big-block
	status   int
	failure  bytes.Buffer // the body of an error, held until finish
}

// Unwrap lets http.ResponseController find the connection.
func (a *blockAnswer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// WriteHeader holds the status of an error.
func (a *blockAnswer) WriteHeader(status int) {
	if a.status != 0 {
		return
	}
	if a.status = status; status == http.StatusOK {
		a.ResponseWriter.WriteHeader(status)
	}
}

func (a *blockAnswer) Write(p []byte) (int, error) {
	if a.WriteHeader(http.StatusOK); a.status == http.StatusOK {
		return a.ResponseWriter.Write(p)
	}
	if a.failure.Len()+len(p) > maxNodeError {
		return 0, io.ErrShortWrite
	}
	return a.failure.Write(p)
}

// Flush sends what is not held. Kubo looks for this method.
func (a *blockAnswer) Flush() {
	if a.WriteHeader(http.StatusOK); a.status == http.StatusOK {
		_ = http.NewResponseController(a.ResponseWriter).Flush() // a capture cannot
	}
}

// finish sends the error, if there is one.
func (a *blockAnswer) finish() {
	var refusal error
	switch {
	case a.cutOff.Load():
		refusal = a.tooLarge
	case strings.Contains(a.Header().Get(streamError)+a.failure.String(), "pass --"+allowBigBlock):
		refusal = errBigBlock
	}
	switch {
	case refusal != nil && a.status == http.StatusOK:
		a.Header().Set(streamError, refusal.Error())
	case refusal != nil:
		a.refuse(refusal)
	case a.status != 0 && a.status != http.StatusOK:
		a.ResponseWriter.WriteHeader(a.status)
		_, _ = a.failure.WriteTo(a.ResponseWriter) // the client has gone
	}
}

// refuse answers with Kubo's status, or as for an unsupported option if the client gave one.
func (a *blockAnswer) refuse(err error) {
	status, code := http.StatusInternalServerError, codeNormal
	if a.insisted {
		status, code = http.StatusBadRequest, codeClient
	}
	a.Header().Del("Content-Length")
	a.Header().Del(streamError)
	if a.text {
		http.Error(a.ResponseWriter, err.Error(), status)
		return
	}
	a.Header().Set("Content-Type", "application/json")
	a.ResponseWriter.WriteHeader(status)
	_ = json.NewEncoder(a.ResponseWriter).Encode(failure{Message: err.Error(), Code: code, Type: "error"}) // the client has gone
}
