package daemon

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// lead runs the leader-only workers until ctx is cancelled.
func (d *Daemon) lead(ctx context.Context) {
	worker.Lead(ctx, worker.Nested(d.cluster.Lead), worker.Nested(d.leadApplications))
}

func (d *Daemon) leadApplications(ctx context.Context) {
	_ = d.cluster.AwaitClock(ctx) // they run even if the clocks disagree
	workers := []worker.Worker{
		worker.Loop("webhooks", d.webhooks.Lead),
		worker.Loop("meter-traffic", d.served.collector.Lead),
		worker.Periodic("record-migration", recordMigrationInterval, d.records().Migrate),
		worker.Loop("backup-schedule", d.schedule.Lead).After(d.node.Ready()),
	}
	if _, ok := d.node.(nameNode); ok {
		workers = append(workers,
			worker.Loop("follows", d.followLeader.Lead).After(d.node.Ready()),
			worker.Loop("publications", d.publisher().Lead).After(d.node.Ready()),
		)
	}
	if d.naming.leader.Routing != nil {
		workers = append(workers, worker.Loop("names", d.naming.leader.Lead).After(d.node.Ready()))
	}
	worker.Run(ctx, workers...)
}
