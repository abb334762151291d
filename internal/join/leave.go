package join

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// leaveLook is how often a peer that leaves looks how far it is, and leaveAgain how
	// often it asks again for what was refused, and whether it is still to go.
	leaveLook  = time.Second
	leaveAgain = 15 * time.Second
	// leavePatience is for how long no answer is no reason to give up.
	leavePatience = time.Minute
)

// Heirs take over what a peer holds, and let it go.
type Heirs interface {
	Drain(context.Context, api.DrainRequest) (api.Drain, error)
	RemovePeer(context.Context, api.RemoveRequest) error
}

// Departure is how a running peer leaves its cluster for good.
type Departure struct {
	Heirs Heirs
	// ScaledDown says whether the peer's pod is taken away for good. As long as it is,
	// the peer goes on also where it is refused: the pod is stopped afterwards in any
	// case. nil: the peer is in no pod, or shall leave all the same.
	ScaledDown func(context.Context) (bool, error)
	// Tell is told now and then how far it is.
	Tell func(api.Drain)
}

// WhyStay is why a peer whose pod is stopped stays a member; "": the pod was taken away
// for good. Who cannot find out stays, for a drain by mistake moves everything.
func (m *Membership) WhyStay(ctx context.Context, scaledDown func(context.Context) (bool, error)) string {
	gone, err := scaledDown(ctx)
	switch {
	case err != nil:
		m.logger.Warn("this peer is not drained before it stops: whether its pod comes back is not known", "err", err)
		return fmt.Sprintf("whether its pod comes back is not known: %v", err)
	case !gone:
		return "its pod comes back"
	}
	return ""
}

// Depart has others take what this peer holds, and removes it from the cluster when they
// have it whole (INV-DRAIN). The peer runs on, and takes part in nothing. Where it is cut
// off, it goes on when it is asked again. stays is why the peer stays, "": it has left.
// Errors: those of Heirs.
func (m *Membership) Depart(ctx context.Context, d Departure) (stays string, err error) {
	m.turn.Lock()
	m.returning = false
	if err := m.noteScaledDown(d.ScaledDown != nil); err != nil { // a full disk is a reason to go
		m.logger.Warn("the folder does not remember yet that its peer leaves", "err", err)
	}
	m.turn.Unlock()
	m.logger.Info("this peer leaves its cluster as soon as others have all that it holds")
	defer m.leaving.Store(false)
	return m.depart(ctx, d)
}

func (m *Membership) depart(ctx context.Context, d Departure) (stays string, err error) {
	var drain api.Drain
	told, heard, asked, answered := api.DrainProblem{}, time.Now(), time.Now(), time.Now()
	for wait := leaveLook; ; wait = leaveLook {
		now, err := m.further(ctx, d.Heirs, drain.Draining)
		outside, code := m.Outside(), api.CodeOf(err)
		silent := code == api.CodeNoLeader || code == api.CodeUnavailable || code == api.CodeUnknownOutcome
		if !silent {
			answered = time.Now()
		}
		switch {
		case m.removed.Load(), m.leaving.Load() && outside != nil:
			return "", m.noteRemoval()
		case outside != nil:
			return "", outside
		case ctx.Err() != nil:
			return "", context.Cause(ctx)
		case err == nil:
			drain, heard = now, time.Now()
		case drain.Draining && now.Peer != "" && !now.Draining:
			return "", err // somebody does not want it
		case d.ScaledDown != nil:
			wait = leaveAgain
			if why := (api.DrainProblem{Error: err.Error()}); told != why {
				told = why
				m.logger.Warn("this peer cannot leave its cluster yet, and its pod waits", "err", err)
			}
			drain.Problems = []api.DrainProblem{told}
		case silent && time.Since(heard) < leavePatience:
		default:
			return "", err
		}
		d.Tell(drain)
		if d.ScaledDown != nil && time.Since(asked) >= leaveAgain {
			gone, err := d.ScaledDown(ctx)
			switch {
			case err == nil && !gone:
				return "its pod is wanted again", m.stay(ctx, d.Heirs)
			case err != nil && time.Since(answered) >= leavePatience: // all of it is being taken down
				return fmt.Sprintf("neither its cluster nor Kubernetes answers: %v", err), nil
			}
			asked = time.Now()
		}
		if !backoff.Sleep(ctx, wait) {
			return "", context.Cause(ctx)
		}
	}
}

