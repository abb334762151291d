package daemon

import "github.com/holdfast-ipfs/holdfast/internal/observe/telemetry"

func (d *Daemon) eventMetrics() *telemetry.Events {
	stats := d.events.Stats()
	return &telemetry.Events{Awaited: d.state.Awaited(), Subscribers: stats.Subscribers, Sent: stats.Sent, Dropped: stats.Dropped}
}
