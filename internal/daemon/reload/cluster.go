package reload

import (
	"context"
	"maps"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/settings"
)

// UsersMarker keeps across restarts whether the peer uses the cluster's users.
type UsersMarker interface {
	InUse() bool
	Save(inUse bool) error
}

// SetUsersMarker applies what marker has stored, and keeps it current. Call it after Attach, before the APIs listen.
func (s *Settings) SetUsersMarker(marker UsersMarker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.marker, s.hadUsers = marker, marker.InUse()
	s.combine()
}

// FollowNetwork passes the bootstrap list and the routers in use to apply: now, and after each change of any setting.
func (s *Settings) FollowNetwork(apply func(bootstrap, routers []string)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applyNetwork = apply
	s.publishNetwork(s.Combined())
}

// HoldNetwork sets whether FollowNetwork passes only the lists that the peer sets itself. It is for the time
// in which the cluster's values are unknown.
func (s *Settings) HoldNetwork(held bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.networkHeld = held
	s.publishNetwork(s.Combined())
}

func (s *Settings) publishNetwork(c *settings.Combined) {
	if s.applyNetwork == nil {
		return
	}
	used := c.Config.Network()
	if s.networkHeld && !c.Overrides("ipfs.bootstrap") {
		used.Bootstrap = nil
	}
	if s.networkHeld && !c.Overrides("ipfs.delegated_routers") {
		used.DelegatedRouters = nil
	}
	s.applyNetwork(used.Bootstrap, used.DelegatedRouters)
}

// Combined returns the settings in use, including the cluster-wide ones. It takes no lock.
func (s *Settings) Combined() *settings.Combined { return s.combined.Load() }

// Preview returns the settings that the peer would use with other cluster-wide ones.
func (s *Settings) Preview(cluster settings.Stored) *settings.Combined {
	s.mu.Lock()
	defer s.mu.Unlock()
	return settings.Combine(s.current, s.sources, cluster)
}

// LoadCluster applies the cluster-wide settings. Calls take turns, so that older values never replace newer ones.
func (s *Settings) LoadCluster(ctx context.Context, from settings.Store) error {
	s.loading <- struct{}{}
	defer func() { <-s.loading }()
	stored, err := from.Load(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cluster = stored
	if changed := s.combine(); len(changed) > 0 {
		s.logger.Info("cluster-wide settings applied", "changed", changed)
	}
	return nil
}

// combine applies a change to the cluster's values or to the sources, and returns the keys that it affects.
// The caller holds s.mu.
func (s *Settings) combine() (changed []string) {
	old, next := s.Combined(), settings.Combine(s.current, s.sources, s.cluster)
	if s.guard != nil {
		rules, expect := s.guard.Policy().Config, s.expectsUsers(next)
		if !maps.Equal(rules.Users, next.Config.Users) || rules.ExpectUsers != expect { // Set forgets the failed logins
			rules.Users, rules.ExpectUsers = next.Config.Users, expect
			s.guard.Set(rules)
		}
	}
	s.publish(next)
	return config.Changes(old.Config, next.Config)
}

// expectsUsers reports whether the APIs stay closed without users.
func (s *Settings) expectsUsers(next *settings.Combined) bool {
	return s.keepsClusterUsers(next) || settings.NeedsClusterUsers(next.Config)
}

// keepsClusterUsers is true from when the peer gets the cluster's users until it has a setting of its own. They can
// vanish meanwhile: with the pinset, or because the leader allowed their removal on an outdated report.
func (s *Settings) keepsClusterUsers(next *settings.Combined) bool {
	_, inUse := next.FromCluster(settings.UsersKey)
	return inUse || s.hadUsers && !next.Overrides(settings.UsersKey)
}

// publish makes next the settings in use. The caller holds s.mu.
func (s *Settings) publish(next *settings.Combined) {
	if s.hadUsers = s.keepsClusterUsers(next); s.marker != nil {
		if err := s.marker.Save(s.hadUsers); err != nil { // the next change or start tries again
			s.logger.Warn("cannot record whether this peer uses the cluster's users; check the data directory", "err", err)
		}
	}
	s.publishNetwork(next)
	s.combined.Store(next)
}
