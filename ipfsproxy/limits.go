package ipfsproxy

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

const (
	// maxBlockSize is the largest block that peers exchange, in bytes. It also applies to unpinned
	// blocks, which could be pinned later.
	maxBlockSize = 2 << 20
	// maxDagInput bounds one input of dag put, which the node decodes in memory. JSON can be
	// several times as long as the block that it becomes.
	maxDagInput = 4 * maxBlockSize
)

// allowBigBlock is Kubo's option to store a larger block.
const allowBigBlock = "allow-big-block"

// errBigBlock starts with Kubo's text, which clients match.
var (
	errBigBlock = errors.New("produced block is over 2MiB: peers cannot exchange larger blocks, so --allow-big-block has no effect; " +
		"split the data, or use 'ipfs add', which does")
	errBigDagInput = errors.New("the input is over 8MiB: dag put stores it as one block, and peers cannot exchange blocks over 2MiB; " +
		"split the data, or use 'ipfs add', which does")
)

// blockWriter describes a command whose client chooses the size of the blocks.
type blockWriter struct {
	maxPart  int64 // max bytes per uploaded file; 0 if the node enforces the limit while reading
	tooLarge error
	decodes  bool // the node decodes each block
	archives bool // the files are CARs
}

var blockWriters = map[string]blockWriter{
	"block/put":             {maxPart: maxBlockSize, tooLarge: errBigBlock},
	"dag/put":               {maxPart: maxDagInput, tooLarge: errBigDagInput, decodes: true},
	"dag/import":            {decodes: true, archives: true},
	"object/patch/add-link": {},
	"object/patch/rm-link":  {},
}

// limitBlocks is middleware that enforces maxBlockSize on requests normalized by kuborpc. The node
// checks a block only after reading it (block put: after storing it), so uploads are cut off at the limit.
// It also charges the blocks to their namespace.
func limitBlocks(node http.Handler, unpinned *share.Unpinned) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		command, writes := blockWriters[strings.TrimPrefix(r.URL.Path, kuborpc.Root+"/")]
		if !writes {
			node.ServeHTTP(w, r)
			return
		}
		r = r.Clone(r.Context())
		query := r.URL.Query()
		out := &blockLimitWriter{ResponseWriter: w, text: query.Get("encoding") == "text"}
		if query.Has(allowBigBlock) {
			out.allowBig, _ = kuborpc.ParseBool(query.Get(allowBigBlock)) // an invalid value counts as false
			query.Del(allowBigBlock)
			r.URL.RawQuery = query.Encode()
			r.RequestURI = r.URL.RequestURI()
		}
		if _, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); (command.maxPart > 0 || command.archives) && params["boundary"] != "" {
			account := newBlockAccount(r.Context(), command, query, unpinned)
			admit := func(c cid.Cid, data []byte) error { return account.admit(r.Context(), c, data) }
			r.Body = newPartLimiter(r.Body, params["boundary"], command, admit, func(err error) { out.cutOff.Store(&err) })
		}
		node.ServeHTTP(out, r)
		out.finish()
	})
}

// blockLimitWriter relays the node's response but replaces its error for an oversized block, which
// either recommends --allow-big-block or mentions only the truncated upload.
type blockLimitWriter struct {
	http.ResponseWriter
	cutOff   atomic.Pointer[error] // why the upload was cut off
	text     bool                  // encoding=text
	allowBig bool                  // the client passed --allow-big-block
	status   int
	errBody  bytes.Buffer // error body, buffered until finish
}

// Unwrap supports http.ResponseController.
func (a *blockLimitWriter) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// WriteHeader defers an error status until finish.
func (a *blockLimitWriter) WriteHeader(status int) {
	if a.status != 0 {
		return
	}
	if a.status = status; status == http.StatusOK {
		a.ResponseWriter.WriteHeader(status)
	}
}

func (a *blockLimitWriter) Write(p []byte) (int, error) {
	if a.WriteHeader(http.StatusOK); a.status == http.StatusOK {
		return a.ResponseWriter.Write(p)
	}
	if a.errBody.Len()+len(p) > maxNodeResponse {
		return 0, io.ErrShortWrite
	}
	return a.errBody.Write(p)
}

// Flush implements http.Flusher, which Kubo requires. It does nothing while the response is buffered.
func (a *blockLimitWriter) Flush() {
	if a.WriteHeader(http.StatusOK); a.status == http.StatusOK {
		_ = http.NewResponseController(a.ResponseWriter).Flush() // fails only for a writer that cannot flush, such as an in-memory recorder
	}
}

// finish sends the error, if there is one.
func (a *blockLimitWriter) finish() {
	var refusal error
	switch {
	case a.cutOff.Load() != nil:
		refusal = *a.cutOff.Load()
	case strings.Contains(a.Header().Get(streamErrorTrailer)+a.errBody.String(), "pass --"+allowBigBlock):
		refusal = errBigBlock
	}
	switch {
	case refusal != nil && a.status == http.StatusOK:
		a.Header().Set(streamErrorTrailer, refusal.Error())
	case refusal != nil:
		a.refuse(refusal)
	case a.status != 0 && a.status != http.StatusOK:
		a.ResponseWriter.WriteHeader(a.status)
		_, _ = a.errBody.WriteTo(a.ResponseWriter) // the client may have disconnected
	}
}

// refuse sends err with status 500, as Kubo does, or 400 if the client passed --allow-big-block.
func (a *blockLimitWriter) refuse(err error) {
	status, code := http.StatusInternalServerError, codeNormal
	if a.allowBig {
		status, code = http.StatusBadRequest, codeClient
	}
	a.Header().Del("Content-Length")
	a.Header().Del(streamErrorTrailer)
	if a.text {
		http.Error(a.ResponseWriter, err.Error(), status)
		return
	}
	a.Header().Set("Content-Type", "application/json")
	a.ResponseWriter.WriteHeader(status)
	_ = json.NewEncoder(a.ResponseWriter).Encode(errorBody{Message: err.Error(), Code: code, Type: "error"}) // the client may have disconnected
}

// bufferedBodyFactor is the memory for a body that is read in full, such as a list of CIDs with their pins,
// as a multiple of its size.
const bufferedBodyFactor = 14

// limitBody applies the command's body limit to r. It returns an error if the declared length is
// over the limit; a body of unknown length fails when it is read past the limit.
func limitBody(r *http.Request, call kuborpc.Call) error {
	limit, limited := call.MaxBody()
	if !limited || r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	tooLarge := api.Errorf(api.CodeTooLarge, "%s: the request body is over the limit of %d MiB; send less in one request", call.Name, limit>>20)
	if r.ContentLength > limit {
		return tooLarge
	}
	share.Of(r.Context()).ChargeBody(bufferedBodyFactor, 0)
	r.Body = &limitedBody{ReadCloser: r.Body, left: limit, tooLarge: tooLarge}
	return nil
}

// limitedBody is like http.MaxBytesReader, with an error that names the limit: Kubo sends the
// text of a read error to the client.
type limitedBody struct {
	io.ReadCloser
	left     int64
	exceeded atomic.Bool
	tooLarge error
}

func (b *limitedBody) Read(p []byte) (int, error) {
	if b.exceeded.Load() {
		return 0, b.tooLarge
	}
	n, err := b.ReadCloser.Read(p[:min(int64(len(p)), b.left+1)])
	if b.left -= int64(n); b.left < 0 {
		b.exceeded.Store(true)
		return n - 1, b.tooLarge
	}
	return n, err
}
