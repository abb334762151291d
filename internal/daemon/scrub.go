package daemon

import (
	"cmp"
	"context"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
)

// runTracker runs the tracker, whose scrub reads the packs of an embedded node. The node must be ready.
func (d *Daemon) runTracker(ctx context.Context) error {
	d.scrubLink.DefaultRate = hasDefaultScrubRate(d.settings.InUse())
	return d.tracker.Run(packscrub.WithLink(ctx, &d.scrubLink))
}

// hasDefaultScrubRate reports whether scrub.bytes_per_second is unset. sources may be nil.
func hasDefaultScrubRate(c config.Config, sources map[string]string) bool {
	return c.ScrubBytes == config.New().ScrubBytes && cmp.Or(sources["scrub.bytes_per_second"], "default") == "default"
}
