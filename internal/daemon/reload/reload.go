package reload

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/settings"
	"github.com/holdfast-ipfs/holdfast/internal/util/logging"
)

// Settings holds the settings in use by a running peer.
type Settings struct {
	level  *slog.LevelVar // nil if the level is fixed
	logger *slog.Logger
	secret []byte // cluster secret

	combined atomic.Pointer[settings.Combined] // current with cluster
	loading  chan struct{}                     // held by LoadCluster

	mu          sync.Mutex
	cluster     settings.Stored
	hadUsers    bool        // see keepsClusterUsers
	marker      UsersMarker // stores hadUsers; may be nil
	current     config.Config
	sources     map[string]string       // source of each value in current, by key
	guard       *auth.Authenticator     // nil until the APIs listen
	certificate *httpserver.Certificate // nil without TLS
	err         error                   // error of the last reload

	applyNetwork func(bootstrap, routers []string) // nil without an embedded node
	networkHeld  bool                              // see HoldNetwork
}

// New returns the settings of a peer that starts with c. sources says where each value came from,
// and secret is the cluster secret. level and sources may be nil.
func New(c config.Config, sources map[string]string, secret []byte, level *slog.LevelVar, logger *slog.Logger) *Settings {
	s := &Settings{level: level, logger: logger, secret: secret, current: c, sources: sources, loading: make(chan struct{}, 1)}
	s.combined.Store(settings.Combine(c, sources, s.cluster))
	return s
}

// Attach sets the HTTP components that Reload updates.
func (s *Settings) Attach(guard *auth.Authenticator, certificate *httpserver.Certificate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.guard, s.certificate = guard, certificate
}

// Reload applies the users, allowed hosts, trusted proxies, TLS certificate, client CAs and log level; other
// settings need a restart. Invalid settings change nothing and raise an alert until the next reload.
func (s *Settings) Reload(load func() (config.Config, error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next, err := load()
	if err == nil {
		err = s.apply(next)
	}
	s.err = err
	if err != nil {
		s.logger.Error("cannot reload the settings; the previous ones stay in use", "err", err)
	}
}

func (s *Settings) apply(next config.Config) error {
	old := s.current
	merged := old
	merged.Users, merged.AllowedHosts, merged.LogLevel = next.Users, next.AllowedHosts, next.LogLevel
	merged.TLSCert, merged.TLSKey, merged.ClientCA = next.TLSCert, next.TLSKey, next.ClientCA
	merged.TrustedProxies = next.TrustedProxies
	// Validate against the current listeners, which a reload does not change.
	if err := errors.Join(merged.Validate()...); err != nil {
		return err
	}
	if (old.TLSCert == "") != (next.TLSCert == "") {
		return errors.New("turning TLS on or off requires a restart")
	}
	sources := maps.Clone(s.sources)
	if len(old.Users) > 0 && len(merged.Users) == 0 { // the cluster's users take over at once, not after RecordSources
		delete(sources, settings.UsersKey)
	}
	combined := settings.Combine(merged, sources, s.cluster)
	rules, err := Access(combined.Config, s.secret)
	if err != nil {
		return err
	}
	if s.certificate != nil {
		if err := s.certificate.Reload(next.TLSCert, next.TLSKey); err != nil {
			return err
		}
	}
	if s.guard != nil {
		rules.ExpectUsers = s.expectsUsers(combined)
		s.guard.Set(rules)
	}
	if s.level != nil {
		s.level.Set(logging.ParseLevel(merged.LogLevel))
	}
	s.current, s.sources = merged, sources
	s.publish(combined)
	s.logger.Info("settings reloaded",
		"changed", config.Changes(old, merged), "need_a_restart", config.Changes(merged, next), "users", len(merged.Users))
	return nil
}

// Conditions returns an alert if the last reload failed.
func (s *Settings) Conditions() []api.Condition {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertSettings, Detail: fmt.Sprintf(
		"cannot reload the settings; the previous ones stay in use: %v", s.err)})
}

// Access builds the authentication rules of the HTTP APIs from the settings. Access tokens are
// signed with the cluster secret, so every peer accepts them.
func Access(c config.Config, secret []byte) (auth.Config, error) {
	a := auth.Config{Users: c.Users, Hosts: c.AllowedHosts, TokenKey: secret, Insecure: c.Insecure}
	a.ExpectUsers = settings.NeedsClusterUsers(c)
	var err error
	if a.Proxies, err = c.ProxyRanges(); err != nil {
		return a, err
	}
	if c.ClientCA != "" {
		if a.Clients, err = auth.LoadClientCAs(c.ClientCA); err != nil {
			return a, fmt.Errorf("load the certificates in http.client_ca: %w", err)
		}
	}
	return a, nil
}

// InUse returns the peer's own settings, including reloaded ones, and their sources.
func (s *Settings) InUse() (config.Config, map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current, maps.Clone(s.sources)
}

// RecordSources records where the settings in use came from. A loaded value that is not in use,
// because it needs a restart or was rejected, keeps its previous source.
func (s *Settings) RecordSources(loaded config.Effective) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sources == nil {
		s.sources = map[string]string{}
	}
	unused := config.Changes(s.current, loaded.Config)
	for _, line := range loaded.Lines() {
		if !slices.Contains(unused, line.Key) {
			s.sources[line.Key] = line.Source
		}
	}
	s.combine()
}

// Describe returns the settings in use, for the admin socket.
func (s *Settings) Describe() admin.Settings {
	s.mu.Lock()
	defer s.mu.Unlock()
	lines, changed := config.Effective{Config: s.current}.Lines(), config.Changes(config.New(), s.current)
	for i, line := range lines {
		if stored, inUse := s.Combined().FromCluster(line.Key); inUse {
			lines[i] = stored
		} else if source, known := s.sources[line.Key]; known {
			lines[i].Source = source
		} else if slices.Contains(changed, line.Key) {
			lines[i].Source = "program" // set by the program that embeds the peer
		}
	}
	return admin.Settings{Lines: lines, Warnings: append(s.Combined().Config.Warnings(), s.Combined().Warnings()...)}
}
