package daemon

import (
	"context"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/content/link"
	"github.com/holdfast-ipfs/holdfast/internal/http/tenancy"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func (d *Daemon) linkOperations() []operation.Binding {
	reader := sync.OnceValue(func() *content.Reader { // its sources are opened after the operations
		return d.contentReader(tenancy.New(tenancy.Deps{Cluster: d.cluster, Pinset: d.state, Wall: d.now}))
	})
	links := link.Service{Cluster: d.cluster, Tokens: d.state, AdmitsCreator: d.admitsCreator,
		Stat: func(ctx context.Context, path api.Path) (api.Entry, error) { return reader().Stat(ctx, path) }}
	return []operation.Binding{
		ops.CreateDownloadLink.Bind(links.Create),
		ops.DownloadLinks.Bind(operation.Unfiltered(links.List)),
		ops.RevokeDownloadLink.Bind(operation.NoResponse(d.cluster.RevokeDownloadLink)),
	}
}
