package ipfsproxy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

// recorder is an http.ResponseWriter that buffers a node response of at most limit bytes.
type recorder struct {
	header http.Header
	status int
	body   bytes.Buffer
	limit  int
}

// maxNodeResponse bounds the node responses that are buffered and expected to be short.
const maxNodeResponse = 64 << 10

// record runs r on node and returns the response.
func record(node http.Handler, r *http.Request, limit int) *recorder {
	rec := &recorder{header: make(http.Header), limit: limit}
	node.ServeHTTP(rec, r)
	rec.WriteHeader(http.StatusOK) // the implicit status if the handler wrote nothing
	return rec
}

// Header returns the headers and, once the body is written, the trailers.
func (c *recorder) Header() http.Header { return c.header }

// WriteHeader records the first status.
func (c *recorder) WriteHeader(status int) {
	if c.status == 0 {
		c.status = status
	}
}

// Write buffers p. It fails if the body would exceed the limit.
func (c *recorder) Write(p []byte) (int, error) {
	c.WriteHeader(http.StatusOK)
	if c.body.Len()+len(p) > c.limit {
		return 0, api.Errorf(api.CodeTooLarge, "the IPFS node's response exceeds %d bytes; send less in one request", c.limit)
	}
	return c.body.Write(p)
}

// err returns the error that the response reports, if any.
func (c *recorder) err() error {
	if text := c.header.Get(streamErrorTrailer); text != "" {
		return errors.New(text)
	}
	if c.status == http.StatusOK {
		return nil
	}
	var body errorBody
	if err := json.Unmarshal(c.body.Bytes(), &body); err != nil || body.Message == "" {
		return fmt.Errorf("the IPFS node returned status %d: %s", c.status, bytes.TrimSpace(c.body.Bytes()))
	}
	return errors.New(body.Message)
}

// relay sends the recorded response to w. The response must not have an error trailer.
func (c *recorder) relay(w http.ResponseWriter) {
	maps.Copy(w.Header(), c.header)
	w.WriteHeader(c.status)
	_, _ = w.Write(c.body.Bytes()) // the client may have disconnected
}

// callNode runs a command on the IPFS node and returns the response body.
func (p *proxy) callNode(ctx context.Context, command string, args ...string) ([]byte, error) {
	query := url.Values{"arg": args}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, kuborpc.Root+"/"+command+"?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	rec := record(p.deps.Node, r, maxNodeResponse)
	return rec.body.Bytes(), rec.err()
}
