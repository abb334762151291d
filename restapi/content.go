package restapi

import (
	"bufio"
	"context"
	"io"
	"iter"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Content reads files, directories and DAGs for the caller in each context. Paths come from
// api.ParseContentPath.
type Content interface {
	Stat(context.Context, api.Path) (api.Entry, error)
	List(context.Context, api.Path, api.Page) iter.Seq2[api.Entry, error]
	OpenFile(context.Context, api.Path) (api.Entry, io.ReadSeekCloser, error)
	WriteArchive(context.Context, api.Path, api.ArchiveFormat, io.Writer) error
}

func (s *server) contentOperations() []entry {
	if s.config.Content == nil {
		return nil
	}
	get := func(name string, serve contentHandler, r route.Route) entry {
		r.Scope, r.Reach = api.ScopeRead, route.AnyNamespace
		r.Errors = []api.Code{api.CodeNotFound, api.CodeGone}
		return op("GET", "/content/"+name+"/{space:ipfs|ipns}/{path:.+}", s.withContentPath(s.prefetching(serve)), r)
	}
	download := func(name string, serve contentHandler, summary string) entry {
		return get(name, serve, route.Route{Summary: summary, Responses: []any{""}, Media: mediaBytes,
			Params: ops.DownloadParams.Docs()})
	}
	return []entry{
		s.linkOperation(),
		get("stat", s.statContent, route.Route{
			Summary: "Describes the content at a path. The `/content` routes work through any peer. A token without the scope `admin` " +
				"can use only paths that begin with a CID that its namespace pins. See [downloads](content.md).",
			Responses: []any{api.Entry{}}}),
		get("ls", s.listContent, route.Route{
			Summary:   "Lists a directory in its stored order. Other content lists itself.",
			Params:    ops.DirectoryParams.Docs(),
			Responses: []any{api.Entry{}}, Stream: true, Example: "limit=100"}),
		download("file", s.downloadFile, "Downloads a file, or with a `Range` header one part of it (status 206). "+
			"If a block turns out to be unavailable, the connection is aborted."),
		download("tar", s.downloadArchive(api.ArchiveTar), "Downloads a directory or file as a tar archive. A failure aborts the connection."),
		download("car", s.downloadArchive(api.ArchiveCAR), "Downloads all blocks of a DAG as a CARv1. A failure aborts the connection."),
	}
}

// contentHandler serves a request for the content at a path.
type contentHandler func(http.ResponseWriter, *http.Request, *query, api.Path)

// setContentHeaders keeps a browser from running stored content, and a cache from serving it unchecked.
func setContentHeaders(h http.Header) {
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	h.Set("Cache-Control", "private, no-cache, no-transform")
}

func (s *server) withContentPath(serve contentHandler) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) {
		setContentHeaders(w.Header())
		path, err := api.ParseContentPath("/" + pathVar(r, "space") + "/" + pathVar(r, "path"))
		if q.err != nil {
			err = q.err
		}
		if err != nil {
			s.fail(w, r, err)
			return
		}
		serve(w, r, q, path)
	}
}

// prefetching is like refreshed, but lets the blocks along the path arrive meanwhile.
func (s *server) prefetching(serve contentHandler) contentHandler {
	return func(w http.ResponseWriter, r *http.Request, q *query, path api.Path) {
		if prefetch := s.config.Early.Path; prefetch != nil {
			stop := prefetch(r.Context(), path, func() { r = s.refresh(w, r, errBehind) })
			defer stop()
		} else {
			r = s.refresh(w, r, errBehind)
		}
		serve(w, r, q, path)
	}
}

func (s *server) statContent(w http.ResponseWriter, r *http.Request, _ *query, path api.Path) {
	entry, err := s.config.Content.Stat(r.Context(), path)
	s.respond(w, r, entry, err)
}

func (s *server) listContent(w http.ResponseWriter, r *http.Request, q *query, path api.Path) {
	page := read(q, ops.DirectoryParams, api.Page{})
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	stream(s.responder, w, r, s.config.Content.List(r.Context(), path, page), func(e *encoder, entry api.Entry) { e.value(entry) })
}

func (s *server) downloadFile(w http.ResponseWriter, r *http.Request, q *query, path api.Path) {
	entry, file, err := s.config.Content.OpenFile(r.Context(), path)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	defer file.Close()
	recorder.NoteDownload(r.Context())
	if strings.Contains(r.Header.Get("Range"), ",") { // several ranges would need a multipart response, so send everything
		r = r.Clone(r.Context())
		r.Header.Del("Range")
	}
	out, in := newAttachment(w, read(q, ops.DownloadParams, ""), entry.Name), &watchedFile{ReadSeeker: file}
	out.Header().Set("Etag", `"`+entry.Cid.String()+`"`)
	http.ServeContent(out, r, "", time.Time{}, in)
	if out.status == http.StatusRequestedRangeNotSatisfiable {
		w.Header().Set("Content-Range", out.Header().Get("Content-Range"))
		writeError(w, out.status, api.Errorf(api.CodeInvalid, "the range %.100q is not within the file, which has %d bytes", r.Header.Get("Range"), entry.Size))
		return
	}
	s.endAttachment(out, r, in.err)
}

// watchedFile keeps the read error that http.ServeContent discards.
type watchedFile struct {
	io.ReadSeeker
	err error
}

func (f *watchedFile) Read(p []byte) (int, error) {
	n, err := f.ReadSeeker.Read(p)
	if err != io.EOF {
		f.err = err
	}
	return n, err
}

func (s *server) downloadArchive(format api.ArchiveFormat) contentHandler {
	return func(w http.ResponseWriter, r *http.Request, q *query, path api.Path) {
		if !r.ProtoAtLeast(1, 1) {
			s.fail(w, r, api.Errorf(api.CodeInvalid, "archives need HTTP/1.1, because over HTTP/1.0 an incomplete one looks complete; "+
				"in nginx, set 'proxy_http_version 1.1'"))
			return
		}
		entry, err := s.config.Content.Stat(r.Context(), path)
		if err != nil {
			s.fail(w, r, err)
			return
		}
		recorder.NoteDownload(r.Context())
		out := newAttachment(w, read(q, ops.DownloadParams, ""), entry.Name+"."+string(format))
		out.estimate = entry.Size
		if r.Method != http.MethodHead {
			buffered := bufio.NewWriterSize(out, 64<<10) // also lets an early error have its own status
			if err = s.config.Content.WriteArchive(r.Context(), path, format, buffered); err == nil {
				err = buffered.Flush()
			}
		}
		s.endAttachment(out, r, err)
	}
}
