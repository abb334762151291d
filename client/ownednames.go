package client

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// OwnedNames lists the IPNS names that the cluster owns for Config.Namespace.
func (c *Client) OwnedNames(ctx context.Context) iter.Seq2[api.OwnedName, error] {
	return list(ctx, c.sender, ops.OwnedNames, operation.None{})
}

// OwnedName returns an owned name by its label or IPNS name, or an error with code not_found.
func (c *Client) OwnedName(ctx context.Context, label string) (api.OwnedName, error) {
	return invoke(ctx, c.sender, ops.OwnedName, label)
}

// CreateOwnedName creates an IPNS name with a random key. The error has code conflict if the label is in use.
func (c *Client) CreateOwnedName(ctx context.Context, label string) (api.OwnedName, error) {
	return invoke(ctx, c.sender, ops.CreateOwnedName, ops.Managed[string]{Request: label})
}

// ImportOwnedName creates an IPNS name from a private key. The error has code conflict if the label has
// another key, or the key another owner.
func (c *Client) ImportOwnedName(ctx context.Context, req api.NameImport) (api.OwnedName, error) {
	return invoke(ctx, c.sender, ops.ImportOwnedName, ops.Managed[api.NameImport]{Request: req})
}

// PublishOwnedName points an owned name to a target. It does not wait for the content.
func (c *Client) PublishOwnedName(ctx context.Context, req api.NamePublish) (api.OwnedName, error) {
	return invoke(ctx, c.sender, ops.PublishOwnedName, ops.Managed[api.NamePublish]{Request: req})
}

// RenameOwnedName changes the label of an owned name. The error has code conflict if the new one is in use.
func (c *Client) RenameOwnedName(ctx context.Context, label, to string) (api.OwnedName, error) {
	return invoke(ctx, c.sender, ops.RenameOwnedName, ops.Managed[ops.NameRenaming]{Request: ops.NameRenaming{Label: label, To: to}})
}

// ExportOwnedName returns the private key of an owned name. It needs the scopes name and token.
func (c *Client) ExportOwnedName(ctx context.Context, label string) (api.NameKey, error) {
	return invoke(ctx, c.sender, ops.ExportOwnedName, label)
}

// RemoveOwnedName deletes the key of an owned name. Its targets stay pinned until their records have expired.
func (c *Client) RemoveOwnedName(ctx context.Context, label string) error {
	return perform(ctx, c.sender, ops.RemoveOwnedName, ops.Managed[string]{Request: label})
}
