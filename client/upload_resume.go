package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Resumable describes one file to add with AddResumable.
type Resumable struct {
	Name    string      // file name; may be empty
	Content io.ReaderAt // must not change until the upload is finished
	Size    int64
	// Upload, unless zero, is the upload of an earlier call with the same content and parameters. It
	// is continued if the cluster still has it.
	Upload UploadRef
	// Created, if set, is called with each new upload before any content is sent, so that the caller
	// can save it. Its error ends the add.
	Created func(UploadRef) error
	// Progress, if set, is called with the number of bytes sent. It decreases after a retry.
	Progress func(bytes int64)
}

// UploadRef identifies a resumable upload.
type UploadRef struct {
	Peer string `json:"peer"` // URL of the API through which it was created; may be empty
	ID   string `json:"id"`
}

const (
	// resumeChunk is the most bytes sent in one request. It is halved while a proxy refuses it.
	resumeChunk = 64 << 20
	// resumeAttempts is the number of failures without progress at which an upload is given up. With
	// the default backoff that takes about a minute, enough for a peer to restart.
	resumeAttempts = 14
	// awayAttempts is the number of further attempts while the upload's peer cannot be reached. They
	// outlast the two minutes after which the cluster gives that peer up.
	awayAttempts = 30
	// resumeSlowdown is the factor by which an upload's retry backoff exceeds that of other requests.
	resumeSlowdown = 8
)

// AddResumable adds a file by the tus protocol and returns its root, which is the same as with Add.
// It continues after broken connections and restarts of the peer. If the peer stays unreachable, it
// starts over on another one. After an error, a call with the last UploadRef continues the upload.
func (c *Client) AddResumable(ctx context.Context, file Resumable, params api.AddParams) (api.AddedOutput, error) {
	u := &resumer{sender: c.sender, file: file, query: ops.UploadParams.Values(params), chunkBytes: resumeChunk,
		peer: c.peerOf(file.Upload), id: file.Upload.ID}
	maps.Copy(u.query, ops.UploadName.Values(file.Name))
	root, err := u.run(ctx)
	if err != nil && u.unreachable && u.id != "" && len(c.targets) > 1 && ctx.Err() == nil {
		c.last.Store(int32((u.peer + 1) % len(c.targets)))
		u.id, u.reached = "", 0
		root, err = u.run(ctx)
	}
	if err == nil && !params.Wrap {
		root.Name = cmp.Or(file.Name, root.Cid.String())
	}
	return root, err
}

// CancelUpload discards a resumable upload, which frees the quota and disk space that it reserves.
func (c *Client) CancelUpload(ctx context.Context, upload UploadRef) error {
	if upload.ID == "" {
		return api.Errorf(api.CodeInvalid, "the ID of the upload is empty")
	}
	var err error
	for i := range c.targets {
		u := &resumer{sender: c.sender, peer: (c.peerOf(upload) + i) % len(c.targets), id: upload.ID}
		if _, err = u.request(ctx, http.MethodDelete, nil, nil); !u.unreachable {
			break
		}
	}
	return err
}

// Uploads yields the namespace's unfinished resumable uploads on all peers that respond.
func (c *Client) Uploads(ctx context.Context) iter.Seq2[api.Upload, error] {
	return list(ctx, c.sender, ops.Uploads, operation.None{})
}

// ListUploads is like Uploads, and also returns a warning if the list may be incomplete.
func (c *Client) ListUploads(ctx context.Context) (uploads []api.Upload, warning string, err error) {
	k, _ := callOf(ops.Uploads, operation.None{}) // an empty request is valid
	resp, err := c.do(ctx, k)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	err = decodeStream(ctx, k, resp, func(upload api.Upload) bool {
		uploads = append(uploads, upload)
		return true
	})
	return uploads, strings.Join(resp.Header.Values("X-Cluster-Warning"), "; "), err
}

// peerOf returns the index in s.targets of the address through which the upload was created, or else of
// the one that responded last.
func (s *sender) peerOf(upload UploadRef) int {
	if at := slices.IndexFunc(s.targets, func(t target) bool { return t.base == upload.Peer }); at >= 0 {
		return at
	}
	return int(s.last.Load())
}

