package client

import (
	"context"
	"io"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// The methods in this file are the steps of 'cluster-ctl backup restore'. They need the scope admin, and can
// be repeated.

// RestoreTenants downloads the namespaces and the hashes of the API tokens.
func (c *Client) RestoreTenants(ctx context.Context) (io.ReadCloser, error) {
	return downloadRecent(ctx, c.sender, ops.RestoreTenants, operation.None{})
}

// RestoreCheck returns the state of those CIDs that are pinned or denied. It takes up to 10,000.
func (c *Client) RestoreCheck(ctx context.Context, cids []api.Cid) ([]api.RestoreState, error) {
	return invoke(ctx, c.sender, ops.RestoreCheck, cidLines(cids))
}

// RestoreBlocks returns those CIDs whose blocks some peer has, pinned or not. It takes up to 4,096.
func (c *Client) RestoreBlocks(ctx context.Context, cids []api.Cid) ([]api.Cid, error) {
	return invoke(ctx, c.sender, ops.RestoreBlocks, cidLines(cids))
}

func cidLines(cids []api.Cid) []byte {
	body := []byte{}
	for _, id := range cids {
		body = append(append(body, id.String()...), '\n')
	}
	return body
}

// RestoreRecords stores a batch of namespaces, tokens, records, or pins without their content.
func (c *Client) RestoreRecords(ctx context.Context, batch []byte) (api.RestoreResult, error) {
	return invoke(ctx, c.sender, ops.RestoreRecords, batch)
}

// RestoreContent stores a batch of pins with their blocks. Once any of it has been read, the request is not retried.
func (c *Client) RestoreContent(ctx context.Context, batch io.Reader) (api.RestoreResult, error) {
	k, err := callOf(ops.RestoreContent, batch)
	if err != nil {
		return api.RestoreResult{}, err
	}
	k.upload, k.contentType = &upload{r: batch}, operation.BodyMedia
	return fetch[api.RestoreResult](ctx, c.sender, k)
}

// RestoreSecrets stores the IPNS names and webhooks of a snapshot's decrypted secrets that the cluster lacks.
func (c *Client) RestoreSecrets(ctx context.Context, secrets []byte) (api.RestoreResult, error) {
	return invoke(ctx, c.sender, ops.RestoreSecrets, secrets)
}
