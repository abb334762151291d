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

// reloading is what a running peer takes from its settings when they are read
// again.
type reloading struct {
	level  *slog.LevelVar // nil: fixed
	logger *slog.Logger
	secret []byte // of the cluster

	mu          sync.Mutex
	current     config.Config
	sources     map[string]string       // where the values of current came from, by key
	guard       *httpserver.Guard       // nil: nothing listens yet
	certificate *httpserver.Certificate // nil: no TLS
	problem     error                   // why the last ones are not in use; nil: they are
}

// serve says whom to tell of new settings.
func (r *reloading) serve(guard *httpserver.Guard, certificate *httpserver.Certificate) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.guard, r.certificate = guard, certificate
}

// Reload has the peer read its settings again. It may be called at any time.
func (d *Daemon) Reload(load func() (config.Config, error)) { d.settings.reload(load) }

// reload takes over what can change while the peer runs: the users, the names
// that it answers to, the files of the TLS certificate and of the authorities of
// clients, and the level of the log.
// What cannot be used changes nothing, and is an alert until the next reload.
func (r *reloading) reload(load func() (config.Config, error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next, err := load()
	if err == nil {
		err = r.takeOver(next)
	}
	r.problem = err
	if err != nil {
		r.logger.Error("the settings were not reloaded, those before stay in use", "err", err)
	}
}

func (r *reloading) takeOver(next config.Config) error {
	old := r.current
	merged := old
	merged.Users, merged.AllowedHosts, merged.TLSCert, merged.TLSKey, merged.ClientCA, merged.LogLevel = next.Users, next.AllowedHosts, next.TLSCert, next.TLSKey, next.ClientCA, next.LogLevel
	// The listeners stay as they are: what is right with other ones may not be with these.
	if err := errors.Join(merged.Validate()...); err != nil {
		return err
	}
	if (old.TLSCert == "") != (next.TLSCert == "") {
		return errors.New("TLS is turned on and off by a restart only")
	}
	who, err := access(merged, r.secret)
	if err != nil {
		return err
	}
	if r.certificate != nil {
		if err := r.certificate.Reload(next.TLSCert, next.TLSKey); err != nil {
			return err
		}
	}
	if r.guard != nil {
		r.guard.Set(who)
	}
	if r.level != nil {
		r.level.Set(ParseLevel(merged.LogLevel))
	}
	r.current = merged
	r.logger.Info("settings reloaded", "changed", config.Changes(old, merged), "need_a_restart", config.Changes(merged, next), "users", len(merged.Users))
	return nil
}

// Conditions tells of settings that could not be taken over.
func (r *reloading) Conditions() []api.Condition {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.problem == nil {
		return nil
	}
	return []api.Condition{{Name: api.AlertSettings, Message: fmt.Sprintf(
		"the settings were not reloaded, those before stay in use: %v. Correct them and reload again (SIGHUP)", r.problem)}}
}
