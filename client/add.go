package client

import (
	"context"
	"io"
	"maps"
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Add uploads a multipart/form-data body in Kubo's format: one part per file, directory or symbolic
// link. contentType must include the boundary. Add calls emit for every output; an error from emit
// aborts the add and is returned. Once any of body has been read, the request is not retried.
func (c *Client) Add(ctx context.Context, body io.Reader, contentType string, params api.AddParams,
	emit func(api.AddedOutput) error) error {
	k := call{method: http.MethodPost, path: "/add", query: ops.AddParams.Values(params),
		upload: &upload{r: body}, contentType: contentType, optional: slices.Concat(ops.AddParams.Ignorable(), ops.AddPartial.Ignorable())}
	maps.Copy(k.query, ops.AddPartial.Values(params.Partial))
	if !params.StreamChannels {
		return c.addBuffered(ctx, k, emit)
	}
	resp, err := c.do(ctx, k)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var stopped error
	err = decodeStream(ctx, k, resp, func(item api.AddedOutput) bool {
		stopped = emit(item)
		return stopped == nil
	})
	if stopped != nil {
		return stopped
	}
	return err
}

func (s *sender) addBuffered(ctx context.Context, k call, emit func(api.AddedOutput) error) error {
	var outputs []api.AddedOutput
	if _, err := s.doJSON(ctx, k, &outputs); err != nil {
		return err
	}
	for _, item := range outputs {
		if err := emit(item); err != nil {
			return err
		}
	}
	return nil
}