// resumer is the state of one resumable upload.
type resumer struct {
	*sender
	file  Resumable
	query url.Values

	peer        int    // index in sender.targets of the peer that has the upload
	id          string // empty until the upload is created
	reached     int64  // highest offset that the peer has confirmed
	unreachable bool   // the last request got no response
	chunkBytes  int64  // the most bytes to send in one request
	away        bool   // the last response said that the peer with the upload cannot be reached
	fatal       error  // a failure of the caller's file or callback, which is not retried
}

// errChunkShrunk means that a proxy refused the size of a request, and that the next one is smaller.
var errChunkShrunk = errors.New("the request is too large for a proxy")

// run makes attempts until one succeeds, fails permanently, or too many make no progress.
func (u *resumer) run(ctx context.Context) (api.AddedOutput, error) {
	delay := backoff.New(u.retry.initialBackoff*resumeSlowdown, u.retry.maxBackoff*resumeSlowdown)
	for failures, waits, restarted := 1, 0, false; ; failures++ {
		before := u.reached
		root, err := u.attempt(ctx)
		if err == nil || u.fatal != nil {
			return root, cmp.Or(u.fatal, err)
		}
		if u.reached > before {
			failures, waits = 1, 0
			delay.Reset()
		}
		if u.away && waits < awayAttempts {
			failures, waits = failures-1, waits+1
		}
		code := api.CodeOf(err)
		switch {
		case errors.Is(err, errChunkShrunk):
			failures--
		case failures >= resumeAttempts:
			return root, err
		case code == api.CodeNotFound && u.id != "" && !restarted: // the upload is gone: start over, but only once
			u.id, u.reached, restarted = "", 0, true
		case u.id == "" && u.unreachable: // there is nothing to resume, and the address may be wrong
			return root, err
		case !isRetryable(code) && code != api.CodeRateLimited && code != api.CodeConflict, !delay.Wait(ctx):
			return root, err
		}
	}
}

// attempt creates the upload or reads its offset, and sends the rest of the file.
func (u *resumer) attempt(ctx context.Context) (api.AddedOutput, error) {
	var header http.Header
	var err error
	if u.id == "" {
		header, err = u.create(ctx)
	} else {
		header, err = u.request(ctx, http.MethodHead, nil, nil)
	}
	for sent := int64(-1); err == nil; {
		if header.Get(api.HeaderUploadCid) != "" {
			return parseUploadRoot(header)
		}
		offset, parseErr := strconv.ParseInt(cmp.Or(header.Get("Upload-Offset"), "0"), 10, 64)
		if parseErr != nil || offset <= sent || offset >= u.file.Size {
			return api.AddedOutput{}, api.Errorf(api.CodeInternal, "the peer reports offset %q and no CID for an upload of %d bytes; "+
				"check that a proxy passes the Upload-* and X-Cluster-* headers", header.Get("Upload-Offset"), u.file.Size)
		}
		u.reached, sent = max(u.reached, offset), offset
		body := &chunk{file: u.file, offset: offset, end: min(offset+u.chunkBytes, u.file.Size)}
		header, err = u.request(ctx, http.MethodPatch, http.Header{"Upload-Offset": {strconv.FormatInt(offset, 10)}}, body)
		u.fatal = body.stop()
	}
	return api.AddedOutput{}, err
}

