package client

import (
	"context"
	"encoding/json"
	"io"
	"iter"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// The methods in this file are the steps of 'cluster-ctl sync'. Each can be repeated, through any peer.

// SyncVersions lists the versions of a name, newest first, and then the parts of its unfinished uploads.
func (c *Client) SyncVersions(ctx context.Context, name string) ([]api.SyncVersion, error) {
	return invoke(ctx, c.sender, ops.SyncVersions, name)
}

// SyncOptions returns the options that stay with a name.
func (c *Client) SyncOptions(ctx context.Context, name string) (api.SyncOptions, error) {
	return invoke(ctx, c.sender, ops.SyncOptions, name)
}

// SaveSyncOptions replaces the options of the name options.Pin.Name, which must have a version. The error has code
// conflict if they differ from the saved ones, and those do not have options.Revision.
func (c *Client) SaveSyncOptions(ctx context.Context, options api.SyncOptions) error {
	body, err := json.Marshal(options)
	if err != nil {
		return err
	}
	return perform(ctx, c.sender, ops.SaveSyncOptions, ops.SyncOptionsRequest{Name: options.Pin.Name, JSON: body})
}

// SyncCheck changes nothing. If version is defined, it fails if quota or placement would refuse that version of size bytes.
func (c *Client) SyncCheck(ctx context.Context, pin api.SyncPin, version api.Cid, size uint64) (api.SyncCheck, error) {
	return invoke(ctx, c.sender, ops.SyncCheck, ops.SyncRequest{SyncPin: pin, Cid: version, Size: size})
}

// SyncLinks yields the links of the blocks at up to 64 KiB of positions below a pin; see api.BlockLinks.
func (c *Client) SyncLinks(ctx context.Context, root api.Cid, positions []string) iter.Seq2[api.BlockLinks, error] {
	return list(ctx, c.sender, ops.SyncLinks, ops.SyncLinksRequest{Root: root, Positions: []byte(strings.Join(positions, "\n"))})
}

// SyncUpload adds a CAR as a version or a part. The error has code conflict if it omits a block that the cluster
// lacks. Once any of it has been read, the request is not retried.
func (c *Client) SyncUpload(ctx context.Context, pin api.SyncPin, car io.Reader) (api.AddedOutput, error) {
	k, err := callOf(ops.SyncUpload, ops.SyncRequest{SyncPin: pin})
	if err != nil {
		return api.AddedOutput{}, err
	}
	k.upload, k.contentType = &upload{r: car}, operation.BodyMedia
	return fetch[api.AddedOutput](ctx, c.sender, k)
}

// SyncPromote makes an existing version the newest, with new options.
func (c *Client) SyncPromote(ctx context.Context, pin api.SyncPin, version api.Cid) error {
	return perform(ctx, c.sender, ops.SyncPromote, ops.SyncRequest{SyncPin: pin, Cid: version})
}

// SyncRetire has older versions unpinned once the newest has enough copies, and returns them. One that is not Retired stays.
func (c *Client) SyncRetire(ctx context.Context, retention api.SyncRetention) ([]api.SyncVersion, error) {
	return invoke(ctx, c.sender, ops.SyncRetire, retention)
}

// SyncDropParts unpins the parts of the unfinished uploads of a name.
func (c *Client) SyncDropParts(ctx context.Context, name string) error {
	return perform(ctx, c.sender, ops.SyncDropParts, name)
}
