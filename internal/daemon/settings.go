package daemon

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/reload"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/settings"
	"github.com/holdfast-ipfs/holdfast/internal/replica/factors"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/monitor"
)

func (d *Daemon) settingsStore() settings.Store { return settings.NewStore(d.records(), d.state) }

func (d *Daemon) settingsOperations() []operation.Binding {
	return settings.Service{Store: d.settingsStore(), Cluster: d.cluster, Members: d.namedMembers, Reports: d.monitor.EachSettings,
		Preview: d.settings.Preview, EndGrants: d.endGrants}.Bindings()
}

// loadSettings applies the cluster-wide settings in this peer's pinset.
func (d *Daemon) loadSettings(ctx context.Context) error {
	if err := d.settings.LoadCluster(ctx, d.settingsStore()); err != nil {
		return fmt.Errorf("read the cluster-wide settings: %w", err)
	}
	return nil
}

// followSettings applies each change, and tells the leader at once, where the request waits for that.
func (d *Daemon) followSettings(ctx context.Context) {
	var loaded bool
	for revision := range d.settingsStore().Changes(ctx) {
		var err error
		if changed := revision != d.settings.Combined().Revision(); changed || !loaded {
			if err = d.loadSettings(ctx); err == nil && changed {
				reporting, cancel := context.WithTimeout(ctx, time.Second)
				_ = d.monitor.Report(reporting) // the periodic report follows
				cancel()
			}
		}
		loaded = err == nil
		worker.Report(ctx, err)
	}
}

// usersWait is how long a starting peer tries to learn whether the cluster's passwords have changed.
const usersWait = 10 * time.Second

// awaitSettings applies the latest settings before the APIs open. Without a leader, those in the pinset apply.
func (d *Daemon) awaitSettings(ctx context.Context, failed <-chan error) error {
	if d.auth == nil { // a simulated peer without APIs
		return nil
	}
	d.setStage("getting the cluster-wide settings")
	for deadline := time.Now().Add(usersWait); ; {
		_, hasLeader := d.log.Leader()
		current := (d.state.Version() >= api.SettingsSince || d.mayLackUsers()) && d.caughtUp(ctx)
		// Open APIs wait too, because the pinset may be older than the cluster's first password.
		open := !d.auth.Policy().Required() && !d.settings.Combined().Overrides(settings.UsersKey)
		retry := (d.usesClusterUsers() || open && hasLeader) && d.state.Version() >= api.SettingsSince &&
			d.membership.Outside() == nil && time.Now().Before(deadline)
		done := current || !retry && !d.mayLackUsers() // decided first, so that what is loaded is at least as new
		if err := d.loadSettings(ctx); err != nil || done {
			d.usersConfirmed.Store(err == nil && (current || !d.usesClusterUsers()))
			d.usersAwaited.Store(err == nil)
			return err
		}
		select {
		case err := <-failed:
			return err
		default:
		}
		if !backoff.Sleep(ctx, catchUpPoll) {
			return ctx.Err()
		}
	}
}

// caughtUp reports whether the pinset has every write that was acknowledged before the call.
func (d *Daemon) caughtUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, leaderContactTime)
	defer cancel()
	_, known := d.log.Leader()
	return known && d.barrier(ctx) == nil
}

// confirmUsers goes on where awaitSettings has given up, until the passwords in use are known to be the cluster's.
func (d *Daemon) confirmUsers(ctx context.Context) error {
	for d.auth != nil && !d.usersConfirmed.Load() && backoff.Sleep(ctx, catchUpPoll) {
		d.usersConfirmed.Store(d.caughtUp(ctx) && d.loadSettings(ctx) == nil) // followSettings reports a failure
	}
	<-ctx.Done()
	return nil
}

// usersMayBeOutdated reports whether the cluster may have withdrawn passwords that this peer still has: it has
// not caught up since its start, or has lost contact with the leader. They still work for diagnostics, which show why.
func (d *Daemon) usersMayBeOutdated(diagnostics bool) bool {
	switch {
	case !d.usesClusterUsers():
		return false
	case !d.usersAwaited.Load(): // the log may not be open yet
		return true
	case diagnostics:
		return false
	}
	leader, _ := d.log.Leader()
	return leader != d.ID() && (!d.usersConfirmed.Load() || staleness(d.log) > auth.MaxStaleness)
}

func (d *Daemon) usesClusterUsers() bool {
	return d.auth.Policy().ExpectUsers && !d.settings.Combined().Overrides(settings.UsersKey)
}

// requiresUsers implements join.Access.Users.
func (d *Daemon) requiresUsers() (required, confirmed bool) {
	c := d.settings.Combined()
	return c.Config.Restrictions().Credentials || d.auth != nil && d.auth.Policy().Required(), c.Overrides(settings.UsersKey)
}

// mayLackUsers reports whether the APIs would open without credentials, or with passwords of long ago, on a
// pinset that is still being filled after a join or a loss.
func (d *Daemon) mayLackUsers() bool {
	switch _, listed, _ := d.state.Member(d.ID()); {
	case d.membership.Outside() != nil:
		return false
	case d.usesClusterUsers():
		return !listed || d.emptyPinset
	default:
		return (!listed || d.corruptPinset != "") && !d.auth.Policy().Required()
	}
}

// storedOrigins returns the origins that the cluster and its namespaces have for an API.
func (d *Daemon) storedOrigins(name string) httpserver.StoredOrigins {
	key := name + ".origins"
	return func(origin string) (bool, []string) { return d.settings.Combined().Origin(key, origin) }
}

// followGatewayURLs returns a handler that is built at the first request, and again after ipfs.gateway_urls changes.
func (d *Daemon) followGatewayURLs(build func() http.Handler) http.Handler {
	type built struct {
		http.Handler
		urls []string
	}
	var last atomic.Pointer[built]
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		current, urls := last.Load(), d.settings.Combined().Config.GatewayURLs
		if current == nil || !slices.Equal(current.urls, urls) {
			current = &built{build(), urls}
			last.Store(current)
		}
		current.ServeHTTP(w, r)
	})
}

// monitorWithDefaults gives the cluster the current replication defaults with its failure detector.
type monitorWithDefaults struct {
	*monitor.Monitor
	settings *reload.Settings
}

var _ factors.Source = monitorWithDefaults{}

func (m monitorWithDefaults) DefaultFactors() (lo, hi int) {
	c := &m.settings.Combined().Config
	return c.ReplicationMin, c.ReplicationMax
}

// repairLimits gives the cluster the current settings of repair.
type repairLimits struct{ settings *reload.Settings }

func (r repairLimits) Current() pacing.Limits {
	c := &r.settings.Combined().Config
	return pacing.Limits{BelowMinGrace: c.BelowMinGrace, BelowMaxGrace: c.BelowMaxGrace, Pins: c.RepairRate, Bytes: uint64(c.RepairBytes)}.WithDefaults()
}
