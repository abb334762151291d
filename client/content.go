package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math"
	"net/http"
	"net/url"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// contentCall returns the call of a content route for a CID or path.
func contentCall(route, path string) (call, error) {
	parsed, err := api.ParseContentPath(path)
	escaped := (&url.URL{Path: string(parsed)}).EscapedPath()
	return call{method: http.MethodGet, path: "/content/" + route + escaped, query: url.Values{}, recent: true}, err
}

// Stat describes the content at path: a CID, CID/name…, /ipfs/… or /ipns/….
//
// Stat, List, ReadFile and ReadArchive work through any peer. They need the scope read, and a token
// without the scope admin can use only paths that begin with a CID that its namespace pins.
func (c *Client) Stat(ctx context.Context, path string) (api.Entry, error) {
	k, err := contentCall("stat", path)
	if err != nil {
		return api.Entry{}, err
	}
	return fetch[api.Entry](ctx, c.sender, k)
}

// List yields the entries of the directory at path in their stored order, which is not alphabetical
// for a sharded directory. For other content it yields that content's entry.
func (c *Client) List(ctx context.Context, path string, page api.Page) iter.Seq2[api.Entry, error] {
	k, err := contentCall("ls", path)
	if err != nil {
		return func(yield func(api.Entry, error) bool) { yield(api.Entry{}, err) }
	}
	maps.Copy(k.query, ops.DirectoryParams.Values(page))
	return listing[api.Entry](ctx, c.sender, k)
}

// ReadFile downloads up to length bytes of the file at path, starting at offset. A length of 0 means
// the rest. An offset other than 0 that is not inside the file is invalid.
func (c *Client) ReadFile(ctx context.Context, path string, offset, length uint64) (api.Download, error) {
	k, err := contentCall("file", path)
	switch {
	case err != nil:
		return api.Download{}, err
	case offset > math.MaxInt64:
		return api.Download{}, api.Errorf(api.CodeInvalid, "the offset %d is past the end of any file", offset)
	case length > 0 && length <= math.MaxInt64-offset:
		k.byteRange = fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)
	case offset > 0:
		k.byteRange = fmt.Sprintf("bytes=%d-", offset)
	}
	file, err := c.download(ctx, k, true)
	if err == nil && file.Size == 0 && offset > 0 { // HTTP ignores the range of an empty file
		file.Close()
		return api.Download{}, api.Errorf(api.CodeInvalid, "the offset %d is not within the file, which is empty", offset)
	}
	return file, err
}

// ReadArchive downloads the content at path as a tar or CAR stream.
func (c *Client) ReadArchive(ctx context.Context, path string, format api.ArchiveFormat) (api.Download, error) {
	if format != api.ArchiveTar && format != api.ArchiveCAR {
		return api.Download{}, api.Errorf(api.CodeInvalid, "unknown archive format %q; use tar or car", format)
	}
	k, err := contentCall(string(format), path)
	if err != nil {
		return api.Download{}, err
	}
	return c.download(ctx, k, false)
}

// sizeHeader has the length of a file response, or the estimated length of an archive. Unlike
// Content-Length, it survives a proxy that compresses the response.
const sizeHeader = "X-Content-Size"

// download sends k and returns its body. exact says that the body must have the announced size.
func (s *sender) download(ctx context.Context, k call, exact bool) (api.Download, error) {
	resp, err := s.do(ctx, k)
	if err != nil {
		return api.Download{}, err
	}
	size, err := strconv.ParseUint(resp.Header.Get(sizeHeader), 10, 64)
	if err != nil || k.byteRange != "" && size > 0 && resp.StatusCode != http.StatusPartialContent {
		resp.Body.Close()
		return api.Download{}, api.Errorf(api.CodeInternal, "the response to GET %s is not the requested content; "+
			"a proxy must pass on the headers Range and %s", k.path, sizeHeader)
	}
	if body, ok := resp.Body.(*responseBody); ok {
		body.stopTimeout()
	}
	return api.Download{Size: size, ReadCloser: &downloadBody{
		Closer: resp.Body, in: bufio.NewReaderSize(resp.Body, 256<<10), exact: exact, size: size,
		wrap: func(err error) error { return responseError(ctx, k, err) },
	}}, nil
}

// maxEndMarkBytes bounds the line with which a peer explains why it aborts a download.
const maxEndMarkBytes = 8 << 10

// downloadBody reads a download. A peer that cannot finish one appends an end mark with the error and
// aborts the connection, so the last maxEndMarkBytes are withheld until the response has ended properly.
type downloadBody struct {
	io.Closer
	in    *bufio.Reader
	exact bool
	size  uint64
	wrap  func(error) error

	read uint64
	end  error // how the response ended; nil until then
}

func (b *downloadBody) Read(p []byte) (int, error) {
	if b.end == nil {
		if tail, err := b.in.Peek(maxEndMarkBytes + 1); err != nil {
			b.end = b.outcome(tail, err)
		}
	}
	available := b.in.Buffered()
	switch {
	case b.end == nil:
		available -= maxEndMarkBytes
	case b.end != io.EOF || available == 0:
		return 0, b.end
	}
	n, err := b.in.Read(p[:min(len(p), available)])
	b.read += uint64(n)
	return n, err
}

// outcome returns io.EOF if the response that ended with tail and err is complete, and otherwise
// the reason why not.
func (b *downloadBody) outcome(tail []byte, err error) error {
	if errors.Is(err, io.EOF) {
		if !b.exact || b.read+uint64(len(tail)) == b.size {
			return io.EOF
		}
		err = io.ErrUnexpectedEOF
	}
	if at := bytes.LastIndex(tail, []byte("\n{\"end\":")); at >= 0 && bytes.HasSuffix(tail, []byte("}\n")) {
		if _, reason := parseEndMark(tail[at+1:]); reason != nil {
			return reason
		}
	}
	return b.wrap(err)
}
