package join

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// A departing peer checks every leavePoll whether its pins have moved. Every leaveRetry it retries
	// refused requests and checks that its pod is still scaled down.
	leavePoll  = time.Second
	leaveRetry = 15 * time.Second
	// leaveGiveUp is how long a departing peer keeps trying while the cluster does not respond.
	leaveGiveUp = time.Minute
)

// Drainer moves a peer's pins to other peers and removes it.
type Drainer interface {
	Drain(context.Context, api.DrainRequest) (api.Drain, error)
	RemovePeer(context.Context, api.RemoveRequest) error
}

// Departure describes how a running peer leaves its cluster permanently.
type Departure struct {
	Drainer Drainer
	// ScaledDown reports whether the peer's pod is being removed permanently. While it is, refused
	// requests are retried, since the pod will be stopped anyway. If nil, the peer leaves regardless.
	ScaledDown func(context.Context) (bool, error)
	Progress   func(api.Drain) // called periodically
}

// reasonToStay returns why a stopping pod's peer remains a member, or "" if the pod was scaled
// down. In doubt the peer stays, because a mistaken drain moves all of its data.
func (m *Membership) reasonToStay(ctx context.Context, scaledDown func(context.Context) (bool, error)) string {
	gone, err := scaledDown(ctx)
	switch {
	case err != nil:
		m.logger.Warn("not draining this peer: cannot determine whether its pod will return", "err", err)
		return fmt.Sprintf("cannot determine whether its pod will return: %v", err)
	case !gone:
		return "its pod will return"
	}
	return ""
}

// Depart drains this peer and removes it once others have complete copies (INV-DRAIN); the process
// keeps running. It can be repeated after an interruption. stays is the reason for not leaving.
func (m *Membership) Depart(ctx context.Context, d Departure) (stays string, err error) {
	m.drainMu.Lock()
	m.returning = false
	if err := m.saveScaledDown(d.ScaledDown != nil); err != nil { // continue anyway: the disk may be full, which may be why the peer is leaving
		m.logger.Warn("cannot record the departure in the data directory yet", "err", err)
	}
	m.drainMu.Unlock()
	m.logger.Info("this peer will leave the cluster once other peers have all of its pins")
	defer m.leaving.Store(false)
	return m.depart(ctx, d)
}

func (m *Membership) depart(ctx context.Context, d Departure) (stays string, err error) {
	var drain api.Drain
	logged, lastProgress, lastPodCheck, lastReply := api.DrainProblem{}, time.Now(), time.Now(), time.Now()
	for wait := leavePoll; ; wait = leavePoll {
		now, err := m.step(ctx, d.Drainer, drain.Draining)
		outside, code := m.Outside(), api.CodeOf(err)
		silent := code == api.CodeNoLeader || code == api.CodeUnavailable || code == api.CodeUnknownOutcome
		if !silent {
			lastReply = time.Now()
		}
		switch {
		case m.removed.Load(), m.leaving.Load() && outside != nil:
			return "", m.saveRemoval()
		case outside != nil:
			return "", outside
		case ctx.Err() != nil:
			return "", context.Cause(ctx)
		case err == nil:
			drain, lastProgress = now, time.Now()
		case drain.Draining && now.Peer != "" && !now.Draining:
			return "", err // the drain was cancelled
		case d.ScaledDown != nil:
			wait = leaveRetry
			if why := (api.DrainProblem{Error: err.Error()}); logged != why {
				logged = why
				m.logger.Warn("this peer cannot leave the cluster yet; its pod is waiting", "err", err)
			}
			drain.Problems = []api.DrainProblem{logged}
		case silent && time.Since(lastProgress) < leaveGiveUp:
		default:
			return "", err
		}
		d.Progress(drain)
		if d.ScaledDown != nil && time.Since(lastPodCheck) >= leaveRetry {
			gone, err := d.ScaledDown(ctx)
			switch {
			case err == nil && !gone:
				return "its pod was scaled up again", m.stay(ctx, d.Drainer)
			case err != nil && time.Since(lastReply) >= leaveGiveUp: // probably the entire deployment is being removed
				return fmt.Sprintf("neither the cluster nor Kubernetes responds: %v", err), nil
			}
			lastPodCheck = time.Now()
		}
		if !backoff.Sleep(ctx, wait) {
			return "", context.Cause(ctx)
		}
	}
}

