package reload

import (
	"context"
	"maps"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/settings"
)

// Combined returns the settings in use, including the cluster-wide ones. It takes no lock.
func (s *Settings) Combined() *settings.Combined { return s.combined.Load() }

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
	if s.guard != nil && !maps.Equal(old.Config.Users, next.Config.Users) { // Set forgets the failed logins
		rules := s.guard.Policy().Config
		rules.Users = next.Config.Users
		// The leader refuses to remove users that a peer relies on, but its reports can be seconds old.
		if _, inUse := old.FromCluster(settings.UsersKey); inUse && len(rules.Users) == 0 {
			rules.ExpectUsers = true
		}
		s.guard.Set(rules)
	}
	s.combined.Store(next)
	return config.Changes(old.Config, next.Config)
}
