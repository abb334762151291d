package daemon

import (
	"cmp"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/node"
)

// trackerPeer gives the tracker the claims, and the packs of an embedded node for its scrub and its search for lost blocks.
func (d *Daemon) trackerPeer() *trackerseam.Peer {
	out := &trackerseam.Peer{ClaimsOn: d.state.ClaimsOn, DefaultScrubRate: hasDefaultScrubRate(d.settings.InUse()),
		QuotasBind: func() bool { return d.state.Version() >= api.QuotasBindSince }}
	if embedded, is := d.node.(*node.Node); is {
		out.Store = trackerseam.StoreOf(embedded)
	}
	if len(sourceGatewaysOf(d.opts.Config)) > 0 {
		out.SourceTimeout = sourcegateway.Timeout
	}
	return out
}

// hasDefaultScrubRate reports whether scrub.bytes_per_second is unset. sources may be nil.
func hasDefaultScrubRate(c config.Config, sources map[string]string) bool {
	return c.ScrubBytes == config.New().ScrubBytes && cmp.Or(sources["scrub.bytes_per_second"], "default") == "default"
}