// create creates the upload on the first peer that is available.
func (u *resumer) create(ctx context.Context) (header http.Header, err error) {
	start := int(u.last.Load())
	for i := range u.targets {
		u.peer = (start + i) % len(u.targets)
		k := call{method: http.MethodPost, path: "/uploads", query: withNamespace(u.query, u.config.Namespace), recent: true}
		if err = u.checkSupported(ctx, u.targets[u.peer], k); err == nil {
			header, err = u.request(ctx, http.MethodPost, http.Header{"Upload-Length": {strconv.FormatInt(u.file.Size, 10)}}, nil)
		} else if u.unreachable = !errors.As(err, new(*api.Error)); u.unreachable {
			err = api.Errorf(api.CodeUnavailable, "POST %s/uploads: %w", u.targets[u.peer].base, explainTransportError(err))
		}
		if !isRetryable(api.CodeOf(err)) {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	location, err := url.Parse(header.Get("Location"))
	if err != nil || location.Path == "" {
		return nil, api.Errorf(api.CodeInternal, "the response to POST /uploads has no valid Location")
	}
	u.id = path.Base(location.Path)
	u.last.Store(int32(u.peer))
	if u.file.Created != nil {
		u.fatal = u.file.Created(UploadRef{Peer: u.targets[u.peer].base, ID: u.id})
	}
	return header, u.fatal
}

// request sends one request of the tus protocol and returns the headers of a successful response.
// Config.Timeout does not apply, because any request may have to wait for the add.
func (u *resumer) request(ctx context.Context, method string, header http.Header, body *chunk) (http.Header, error) {
	t, at, query := u.targets[u.peer], "/uploads", u.query
	if method != http.MethodPost {
		at, query = at+"/"+url.PathEscape(u.id), nil
	}
	req, err := http.NewRequestWithContext(ctx, method, t.base+at, nil)
	if err != nil {
		return nil, err
	}
	req.URL.RawQuery = withNamespace(query, u.config.Namespace).Encode()
	u.setHeaders(req, call{}, "")
	req.Header.Set("Tus-Resumable", "1.0.0")
	for name, values := range header {
		req.Header[name] = values
	}
	if body != nil {
		req.Body, req.ContentLength = io.NopCloser(body), body.end-body.offset
		req.Header.Set("Content-Type", "application/offset+octet-stream")
		req.Header.Set("Expect", "100-continue")
	}
	resp, err := t.http.Do(req)
	u.away = err == nil && resp.StatusCode == http.StatusLocked && resp.Header.Get("Retry-After") != ""
	if u.unreachable = err != nil; err != nil {
		return nil, api.Errorf(api.CodeUnavailable, "%s %s%s: %w", method, t.base, at, explainTransportError(err))
	}
	defer resp.Body.Close()
	switch {
	case u.away:
		return nil, api.Errorf(api.CodeUnavailable, "the peer that has the upload cannot be reached")
	case resp.StatusCode == http.StatusRequestEntityTooLarge && resp.Header.Get("Tus-Resumable") == "" && req.ContentLength > minRequestBytes:
		for u.chunkBytes >= req.ContentLength {
			u.chunkBytes /= 2
		}
		return nil, errChunkShrunk
	case resp.StatusCode == http.StatusBadGateway: // a reverse proxy has lost the peer
		return nil, api.Errorf(api.CodeUnavailable, "%w", readError(resp))
	case resp.StatusCode >= 300:
		return nil, readError(resp)
	}
	return resp.Header, nil
}

func parseUploadRoot(header http.Header) (api.AddedOutput, error) {
	root, err := api.DecodeCid(header.Get(api.HeaderUploadCid))
	if err != nil {
		return api.AddedOutput{}, api.Errorf(api.CodeInternal, "read the CID of the upload: %w", err)
	}
	// The size and the number of copies are only informational, so parse errors are ignored.
	size, _ := strconv.ParseUint(header.Get(api.HeaderUploadSize), 10, 64)
	copies, _ := strconv.Atoi(header.Get(api.HeaderUploadCopies))
	return api.AddedOutput{Cid: root, Size: size, Copies: copies, Warning: header.Get("X-Cluster-Warning")}, nil
}

// chunk is the body of one request: a range of the file.
type chunk struct {
	file Resumable
	end  int64

	mu      sync.Mutex // net/http may still read after an early response
	offset  int64
	stopped bool
	err     error
}

func (c *chunk) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.offset == c.end:
		return 0, io.EOF
	case c.stopped:
		return 0, errRequestEnded
	}
	p = p[:min(int64(len(p)), c.end-c.offset)]
	if n, err := c.file.Content.ReadAt(p, c.offset); n < len(p) {
		c.err = api.Errorf(api.CodeInvalid, "cannot add: read at byte %d of %d: %w", c.offset+int64(n), c.file.Size, err)
		return 0, c.err
	}
	if c.offset += int64(len(p)); c.file.Progress != nil {
		c.file.Progress(c.offset)
	}
	return len(p), nil
}

// stop ends the use of the file and returns the error from reading it.
func (c *chunk) stop() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopped = true
	return c.err
}
