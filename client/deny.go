package client

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Deny stops every peer from serving and pinning a CID, or changes the reason of its rule. Existing pins stay.
func (c *Client) Deny(ctx context.Context, id api.Cid, reason string) (api.DenyRule, error) {
	return invoke(ctx, c.sender, ops.Deny, ops.DenyRequest{Cid: id, Reason: reason})
}

// DenyRules lists the cluster's deny rules, newest first.
func (c *Client) DenyRules(ctx context.Context) iter.Seq2[api.DenyRule, error] {
	return list(ctx, c.sender, ops.DenyRules, operation.None{})
}

// RemoveDenyRule removes the rule that denies a CID. Errors: not_found.
func (c *Client) RemoveDenyRule(ctx context.Context, id api.Cid) error {
	return perform(ctx, c.sender, ops.RemoveDenyRule, id)
}

// Claimants lists the claims of all namespaces on a CID, in any version and with any codec.
func (c *Client) Claimants(ctx context.Context, id api.Cid) (api.Claimants, error) {
	return invoke(ctx, c.sender, ops.Claimants, id)
}

// RemoveClaims removes the claims that Claimants lists, also protected ones. The CID must be denied. The result
// omits claims that an interrupted attempt removed; the audit log has all.
func (c *Client) RemoveClaims(ctx context.Context, id api.Cid) (api.Claimants, error) {
	return invoke(ctx, c.sender, ops.RemoveClaims, id)
}
