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

// DenyTarget finds the content at a reported URL, name, domain or path, also if it is denied. It changes
// nothing, and the URL is not requested. Errors: invalid, not_found, unavailable.
func (c *Client) DenyTarget(ctx context.Context, address string) (api.DenyTarget, error) {
	return invoke(ctx, c.sender, ops.DenyTarget, address)
}

// DenyName stops every peer from serving an IPNS name or a domain, whatever it points to. Its content stays
// available by CID. To undo it, pass the rule's Cid to RemoveDenyRule.
func (c *Client) DenyName(ctx context.Context, name, reason string) (api.DenyRule, error) {
	return invoke(ctx, c.sender, ops.DenyName, ops.DenyNameRequest{Name: name, Reason: reason})
}

// SearchClaims searches all pins for a block below their root, until ctx is cancelled. If after is defined, it
// continues an earlier search; see api.ClaimSearch.
func (c *Client) SearchClaims(ctx context.Context, id, after api.Cid) iter.Seq2[api.ClaimSearch, error] {
	return list(ctx, c.sender, ops.SearchClaims, ops.SearchClaimsRequest{Cid: id, After: after})
}
