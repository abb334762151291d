package client

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// CreateDownloadLink returns a URL with which anyone can download the content at path until the link
// expires. path is a CID that Config.Namespace pins, or begins with one.
func (c *Client) CreateDownloadLink(ctx context.Context, path string, options api.DownloadLinkOptions) (api.DownloadLink, error) {
	content, err := api.ParseContentPath(path)
	if err != nil {
		return api.DownloadLink{}, err
	}
	link, err := invoke(ctx, c.sender, ops.CreateDownloadLink, ops.LinkRequest{Content: content, DownloadLinkOptions: options})
	if err == nil {
		link.URL = c.outsideURL(link.URL, link.Path)
	}
	return link, err
}

// DownloadLinks yields the links of Config.Namespace, without their URLs. A token without the admin
// scope gets those that it created.
func (c *Client) DownloadLinks(ctx context.Context) iter.Seq2[api.DownloadLink, error] {
	return list(ctx, c.sender, ops.DownloadLinks, operation.None{})
}

// RevokeDownloadLink ends a link, and the downloads that are using it.
func (c *Client) RevokeDownloadLink(ctx context.Context, id string) error {
	return perform(ctx, c.sender, ops.RevokeDownloadLink, id)
}
