package client

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// SuspendNamespace makes every peer refuse the credentials of a namespace. The holders of its tokens see the reason.
func (c *Client) SuspendNamespace(ctx context.Context, name, reason string) (api.Namespace, error) {
	return invoke(ctx, c.sender, ops.SuspendNamespace, ops.SuspendRequest{Name: name, Reason: reason})
}

// ResumeNamespace ends the suspension of a namespace, if it has one.
func (c *Client) ResumeNamespace(ctx context.Context, name string) (api.Namespace, error) {
	return invoke(ctx, c.sender, ops.ResumeNamespace, name)
}

// SuspendSites is like SuspendNamespace, and also makes gateways refuse the namespace's sites until ResumeNamespace.
func (c *Client) SuspendSites(ctx context.Context, name, reason string) (api.Namespace, error) {
	return invoke(ctx, c.sender, ops.SuspendSites, ops.SuspendRequest{Name: name, Reason: reason})
}
