package upload

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	tusd "github.com/tus/tusd/v2/pkg/handler"
	xslog "golang.org/x/exp/slog"

	"github.com/holdfast-ipfs/holdfast/api"
)

const tusVersion = "1.0.0"

// maxMetadataBytes limits the Upload-Metadata header, which is stored.
const maxMetadataBytes = 8 << 10

// exchange is one request of the tus protocol. tusd checks the request and builds the response, with
// the exchange as its data store and its upload. Locking, timeouts and the add are left to the
// Service, which gets the response before the client does.
type exchange struct {
	service   *Service
	request   *http.Request
	interrupt func() // ends a read of the request's body

	entry    *entry   // locked; nil until a POST has created it
	ignored  []string // keys of the metadata that were not taken as options
	complete bool     // the request brought the last byte
	err      error    // error from the store, kept because tusd would drop its API code
}

// serve passes the request to tusd and returns its response. Protocol errors are in that response;
// the returned error, such as a full disk, is to be sent instead of it.
func (x *exchange) serve(id string) (*response, error) {
	composer := tusd.NewStoreComposer()
	composer.UseCore(x)
	composer.UseTerminater(x)
	handler, err := tusd.NewHandler(tusd.Config{
		StoreComposer: composer,
		BasePath:      basePath,
		Cors:          &tusd.CorsConfig{Disable: true},
		Logger:        xslog.New(xslog.NewTextHandler(io.Discard, &xslog.HandlerOptions{Level: xslog.LevelError + 1})),
		// Minimal, because tusd keeps a goroutine alive for this long after each request.
		GracefulRequestCompletionTimeout: time.Nanosecond,
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(x.request.Context())
	defer cancel()
	r := x.request.Clone(ctx)
	r.URL.Path = id
	r.Header.Del("X-HTTP-Method-Override")                                    // the route table has decided the method
	if r.Method == http.MethodDelete && r.Header.Get("Tus-Resumable") == "" { // any REST client may cancel
		r.Header.Set("Tus-Resumable", tusVersion)
	}
	out := &response{header: http.Header{}}
	handler.ServeHTTP(out, r)
	if r.Method == http.MethodOptions {
		out.status = http.StatusNoContent
		out.header.Set("Tus-Extension", handler.SupportedExtensions()+",expiration")
	}
	if len(x.ignored) > 0 {
		out.header.Set(api.HeaderIgnoredMetadata, strings.Join(x.ignored, ", "))
	}
	return out, x.err
}

// NewUpload implements tusd.DataStore.
func (x *exchange) NewUpload(_ context.Context, info tusd.FileInfo) (tusd.Upload, error) {
	switch r := x.request; {
	case len(r.Header.Get("Upload-Metadata")) > maxMetadataBytes:
		x.err = api.Errorf(api.CodeTooLarge, "Upload-Metadata exceeds %d bytes; use less metadata", maxMetadataBytes)
	case r.Header.Get("Upload-Concat") != "": // tusd would ignore it, and each part would be pinned
		x.err = api.Errorf(api.CodeUnsupported, "Upload-Concat is not supported; turn off parallel uploads in the client")
	default:
		query := r.URL.Query()
		x.ignored = x.service.mergeMetadata(r.Context(), query, info.MetaData)
		x.entry, x.err = x.service.create(r.Context(), info.Size, query, info.MetaData)
	}
	return x, x.err
}

// GetUpload implements tusd.DataStore. ServeResumable has already found the upload.
func (x *exchange) GetUpload(context.Context, string) (tusd.Upload, error) { return x, nil }

// GetInfo implements tusd.Upload.
func (x *exchange) GetInfo(context.Context) (tusd.FileInfo, error) {
	r := x.entry.record
	return tusd.FileInfo{ID: x.entry.id, Size: r.Size, Offset: r.Offset, MetaData: r.Metadata}, nil
}

// WriteChunk implements tusd.Upload. tusd has checked the offset, and ends src cleanly if the
// connection breaks, so the bytes up to there are kept.
func (x *exchange) WriteChunk(_ context.Context, offset int64, src io.Reader) (written int64, err error) {
	x.entry.setInterrupt(x.interrupt)
	defer x.entry.setInterrupt(nil)
	written, x.err = x.service.store.write(x.entry, src)
	if x.err == nil && offset+written == x.entry.record.Size {
		_, _ = io.Copy(io.Discard, src) // read to the end, so that tusd reports a body that exceeds the upload's length
	}
	return written, x.err
}

// FinishUpload implements tusd.Upload.
func (x *exchange) FinishUpload(context.Context) error {
	x.complete = true
	return nil
}

// GetReader implements tusd.Upload. No route calls it.
func (x *exchange) GetReader(context.Context) (io.ReadCloser, error) {
	return nil, errors.ErrUnsupported
}

// AsTerminatableUpload implements tusd.TerminaterDataStore.
func (x *exchange) AsTerminatableUpload(tusd.Upload) tusd.TerminatableUpload { return x }

// Terminate implements tusd.TerminatableUpload.
func (x *exchange) Terminate(context.Context) error {
	x.service.store.remove(x.entry)
	return nil
}

// response records what tusd responds. It also keeps tusd from setting deadlines on the connection.
type response struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (p *response) Header() http.Header            { return p.header }
func (p *response) WriteHeader(status int)         { p.status = status }
func (p *response) Write(data []byte) (int, error) { return p.body.Write(data) }

func (p *response) ok() bool { return p.status < http.StatusBadRequest }

// send writes the response. An error keeps the status that the protocol prescribes, but gets the
// body of the REST API's errors.
func (p *response) send(w http.ResponseWriter) {
	p.header.Del("Content-Type")
	p.header.Del("Content-Length")
	maps.Copy(w.Header(), p.header)
	if p.ok() {
		w.WriteHeader(p.status)
		return
	}
	name, message, _ := strings.Cut(strings.TrimSpace(p.body.String()), ": ")
	code := api.CodeOfHTTPStatus(p.status)
	switch name {
	case tusd.ErrMismatchOffset.ErrorCode:
		code, message = api.CodeConflict, "Upload-Offset is not the offset of the upload; get that with HEAD and continue from there"
	case tusd.ErrUnsupportedVersion.ErrorCode:
		code, message = api.CodeInvalid, message+"; send Tus-Resumable: "+tusVersion
		w.Header().Set("Tus-Version", tusVersion)
	case tusd.ErrNotImplemented.ErrorCode:
		message = "the length of an upload cannot be deferred or changed; send Upload-Length when you create it, and only then"
	case tusd.ErrReadTimeout.ErrorCode, tusd.ErrConnectionReset.ErrorCode, tusd.ErrUnexpectedEOF.ErrorCode, "ERR_INTERNAL_SERVER_ERROR":
		// Errors of the store are returned by serve instead, so these mean that the body could not be read.
		code, p.status = api.CodeUnavailable, api.CodeUnavailable.HTTPStatus()
		message += "; get the offset with HEAD and continue from there"
	}
	sendError(w, p.status, code, message)
}

// sendError writes an error of the REST API with a status that need not be its code's. The length lets
// a proxy pass it on while the request's body is still being discarded.
func sendError(w http.ResponseWriter, status int, code api.Code, message string) {
	body, _ := json.Marshal(map[string]any{"code": status, "message": message, "reason": code}) // always encodes
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(body)+1))
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n')) // fails only if the client has disconnected
}
