package monitor

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// collectPatience is how long a report waits for the components while a disk is slow.
const collectPatience = 250 * time.Millisecond

// collector runs Deps.Collect, one call at a time.
type collector struct {
	running chan struct{} // holds a value during a call
	last    atomic.Pointer[api.PeerReport]
}

// wait returns when no call is running.
func (c *collector) wait() {
	c.running <- struct{}{}
	<-c.running
}

// collect builds a report. A component may hold a lock while it waits for a frozen disk; the last report is then
// repeated, because the leader must still hear the vitals.
func (m *Monitor) collect(ctx context.Context) api.PeerReport {
	c, result := &m.collector, make(chan api.PeerReport, 1)
	for start := c.running; ; {
		select {
		case start <- struct{}{}:
			start = nil
			go func() {
				defer func() { <-c.running }()
				report := m.deps.Collect(ctx)
				c.last.Store(&report)
				result <- report
			}()
		case report := <-result:
			return report
		case <-time.After(collectPatience):
			if last := c.last.Load(); last != nil && m.deps.Health.Disks().DiskWait > 0 {
				report := *last
				report.Wall = m.deps.Wall().Round(0).UTC()
				return report
			}
		}
	}
}