// step starts or polls this peer's drain, and removes the peer once it is done.
func (m *Membership) step(ctx context.Context, drainer Drainer, started bool) (api.Drain, error) {
	self := m.dir.Identity.ID
	now, err := drainer.Drain(ctx, api.DrainRequest{Peer: self, Begin: !started})
	switch {
	case err != nil:
		return api.Drain{}, err
	case started && !now.Draining:
		return now, api.Errorf(api.CodeConflict, "the drain of this peer was cancelled, so it stays a member")
	case !now.Done:
		return now, nil
	}
	m.leaving.Store(true)
	if err := drainer.RemovePeer(ctx, api.RemoveRequest{Peer: self}); err != nil {
		return api.Drain{}, err
	}
	m.markRemoved()
	return now, nil
}

// stay cancels this peer's drain.
func (m *Membership) stay(ctx context.Context, drainer Drainer) error {
	if _, err := drainer.Drain(ctx, api.DrainRequest{Peer: m.dir.Identity.ID, Cancel: true}); err != nil {
		return err
	}
	m.logger.Info("the pod was scaled up again; this peer cancelled its drain and keeps its pins")
	return m.saveScaledDown(false)
}

// CancelDeparture cancels the drain of a peer that was restarted before it had left, which means
// that its pod is needed again, and then waits for ctx. It fails if the peer was removed meanwhile.
func (m *Membership) CancelDeparture(ctx context.Context, drainer Drainer) error {
	back := func() bool {
		m.drainMu.Lock()
		defer m.drainMu.Unlock()
		var err error
		if outside := m.Outside(); m.returning && outside != nil {
			err = outside
		} else if m.returning {
			err = m.stay(ctx, drainer)
		}
		worker.Report(ctx, err)
		m.returning = err != nil
		return err == nil
	}
	for retry := backoff.New(leavePoll, leaveRetry); !back() && retry.Wait(ctx); {
		if m.dismissed.Load() {
			return api.Errorf(api.CodeConflict, "this peer's pod was scaled up again, but the cluster has already removed the peer; "+
				"restart it to join as a new peer")
		}
	}
	<-ctx.Done()
	return nil
}

// startTimeout is how long a scaled-down pod waits for its peer to start.
const startTimeout = 10 * time.Minute

// DepartWhenReady is Depart for a peer that may still be starting; drainer is valid once ready is
// closed. A peer in a pod departs only if the pod was scaled down, and then waits for the start.
func (m *Membership) DepartWhenReady(ctx context.Context, d Departure, ready <-chan struct{}, drainer func() Drainer) (string, error) {
	var timeout time.Duration
	if d.ScaledDown != nil {
		if stays := m.reasonToStay(ctx, d.ScaledDown); stays != "" {
			return stays, nil
		}
		timeout = startTimeout
	}
	for start := time.Now(); ; {
		select {
		case <-ready:
			d.Drainer = warningReporter{drainer(), m.logger, d.Progress}
			return m.Depart(ctx, d)
		default:
		}
		if time.Since(start) >= timeout || !backoff.Sleep(ctx, time.Second) {
			return "", api.Errorf(api.CodeUnavailable, "not ready: this peer is starting")
		}
	}
}

// warningReporter is a Drainer that reports a drain's warnings immediately, because a peer without
// pins leaves before it reports any progress. It also logs them, because the output of a Kubernetes
// preStop hook is discarded.
type warningReporter struct {
	Drainer
	logger *slog.Logger
	report func(api.Drain)
}

func (w warningReporter) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	drain, err := w.Drainer.Drain(ctx, req)
	for _, text := range drain.Warnings {
		w.logger.Warn(text)
	}
	if len(drain.Warnings) > 0 {
		w.report(drain)
		drain.Warnings = nil
	}
	return drain, err
}
