package follow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// siteCheckGap is the shortest time between two checks that requests for a site cause on one peer.
	siteCheckGap = 10 * time.Second
	// siteIdleTime is the age of the last check from which requests wait for the next, for up to siteCheckWait.
	siteIdleTime, siteCheckWait = time.Minute, time.Second
)

// siteCheck is the last check of a name that a request has caused. Sites.mu guards it.
type siteCheck struct {
	done      chan struct{}
	waitUntil time.Time
	ended     time.Time // zero while it runs
	served    api.Cid   // when it began
	found     finding   // of the last lookup that was more than an outage
}

func (s *Sites) lastFinding(name string) finding {
	s.mu.Lock()
	defer s.mu.Unlock()
	if check := s.checks[name]; check != nil {
		return check.found
	}
	return finding{}
}

// revalidate checks a requested name in the background if that is due, and reports whether it has waited for the
// result. Anyone can follow any name, so neither the interval nor the limits of a follow may hold back a version
// that the site's owner has pinned. chosen is zero if no version is served.
func (s *Sites) revalidate(ctx context.Context, state *siteState, chosen candidate) (waited bool) {
	if len(state.candidates) == 0 {
		return false
	}
	check := s.startCheck(state, chosen)
	wait := time.Until(check.waitUntil)
	if !check.ended.IsZero() || wait <= 0 {
		return false
	}
	select {
	case <-check.done:
	case <-time.After(wait):
	case <-ctx.Done():
	}
	return true
}

// startCheck starts a check if one is due, and returns a copy of the last one.
func (s *Sites) startCheck(state *siteState, chosen candidate) siteCheck {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spawn == nil || s.deps.Names == nil {
		return siteCheck{}
	}
	newest := state.candidates[0]
	last := s.checks[newest.of.name]
	idle := last == nil || time.Since(last.ended) >= siteIdleTime
	changed := last != nil && chosen.Cid.Defined() && chosen.Cid != last.served
	if last != nil && (last.ended.IsZero() || !changed && time.Since(last.ended) < siteCheckGap) {
		return *last
	}
	check := &siteCheck{done: make(chan struct{}), served: chosen.Cid}
	if last != nil {
		check.found = last.found
	}
	if idle && (chosen.Cid.Defined() || state.hidden) || changed && chosen.Cid != newest.Cid {
		check.waitUntil = time.Now().Add(siteCheckWait)
	}
	s.checks[newest.of.name] = check
	s.spawn(func(ctx context.Context) {
		defer close(check.done)
		if err := s.check(ctx, state, chosen.Pin, check); err != nil {
			s.deps.Logger.Debug("cannot check a requested name", "name", newest.of.name, "err", err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		check.ended = time.Now()
	})
	return *check
}

// onBehalfOf returns a context for the cluster's own writes to a follow.
func onBehalfOf(ctx context.Context, r *record) context.Context {
	return api.WithCaller(ctx, api.Caller{Namespace: r.namespace, User: auditUser})
}

// check resolves a name, and stores the result in all its follows, so that it holds for all gateways whichever
// follows remain. shared is the pin of the served version, unless a follow keeps that.
func (s *Sites) check(ctx context.Context, state *siteState, shared api.Cid, check *siteCheck) error {
	first := state.candidates[0].of
	ctx, cancel := context.WithTimeout(onBehalfOf(ctx, first), 3*lookupTimeout)
	defer cancel()
	if state.hidden {
		if err := s.compareDNS(ctx, followKey{first.namespace, first.name}); err != nil {
			return err
		}
	}
	lost := s.isLost(ctx, shared)
	found, failure := s.find(ctx, state)
	if found.err == nil || slices.ContainsFunc(state.candidates, func(c candidate) bool { return found.contradicts(c.siteVersion) }) {
		s.mu.Lock()
		check.found = found
		s.mu.Unlock()
	}
	for _, follow := range state.follows {
		r, err := s.deps.update(onBehalfOf(ctx, follow), follow.namespace, follow.name, func(r *record) {
			if r.note(found); lost && r.Shared.Pin == shared {
				r.Shared = siteVersion{}
			}
		})
		if err == nil {
			err = s.checkEarly(ctx, r, found)
		}
		failure = cmp.Or(failure, err)
	}
	return errors.Join(found.err, failure)
}

// find resolves a name and, if some version differs from its target, asks whether the cluster has that.
func (s *Sites) find(ctx context.Context, state *siteState) (found finding, err error) {
	newest := state.candidates[0]
	r := *newest.of
	r.options.Origins = nil // an unreachable one would delay the check
	begun := s.deps.Wall().UTC()
	resolved, lookupErr := s.deps.resolve(ctx, &r)
	found = resolved.finding(begun, lookupErr)
	found.orderAfter(newest.Resolved)
	if lookupErr == nil && slices.ContainsFunc(state.candidates, func(c candidate) bool { return !found.pointsTo(c.siteVersion) || !s.deps.stillPinned(c) }) {
		found.Pin, err = s.deps.completePin(ctx, found.siteVersion)
	}
	return found, err
}

// checkEarly has a customer's follow fetch a target that the cluster lacks, if its version could otherwise end
// before its next check.
func (s *Sites) checkEarly(ctx context.Context, r *record, found finding) error {
	waits := func(v siteVersion) bool { return found.contradicts(v) && s.standsIn(candidate{v, r}) }
	if s.config.CheckNow == nil || found.err != nil || found.Cid == r.Target || r.namespace == api.DefaultNamespace ||
		r.spec().Interval() <= api.DefaultFollowInterval || !waits(r.Complete) && !waits(r.Shared) {
		return nil
	}
	ctx, cancel := context.WithTimeout(onBehalfOf(ctx, r), siteCheckWait) // the leader continues afterwards
	defer cancel()
	return s.config.CheckNow(ctx, r.name)
}

// isLost reports whether the pin of a shared version has no copy, as after it was removed and added with a lower limit.
func (s *Sites) isLost(ctx context.Context, pin api.Cid) bool {
	if !pin.Defined() {
		return false
	}
	have, err := s.deps.copiesOfPin(ctx, pin)
	return err == nil && have.Possible() == 0
}

// compareDNS records that the gateway's resolver has the same DNSLink as that of the follows, if it does.
func (s *Sites) compareDNS(ctx context.Context, key followKey) error {
	gateway := s.deps
	gateway.DNS = s.config.DNS
	public, err := gateway.lookupDNSLink(ctx, key.name)
	if err != nil {
		return err
	}
	followed, err := s.deps.lookupDNSLink(ctx, key.name)
	if err == nil && followed == public {
		_, err = s.deps.update(ctx, key.namespace, key.name, func(r *record) { r.InGatewayDNS = true })
	}
	return err
}
