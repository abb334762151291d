package daemon

import (
	"context"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/content/routing"
	"github.com/holdfast-ipfs/holdfast/node"
)

// routingAPI returns the gateway's /routing/v1, or nil if it is turned off. The node is created before
// the components that it reads, so it is built at the first request.
func (d *Daemon) routingAPI() http.Handler {
	c := d.opts.Config
	if !c.GatewayRouting {
		return nil
	}
	return d.followGatewayURLs(func() http.Handler {
		owned := func(_ context.Context, name string) ([]byte, error) { return d.nameDirectory().SignedRecord(name) }
		deps := routing.Deps{Pinset: d.state, Reports: d.monitor, Node: d.node, Denied: d.denied, Above: d.shardedRootsAbove,
			Records: []routing.RecordSource{owned}, Gateways: d.settings.Combined().Config.GatewayAddresses(), Restrictions: c.Restrictions(),
			FilterPrivate: c.IPFSNetwork.FilterPrivate}
		if embedded, ok := d.node.(*node.Node); ok {
			deps.Records = append(deps.Records, embedded.StoredNameRecord)
		}
		return routing.New(deps)
	})
}
