package daemon

import (
	"context"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/content/site"
)

func (d *Daemon) sitesConfig() follow.SitesConfig {
	config := follow.SitesConfig{Fetch: d.opts.Config.GatewayFetch}
	if names, ok := d.node.(nameNode); ok && d.opts.Config.FollowDNSServer != "" {
		config.DNS = names.LookupTXT
	}
	return config
}

// siteGateway returns the node's gateway, which serves the last complete version of the cluster's names.
func (d *Daemon) siteGateway() http.Handler {
	return site.Handler(d.lookupSite, d.node.Gateway(d.blockSources().NewSession))
}

// lookupSite prefers the owner of a name to its followers.
func (d *Daemon) lookupSite(ctx context.Context, name string) (site.Version, bool) {
	if path, ttl, err := d.nameDirectory().LastComplete(name); err == nil {
		return site.Version{Path: path, TTL: ttl}, true
	}
	return d.follows.Sites().Lookup(ctx, name)
}
