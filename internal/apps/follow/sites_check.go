package follow

import (
	"context"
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
	unpinned  api.Cid   // the newest candidate when it began, if that was no longer pinned
	outdated  api.Cid   // the served version, if the name was found to point elsewhere
}

// revalidate checks a requested name in the background if that is due, and reports whether it has waited for the
// result. Anyone can follow any name, so neither the interval nor the limits of a follow may hold back a version
// that the site's owner has pinned.
func (s *Sites) revalidate(ctx context.Context, state *siteState, chosen candidate) (waited bool) {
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
	var unpinned api.Cid
	if newest := state.candidates[0].Cid; newest != chosen.Cid {
		unpinned = newest
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spawn == nil || s.deps.Names == nil {
		return siteCheck{}
	}
	last := s.checks[chosen.of.name]
	urgent := last == nil || time.Since(last.ended) >= siteIdleTime || unpinned.Defined() && unpinned != last.unpinned
	if last != nil && (last.ended.IsZero() || !urgent && time.Since(last.ended) < siteCheckGap) {
		return *last
	}
	check := &siteCheck{done: make(chan struct{}), unpinned: unpinned}
	if last != nil {
		check.outdated = last.outdated
	}
	if urgent {
		check.waitUntil = time.Now().Add(siteCheckWait)
	}
	s.checks[chosen.of.name] = check
	s.spawn(func(ctx context.Context) {
		defer close(check.done)
		outdated, err := s.check(ctx, chosen, state.hidden)
		if err != nil {
			s.deps.Logger.Debug("cannot check a requested name; its last complete version is served", "name", chosen.of.name, "err", err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		check.ended, check.outdated = time.Now(), outdated
	})
	return *check
}

// check resolves a name, and stores its target for all gateways if the cluster has it. It pins nothing. It returns
// the served CID if the name points elsewhere.
func (s *Sites) check(ctx context.Context, served candidate, hidden bool) (outdated api.Cid, err error) {
	r, key := *served.of, followKey{served.of.namespace, served.of.name}
	ctx, cancel := context.WithTimeout(api.WithCaller(ctx, api.Caller{Namespace: r.namespace, User: auditUser}), 2*lookupTimeout)
	defer cancel()
	if hidden {
		if err := s.compareDNS(ctx, key); err != nil {
			return outdated, err
		}
	}
	if err := s.dropIfLost(ctx, key, served.Pin); err != nil {
		return outdated, err
	}
	r.options.Origins = nil // an unreachable one would delay the check
	begun := s.deps.Wall().UTC()
	if !begun.After(served.Resolved) { // another peer's clock is ahead
		begun = served.Resolved.Add(time.Nanosecond)
	}
	found, err := s.deps.resolve(ctx, &r)
	current := found.siteVersion(begun)
	if err != nil || current.Cid == served.Cid && current.Alias == served.Alias || served.outranks(current) {
		return outdated, err
	}
	return served.Cid, s.deps.storeShared(ctx, key, current)
}

// dropIfLost forgets a shared version whose pin has no copy, as after it was removed and added with a lower limit.
func (s *Sites) dropIfLost(ctx context.Context, key followKey, pin api.Cid) error {
	if !pin.Defined() {
		return nil
	}
	have, err := s.deps.copiesOfPin(ctx, pin)
	if err != nil || have.Possible() > 0 {
		return err
	}
	_, err = s.deps.update(ctx, key.namespace, key.name, func(r *record) {
		if r.Shared.Pin == pin {
			r.Shared = siteVersion{}
		}
	})
	return err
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
