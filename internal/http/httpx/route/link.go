package route

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

type linkKey struct{}

// WithLink returns the context of a request whose download link the listener has verified.
func WithLink(ctx context.Context, link api.DownloadLink) context.Context {
	return context.WithValue(ctx, linkKey{}, link)
}

// LinkOf returns the link of WithLink, and whether there is one.
func LinkOf(ctx context.Context) (api.DownloadLink, bool) {
	link, ok := ctx.Value(linkKey{}).(api.DownloadLink)
	return link, ok
}
