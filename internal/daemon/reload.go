package daemon

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/httpserver"
)

// Settings holds the settings in use by a running peer.
type Settings struct {
	level  *slog.LevelVar // nil if the level is fixed
	logger *slog.Logger
	secret []byte // cluster secret

	mu          sync.Mutex
	current     config.Config
	sources     map[string]string       // source of each value in current, by key
	guard       *httpserver.Guard       // nil until the APIs listen
	certificate *httpserver.Certificate // nil without TLS
	err         error                   // error of the last reload
}

// Attach sets the HTTP components that Reload updates.
func (r *Settings) Attach(guard *httpserver.Guard, certificate *httpserver.Certificate) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.guard, r.certificate = guard, certificate
}

// Reload has the peer read its settings again. It may be called at any time.
func (d *Daemon) Reload(load func() (config.Config, error)) { d.settings.Reload(load) }

// Reload applies the settings that can change at run time: users, allowed hosts, the TLS
// certificate, the client CAs and the log level. Invalid settings change nothing and raise an alert
// until the next reload.
func (r *Settings) Reload(load func() (config.Config, error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next, err := load()
	if err == nil {
		err = r.apply(next)
	}
	r.err = err
	if err != nil {
		r.logger.Error("cannot reload the settings; the previous ones stay in use", "err", err)
	}
}

func (r *Settings) apply(next config.Config) error {
	old := r.current
	merged := old
	merged.Users, merged.AllowedHosts, merged.TLSCert, merged.TLSKey, merged.ClientCA, merged.LogLevel = next.Users, next.AllowedHosts, next.TLSCert, next.TLSKey, next.ClientCA, next.LogLevel
	// Validate against the current listeners, which a reload does not change.
	if err := errors.Join(merged.Validate()...); err != nil {
		return err
	}
	if (old.TLSCert == "") != (next.TLSCert == "") {
		return errors.New("turning TLS on or off requires a restart")
	}
	rules, err := Access(merged, r.secret)
	if err != nil {
		return err
	}
	if r.certificate != nil {
		if err := r.certificate.Reload(next.TLSCert, next.TLSKey); err != nil {
			return err
		}
	}
	if r.guard != nil {
		r.guard.Set(rules)
	}
	if r.level != nil {
		r.level.Set(ParseLevel(merged.LogLevel))
	}
	r.current = merged
	r.logger.Info("settings reloaded", "changed", config.Changes(old, merged), "need_a_restart", config.Changes(merged, next), "users", len(merged.Users))
	return nil
}

// Conditions returns an alert if the last reload failed.
func (r *Settings) Conditions() []api.Condition {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err == nil {
		return nil
	}
	return []api.Condition{{Name: api.AlertSettings, Message: fmt.Sprintf(
		"cannot reload the settings; the previous ones stay in use: %v. Correct them and reload again (SIGHUP)", r.err)}}
}
