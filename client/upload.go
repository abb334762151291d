package client

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// CreateUploadURL returns a URL with which anyone can add content once, with the options in params.
// params.MaxSize, if set, limits the bytes of file content. The upload must begin within expiry; 0
// means 15 minutes.
func (c *Client) CreateUploadURL(ctx context.Context, params api.AddParams, expiry time.Duration) (api.UploadURL, error) {
	q := ops.UploadParams.Values(params)
	maps.Copy(q, ops.UploadExpiry.Values(expiry))
	// A retry is harmless: it leaves a URL that is known to no one and expires.
	link, err := fetch[api.UploadURL](ctx, c.sender, call{method: http.MethodPost, path: "/upload-urls", query: q, recent: true})
	if err == nil {
		link.URL = c.outsideURL(link.URL, link.Path)
	}
	return link, err
}

// outsideURL corrects the URL that a peer reports for a path. The peer may not know that a proxy adds
// TLS or a path prefix.
func (c *Client) outsideURL(reported, path string) string {
	base := c.targets[c.last.Load()].base
	if strings.Count(base, "/") > 2 || strings.HasPrefix(base, "https:") && !strings.HasPrefix(reported, "https:") {
		return base + path
	}
	return reported
}

// UploadTo adds one file through an upload URL and returns its root. link is api.UploadURL.URL, or
// its Path to use the client's own peer. filename may be empty. No credentials are sent, and the
// request is not retried, because it may have used up the URL.
func (c *Client) UploadTo(ctx context.Context, link, filename string, content io.Reader) (api.AddedOutput, error) {
	to, err := url.Parse(link)
	if err != nil || api.RedactPath(to.Path) == to.Path {
		return api.AddedOutput{}, api.Errorf(api.CodeInvalid, "not an upload URL; expected one that ends in %sSECRET", api.UploadURLPrefix)
	}
	to.RawQuery = ops.UploadName.Values(filename).Encode()
	t := c.targets[c.last.Load()]
	if to.IsAbs() {
		t = target{http: cmp.Or(c.config.HTTPClient, &http.Client{Transport: newTransport(c.config.TLS, dialTCP), CheckRedirect: noRedirects})}
		if c.config.HTTPClient == nil {
			defer t.http.CloseIdleConnections()
		}
	}
	if _, closes := content.(io.Closer); closes {
		content = io.NopCloser(content) // net/http would close it
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, t.base+to.String(), content)
	if err != nil {
		return api.AddedOutput{}, api.Errorf(api.CodeInvalid, "invalid upload URL: %w", explainTransportError(err))
	}
	req.Header.Set("Content-Type", "application/octet-stream")
	req.Header.Set("Expect", "100-continue")
	resp, err := t.http.Do(req)
	if err != nil {
		return api.AddedOutput{}, api.Errorf(api.CodeUnknownOutcome, "upload to %s: %w", req.URL.Host, explainTransportError(err))
	}
	defer resp.Body.Close()
	if resp.StatusCode >= 300 {
		return api.AddedOutput{}, readError(resp)
	}
	var root api.AddedOutput
	if err := json.NewDecoder(resp.Body).Decode(&root); err != nil {
		return api.AddedOutput{}, responseError(ctx, call{method: http.MethodPost, path: api.RedactPath(to.Path)}, err)
	}
	return root, nil
}
