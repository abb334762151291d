package daemon

import (
	"context"
	"errors"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	"github.com/holdfast-ipfs/holdfast/internal/content/site"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
)

func (d *Daemon) sitesConfig() follow.SitesConfig {
	config := follow.SitesConfig{Fetch: d.opts.Config.GatewayFetch, Owned: d.nameDirectory().LastComplete}
	config.Offline = offlineSites{denyrules.NewSites(d.state), d.nameDirectory()}
	config.CheckNow = func(ctx context.Context, name string) error {
		_, err := d.follows.Check(ctx, name)
		return err
	}
	if names, ok := d.node.(nameNode); ok && d.opts.Config.FollowDNSServer != "" {
		config.DNS = names.LookupTXT
	}
	return config
}

// offlineSites implements follow.Offline.
type offlineSites struct {
	denyrules.Sites
	names *naming.Directory
}

func (o offlineSites) NameOffline(name string) bool {
	owned, err := o.names.Lookup(name)
	if errors.Is(err, api.ErrNotFound) { // the last record of a removed name is valid for some time
		return o.NameRemoved(name)
	}
	return err != nil || o.Offline(owned.Namespace)
}

// siteGateway returns the node's gateway, which serves the last complete version of the cluster's names.
func (d *Daemon) siteGateway() http.Handler {
	return site.Handler(d.follows.Sites().Lookup, d.readCache.Handler(d.node.Gateway(readSessions(d.blockSources()))))
}
