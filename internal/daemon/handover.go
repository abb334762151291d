package daemon

import "context"

// followImports hands over the pins of a repository that was taken over from Kubo. The pins of an
// external node are handed over only on request.
func (d *Daemon) followImports(ctx context.Context) error {
	if d.opts.Config.IPFSRepo == "" {
		<-ctx.Done()
		return nil
	}
	return runWhen(ctx, d.node.Ready(), func(ctx context.Context) error {
		return d.cluster.FollowImports(ctx, d.logger.With("part", "handover"))
	})
}
