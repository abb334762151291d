package daemon

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// serve opens the APIs once the node and the Raft log are ready, and then waits for shutdown or a failure.
func (d *Daemon) serve(ctx context.Context, listeners, components *worker.Group) error {
	opening := "opening the IPFS repository"
	if at := d.opts.Config.IPFSNode; at != "" {
		opening = "waiting for the IPFS node at " + at
	}
	for _, part := range []struct {
		stage string
		ready <-chan struct{}
	}{{"reading the Raft log", d.log.Ready()}, {opening, d.node.Ready()},
		{"checking that the IPFS repository belongs to this peer", d.tracker.Recognized()}} {
		d.setStage(part.stage)
		select {
		case <-part.ready:
		case err := <-components.Failed():
			return err
		case err := <-listeners.Failed():
			return err
		case <-ctx.Done():
			return nil
		}
	}
	leaderDeadline := time.Now().Add(max(leaderContactTime, d.opts.Config.HeartbeatTimeout))
	d.setStage("applying the Raft log to the pinset")
	d.catchUp(ctx)
	d.awaitBootstrap(ctx)
	d.confirmNetwork(ctx, components)
	d.setStage("reporting to the leader")
	expected := func() bool { return d.isOneOfSeveral() && time.Now().Before(leaderDeadline) }
	if err := firstReport(ctx, d.monitor.Report, expected); err != nil {
		d.logger.Debug("first report to the leader failed; will retry", "err", err)
	}
	if err := ctx.Err(); err != nil { // the waits above were cut short, so the pinset may be stale
		return err
	}
	if err := d.checker.Compare(ctx); err != nil { // uses the reports that the leader just sent
		return err
	}
	if err := d.awaitSettings(ctx, components.Failed()); err != nil {
		return err
	}
	components.Start("password confirmation", d.confirmUsers)
	d.openHandlers()
	close(d.ready)
	if d.membership.Outside() == nil {
		d.logger.Info("ready", "id", d.ID(), "rest", d.rest.Addrs(), "proxy", d.proxy.Addrs())
	}
	select {
	case err := <-components.Failed():
		return err
	case err := <-listeners.Failed():
		return err
	case <-ctx.Done():
		d.logger.Info("stopping")
		if !d.opts.Config.LeaveOnShutdown {
			return nil
		}
		return d.membership.Leave(d.cluster.Leave, d.state)
	}
}

func (d *Daemon) isOneOfSeveral() bool {
	return len(d.log.Members()) > 1 && d.membership.Outside() == nil
}

// awaitBootstrap waits until the founder of a new cluster has committed itself as the first member. Before
// that, a request that names this peer would be refused. Only a failing disk makes it time out.
func (d *Daemon) awaitBootstrap(ctx context.Context) {
	const interval, timeout = 5 * time.Millisecond, 10 * time.Second
	if members := d.log.Members(); len(members) != 1 || members[0].ID != d.ID() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for d.state.ClusterID() == "" {
		if !backoff.Sleep(ctx, interval) {
			return
		}
	}
}

// firstReport reports to the leader before the APIs open, because the leader allocates no pins to a
// peer that was down until it reports (docs/internals/decisions/membership.md). It retries while a
// leader is expected; after that the periodic reports take over.
func firstReport(ctx context.Context, report func(context.Context) error, expected func() bool) error {
	for {
		err := report(ctx)
		if err == nil || !expected() || !backoff.Sleep(ctx, firstReportRetry) {
			return err
		}
	}
}

const (
	// leaderContactTime is how long a leader needs to reach a peer that just started: one connection
	// and the next heartbeat, which Raft sends to an absent peer twice per heartbeat timeout.
	leaderContactTime = 2 * time.Second
	firstReportRetry  = 50 * time.Millisecond
)

// catchUp waits until the pinset has applied this peer's own Raft log, so that the first reads
// after a crash are not stale. It gives up, preferring stale reads to none, if there is no leader
// for a while or the peer is no longer a member. A peer that just joined waits for its first entry.
func (d *Daemon) catchUp(ctx context.Context) {
	last := max(1, d.log.Reach())
	for leaderless := 0; d.membership.Outside() == nil; leaderless++ {
		last = min(last, max(1, d.log.Reach())) // lower the target if a leader has truncated uncommitted entries
		bounded, cancel := context.WithTimeout(ctx, catchUpPoll)
		err := d.log.WaitApplied(bounded, last)
		timedOut := bounded.Err() != nil // as opposed to a stopped log
		cancel()
		if _, known := d.log.Leader(); known {
			leaderless = 0
		}
		switch {
		case err == nil || ctx.Err() != nil || !timedOut:
			return
		case leaderless >= maxLeaderlessPolls:
			d.logger.Warn("serving a possibly stale pinset: the cluster has no leader to confirm what is committed", "err", err)
			return
		}
	}
}

// catchUp gives up after maxLeaderlessPolls polls without a leader. It counts polls, not time,
// because the machine may have been suspended.
const (
	catchUpPoll        = 250 * time.Millisecond
	maxLeaderlessPolls = 40
)
