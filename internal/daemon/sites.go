package daemon

import (
	"context"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/content/site"
)

func (d *Daemon) sitesConfig() follow.SitesConfig {
	config := follow.SitesConfig{Fetch: d.opts.Config.GatewayFetch, Owned: d.nameDirectory().LastComplete}
	config.CheckNow = func(ctx context.Context, name string) error {
		_, err := d.follows.Check(ctx, name)
		return err
	}
	if names, ok := d.node.(nameNode); ok && d.opts.Config.FollowDNSServer != "" {
		config.DNS = names.LookupTXT
	}
	return config
}

// siteGateway returns the node's gateway, which serves the last complete version of the cluster's names.
func (d *Daemon) siteGateway() http.Handler {
	return site.Handler(d.follows.Sites().Lookup, d.readCache.Handler(d.node.Gateway(readSessions(d.blockSources()))))
}