// further begins the drain of this peer, or looks how far it is, and removes the peer
// when it is done.
func (m *Membership) further(ctx context.Context, heirs Heirs, begun bool) (api.Drain, error) {
	self := m.folder.Identity.ID
	now, err := heirs.Drain(ctx, api.DrainRequest{Peer: self, Begin: !begun})
	switch {
	case err != nil:
		return api.Drain{}, err
	case begun && !now.Draining:
		return now, api.Errorf(api.CodeConflict, "the drain of this peer was cancelled, so it stays a member")
	case !now.Done:
		return now, nil
	}
	m.leaving.Store(true)
	if err := heirs.RemovePeer(ctx, api.RemoveRequest{Peer: self}); err != nil {
		return api.Drain{}, err
	}
	m.end()
	return now, nil
}

// stay has this peer keep what it still holds.
func (m *Membership) stay(ctx context.Context, heirs Heirs) error {
	if _, err := heirs.Drain(ctx, api.DrainRequest{Peer: m.folder.Identity.ID, Cancel: true}); err != nil {
		return err
	}
	m.logger.Info("this peer was to leave with its pod, which is wanted again: it keeps its pins")
	return m.noteScaledDown(false)
}

// Return has a peer stay that was stopped before it had left: whoever takes a pod away
// does not start it again. It runs until ctx ends. The error is that the peer was removed
// meanwhile: started once more, it joins anew.
func (m *Membership) Return(ctx context.Context, heirs Heirs) error {
	back := func() bool {
		m.turn.Lock()
		defer m.turn.Unlock()
		if m.returning && (m.Outside() != nil || m.stay(ctx, heirs) != nil) {
			return false
		}
		m.returning = false
		return true
	}
	for again := backoff.New(leaveLook, leaveAgain); !back() && again.Wait(ctx); {
		if m.dismissed.Load() {
			return api.Errorf(api.CodeConflict, "this peer's pod is wanted again, and its cluster has removed the peer meanwhile; started once more, it joins as a new one")
		}
	}
	<-ctx.Done()
	return nil
}

// startTimeout is how long a scaled-down pod waits for its peer to start.
const startTimeout = 10 * time.Minute

// DepartWhenReady is Depart for a peer that may still be starting; heirs is valid once ready is
// closed. A peer in a pod departs only if the pod was scaled down, and then waits for the start.
func (m *Membership) DepartWhenReady(ctx context.Context, d Departure, ready <-chan struct{}, heirs func() Heirs) (string, error) {
	var timeout time.Duration
	if d.ScaledDown != nil {
		if stays := m.WhyStay(ctx, d.ScaledDown); stays != "" {
			return stays, nil
		}
		timeout = startTimeout
	}
	for start := time.Now(); ; {
		select {
		case <-ready:
			d.Heirs = warningReporter{heirs(), m.logger, d.Tell}
			return m.Depart(ctx, d)
		default:
		}
		if time.Since(start) >= timeout || !backoff.Sleep(ctx, time.Second) {
			return "", api.Errorf(api.CodeUnavailable, "not ready: this peer is starting")
		}
	}
}

// warningReporter reports drain warnings immediately, because an empty peer leaves before it
// reports any progress. It also logs them, because the output of a preStop hook is discarded.
type warningReporter struct {
	Heirs
	logger *slog.Logger
	report func(api.Drain)
}

func (w warningReporter) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	drain, err := w.Heirs.Drain(ctx, req)
	for _, text := range drain.Warnings {
		w.logger.Warn(text)
	}
	if len(drain.Warnings) > 0 {
		w.report(drain)
		drain.Warnings = nil
	}
	return drain, err
}
