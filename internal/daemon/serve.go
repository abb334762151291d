package daemon

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/ipfsproxy"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/pinsvc"
)

// serve lets requests in once node and log work, and waits for the end.
func (d *Daemon) serve(ctx context.Context, fronts, inner *stages) error {
	opening := "the IPFS node opens its repository"
	if at := d.opts.Config.IPFSNode; at != "" {
		opening = "the IPFS node at " + at + " is to answer"
	}
	for _, part := range []struct {
		stage string
		ready <-chan struct{}
	}{{"raft reads its log", d.log.Ready()}, {opening, d.node.Ready()},
		{"the tracker looks whether the repository is still its own", d.tracker.Recognized()}} {
		d.enter(part.stage)
		select {
		case <-part.ready:
		case err := <-inner.failed:
			return err
		case err := <-fronts.failed:
			return err
		case <-ctx.Done():
			return nil
		}
	}
	heard := time.Now().Add(max(leaderCalls, d.opts.Config.HeartbeatTimeout))
	d.enter("the pinset takes in what the log holds")
	d.catchUp(ctx)
	d.enter("the leader is told that this peer is there")
	expected := func() bool {
		return len(d.log.Members()) > 1 && d.membership.Outside() == nil && time.Now().Before(heard)
	}
	if err := introduce(ctx, d.monitor.Report, expected); err != nil {
		d.logger.Debug("the leader is told later that this node works", "err", err)
	}
	if err := d.checker.Compare(ctx); err != nil { // with the reports that the leader has just sent
		return err
	}
	d.openGates()
	close(d.ready)
	if d.membership.Outside() == nil {
		d.logger.Info("ready", "id", d.ID(), "rest", d.rest.Addrs(), "proxy", d.proxy.Addrs())
	}
	select {
	case err := <-inner.failed:
		return err
	case err := <-fronts.failed:
		return err
	case <-ctx.Done():
		d.logger.Info("stopping")
		if !d.opts.Config.LeaveOnShutdown {
			return nil
		}
		return d.membership.Leave(d.cluster.Leave, d.state)
	}
}

// introduce tells the leader that this node works, before the first client asks for a place here:
// a peer that was down is refused one until then (docs/internals/decisions/membership.md). It tries for as long as a
// leader is expected to make itself known. One that comes later is told by the clock.
func introduce(ctx context.Context, report func(context.Context) error, expected func() bool) error {
	for {
		err := report(ctx)
		if err == nil || !expected() || !backoff.Sleep(ctx, introduceLook) {
			return err
		}
	}
}

const (
	// leaderCalls is the time in which a leader reaches a peer that has started: for a connection,
	// and for the next heartbeat, which raft sends to an absent peer twice in a heartbeat timeout.
	leaderCalls = 2 * time.Second
	// introduceLook is how often that peer looks for a leader to report to.
	introduceLook = 50 * time.Millisecond
)

// catchUp waits until the pinset holds what this peer's own log holds, so that
// the first reads after a crash do not show the past. Without a leader it gives that
// up after a while, for then old answers are better than none. So they are
// for a peer that turns out to be no member. One that has just joined has an empty
// log, and waits for the first entry: before it knows no other member.
func (d *Daemon) catchUp(ctx context.Context) {
	last := max(1, d.log.Reach())
	for alone := 0; d.membership.Outside() == nil; alone++ {
		last = min(last, max(1, d.log.Reach())) // a leader may cut off what was never agreed on
		bounded, cancel := context.WithTimeout(ctx, catchUpLook)
		err := d.log.WaitApplied(bounded, last)
		looking := bounded.Err() != nil // the wait ended with its time, and not with the log
		cancel()
		if _, known := d.log.Leader(); known {
			alone = 0
		}
		switch {
		case err == nil || ctx.Err() != nil || !looking:
			return
		case alone >= catchUpLooks:
			d.logger.Warn("answering from an old pinset: the cluster has no leader that could tell what is committed", "err", err)
			return
		}
	}
}

// catchUpLook is how often a peer that catches up looks whether it is a member, and whether
// there is a leader; after catchUpLooks without one it gives up. These are counted, and not
// the seconds: a machine may have stood still.
const (
	catchUpLook  = 250 * time.Millisecond
	catchUpLooks = 40
)

// openGates gives the HTTP APIs their handlers.
func (d *Daemon) openGates() {
	d.metrics.Show(d.picture)
	d.rest.Ready(restapi.New(d.cluster, d.adder, restapi.Config{Logger: d.logger.With("part", "restapi"), Stopping: d.rest.Stopping(), Spools: d.spools, Metrics: d.metrics.Handler(), Observer: d.observer(), AlertHistory: d.alerts.Records}))
	d.proxy.Ready(ipfsproxy.New(ipfsproxy.Deps{Service: d.cluster, Adder: d.adder, Node: d.node.RPC(), WebUI: d.node.WebUI(), HoldOff: d.node.HoldOff, RegisterMFS: d.files.Register,
		Replacements: d.replacing, Spools: d.spools, Logger: d.logger.With("part", "proxy")}, ipfsproxy.Config{Self: d.ID(), QuickPins: d.opts.Config.QuickPins}))
	d.pinsvc.Ready(pinsvc.New(d.cluster, pinsvc.Config{Logger: d.logger.With("part", "pinsvc"), Replacements: d.replacing}))
	d.gateway.Ready(d.node.Gateway(lenders(d).Reading))
}
