package cluster

import (
	"context"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/events"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// EventsEnabled returns nil if the cluster records events. Errors: no_leader, unavailable; unsupported, while
// the cluster has peers of an earlier version.
func (c *Cluster) EventsEnabled(ctx context.Context) error {
	return c.agreement.AllowsVersion(ctx, api.EventsSince)
}

// recordEvents runs the leader's loops that record events until ctx is cancelled.
func (c *Cluster) recordEvents(ctx context.Context) {
	d := c.deps
	settler := &events.Settler{State: d.State, Log: c.agreement, Statuses: c.Statuses, Watcher: c.Watcher(), Wall: d.Wall, Logger: d.Logger}
	observer := &events.Observer{Self: c.self, State: d.State, Log: c.agreement, Views: d.Peers.View, Alerts: c.Alerts,
		Resolved: c.duties.Resolved, Repairs: c.repairProgress, Wall: d.Wall, Logger: d.Logger}
	worker.Run(ctx, worker.Loop("pin-events", settler.Run), worker.Loop("cluster-events", observer.Run))
}

// repairProgress returns the progress of the moves for each reason, from counters.
func (c *Cluster) repairProgress() (out []events.Repair) {
	stats := c.Moves()
	waiting := map[api.RepairReason]bool{api.RepairLost: c.Repairs().LostReplicas > 0, api.RepairDrain: c.Drains().PinsLeft > 0,
		api.RepairBalance: stats.Rebalancing, api.RepairPolicy: stats.Adopting}
	for _, reason := range slices.Sorted(maps.Keys(stats.Moves)) {
		moves := stats.Moves[reason]
		out = append(out, events.Repair{Reason: reason, Moved: moves.Moved, Waiting: waiting[reason], Moving: moves.UnderWay > 0})
	}
	return out
}
