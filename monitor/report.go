package monitor

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// pollInterval is how often the leader checks timeouts, and a peer without a leader looks for one.
const pollInterval = 100 * time.Millisecond

// retryInterval is the longest pause after a report has failed.
const retryInterval = 500 * time.Millisecond

// Run sends reports and detects failures until ctx is cancelled. It returns nil after its
// goroutines have exited.
func (m *Monitor) Run(ctx context.Context) error {
	defer m.collector.wait()
	var sending sync.WaitGroup
	defer sending.Wait()
	wake := time.NewTimer(pollInterval)
	defer wake.Stop()
	var (
		last          peer.ID            // the leader last reported to
		due           time.Time          // time of the next report
		cancel        = func() {}        // cancels the report in flight
		result        = make(chan error) // result of the report in flight
		busy, failing bool
	)
	defer func() { cancel() }()
	for {
		leaderChanged := m.deps.LeaderChanged()
		leader, known := m.deps.Leader()
		now := m.check(known && leader == m.cfg.Self)
		if known && leader != last {
			// Report to a new leader immediately.
			cancel()
			last, due = leader, now
		}
		if !known && last != "" && !now.Before(due) {
			worker.Report(ctx, api.Errorf(api.CodeNoLeader, "this peer knows no leader to report to"))
		}
		if known && !busy && !now.Before(due) {
			busy, due = true, now.Add(m.cfg.Interval)
			var rctx context.Context
			// Abandon a slow report in favor of the next one.
			rctx, cancel = context.WithTimeout(ctx, max(m.cfg.Interval, m.cfg.SuspectAfter/2))
			done := cancel
			sending.Go(func() {
				defer done()
				err := m.report(rctx, leader)
				select {
				case result <- err:
				case <-ctx.Done():
				}
			})
		}
		wait := backoff.UntilPoll(pollInterval)
		if known && leader != m.cfg.Self && leaderChanged != nil && now.Before(due) {
			wait = due.Sub(now) // a follower has no timeouts to check
		}
		wake.Reset(wait)
		select {
		case <-wake.C:
		case <-leaderChanged:
		case err := <-result:
			busy, failing = false, m.logResult(ctx, err, failing, last)
			if (err != nil || m.recovering()) && time.Until(due) > retryInterval {
				due = time.Now().Add(retryInterval)
			}
		case <-ctx.Done():
			m.reportShutdown(ctx)
			return nil
		}
	}
}

// check tracks leadership and, on the leader, the peers' timeouts. It returns the time of the check.
func (m *Monitor) check(leading bool) time.Time {
	var members []peer.ID
	if leading {
		members = m.deps.Members()
	}
	defer m.emitEvents()
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.discountPause(now)
	m.checkTimeouts(leading, members, now)
	return now
}

// shutdownReportTimeout bounds the building of the shutdown report, and then its sending.
const shutdownReportTimeout = time.Second

// reportShutdown announces a clean shutdown, so that it is not mistaken for a crash. It notifies all
// peers, because there may be no leader, or the leader may stop next.
func (m *Monitor) reportShutdown(ctx context.Context) {
	collecting, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownReportTimeout)
	defer cancel()
	report := m.nextReport(collecting) // a slow node must not use up the time for sending
	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), shutdownReportTimeout)
	defer cancel()
	report.Stopping = true
	var wg sync.WaitGroup
	defer wg.Wait()
	leader, _ := m.deps.Leader()
	for _, id := range m.deps.Members() {
		if view, _ := m.Lookup(id); id == m.cfg.Self || id != leader && view.State == api.PeerDown && view.Silent >= m.cfg.SuspectAfter {
			continue
		}
		wg.Go(func() { _, _ = m.deps.Sender.Report(ctx, id, report) }) // best effort
	}
}

// logResult logs only the first failure and the first success after it, and returns whether reports
// are now failing.
func (m *Monitor) logResult(ctx context.Context, err error, failing bool, leader peer.ID) bool {
	if !errors.Is(err, context.Canceled) { // abandoned for a new leader
		worker.Report(ctx, err)
	}
	switch {
	case errors.Is(err, context.Canceled):
		return failing // cancelled because the leader changed
	case err != nil && !failing:
		m.deps.Logger.Warn("cannot send the health report to the leader; retrying", "leader", leader, "error", err)
	case err == nil && failing:
		m.deps.Logger.Info("health reports reach the leader again", "leader", leader)
	}
	if err != nil && m.deps.Events.ReportFailed != nil {
		m.deps.Events.ReportFailed(err)
	}
	return err != nil
}

// nextReport builds this peer's next report. The sequence number is taken first, so that a higher
// number never carries older data.
func (m *Monitor) nextReport(ctx context.Context) api.PeerReport {
	seq := m.seq.Add(1)
	report := m.collect(ctx)
	report.Peer, report.Process, report.Seq = m.cfg.Self, m.process, seq
	report.Doubled, report.Vitals = m.doubled(), m.deps.Health.Vitals()
	m.mu.Lock()
	defer m.mu.Unlock()
	report.Has, report.Shutdowns = new(m.version), m.openShutdowns(time.Now())
	return report
}

// report sends one report to the leader and caches the reply.
func (m *Monitor) report(ctx context.Context, leader peer.ID) error {
	report := m.nextReport(ctx)
	if leader == m.cfg.Self {
		_, err := m.Receive(ctx, m.cfg.Self, report)
		return err
	}
	m.omitDelivered(&report)
	sent := time.Now()
	digest, err := m.deps.Sender.Report(ctx, leader, report)
	if err != nil {
		return err
	}
	m.storeDigest(digest, sent)
	m.markDelivered(report.Settings, digest.Version.Epoch)
	return nil
}

// Report sends a report immediately, for a change that affects the leader's decisions. It returns
// no_leader or the error of the call.
func (m *Monitor) Report(ctx context.Context) error {
	leader, known := m.deps.Leader()
	if !known {
		return api.Errorf(api.CodeNoLeader, "there is no leader to report to")
	}
	ctx, cancel := context.WithTimeout(ctx, max(m.cfg.Interval, m.cfg.SuspectAfter/2))
	defer cancel()
	return m.report(ctx, leader)
}
