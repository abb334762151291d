package client

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// RotateSecret replaces the cluster secret. deployment is the new value of CLUSTER_SECRET if peers join with
// that, and otherwise empty. Join tokens, access tokens and dashboard sessions end.
func (c *Client) RotateSecret(ctx context.Context, deployment string) (api.SecretStatus, error) {
	return invoke(ctx, c.sender, ops.RotateSecret, ops.RotateRequest{Deployment: api.PrivateKey(deployment)})
}

// SecretStatus reports which peers have the current cluster secret.
func (c *Client) SecretStatus(ctx context.Context) (api.SecretStatus, error) {
	return invoke(ctx, c.sender, ops.SecretStatus, operation.None{})
}
