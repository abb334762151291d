package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/observe/drift"
)

// clusterSource is the source of a value that a peer has from the cluster.
const clusterSource = "cluster"

// Combined is what a peer uses: its own settings, and the cluster's where it has none. It is immutable.
type Combined struct {
	Config config.Config

	stored    Stored
	lines     map[string]config.Line
	overrides map[string]drift.Override
	conflicts map[string]error    // why a value of the cluster is left out
	defaults  map[string][]string // see drift.Status
}

// Combine adds the cluster's values to a peer's valid settings. sources says where those came from, and may be
// nil. A value that would make the result invalid is left out.
func Combine(own config.Config, sources map[string]string, stored Stored) *Combined {
	c := &Combined{Config: own, stored: stored, lines: linesOf(own), overrides: map[string]drift.Override{}, conflicts: map[string]error{}}
	reasons := ownKeys(own, sources)
	c.defaults = map[string][]string{}
	for _, r := range rowsFor(own) {
		if r.public && reasons[r.key] == "" {
			c.defaults[r.key] = c.List(r.key)
		}
	}
	wanted := slices.DeleteFunc(rowsFor(own), func(r row) bool { return stored.values[r.key] == "" || reasons[r.key] != "" })
	for _, r := range wanted {
		next := c.Config
		for _, other := range wanted {
			if other.assign != nil && (other.key == r.key || other.key == r.needs) {
				other.assign(&next, &stored.parsed.config)
			}
		}
		if err := errors.Join(next.Validate()...); err != nil {
			reasons[r.key], c.conflicts[r.key] = fmt.Sprintf("the cluster's value conflicts with the peer's settings: %.300s", err), err
			if r.approach != nil {
				r.approach(&c.Config)
				c.lines[r.key] = linesOf(c.Config)[r.key]
			}
			continue
		}
		line := stored.parsed.lines[r.key]
		line.Source = clusterSource
		c.Config, c.lines[r.key] = next, line
	}
	for key, reason := range reasons {
		o := drift.Override{Value: shown(c.lines[key]), Reason: reason, Intended: slices.Contains(own.MayDiffer, key)}
		if stored.values[key] != "" {
			o.Differs = o.Value != shown(stored.parsed.lines[key]) || key == UsersKey && !maps.Equal(own.Users, stored.parsed.config.Users)
		}
		c.overrides[key] = o
	}
	return c
}

// ownKeys returns the source of each cluster-wide setting that a peer sets itself, even to the default.
func ownKeys(own config.Config, sources map[string]string) map[string]string {
	found, lines, defaults := map[string]string{}, linesOf(own), linesOf(config.New())
	for _, r := range rowsFor(own) {
		switch source := sources[r.key]; {
		case r.key == UsersKey && len(own.Users) == 0 && NeedsClusterUsers(own):
		// An empty list of users opens the APIs, so it wins only if it is declared to be intended.
		case source != "" && source != "default" && (r.key != UsersKey || len(own.Users) > 0 || slices.Contains(own.MayDiffer, UsersKey)):
			found[r.key] = source
		case source != "default" && shown(lines[r.key]) != shown(defaults[r.key]): // a data directory can have other defaults
			found[r.key] = "set on the peer"
		case r.key == UsersKey && own.ClientCA != "":
			found[r.key] = "http.client_ca admits only certificates without http.cluster_users"
		}
	}
	return found
}

// NeedsClusterUsers reports whether http.cluster_users is set.
func NeedsClusterUsers(c config.Config) bool {
	c.Users, c.ClientCA = nil, ""
	return c.Restrictions().Credentials
}

// Revision identifies the state of the records that c includes.
func (c *Combined) Revision() uint64 { return c.stored.revision }

// List returns the value in use of a setting that is a list. The caller must not change it.
func (c *Combined) List(key string) []string {
	list, _ := c.lines[key].Value.([]string)
	return list
}

// FromCluster returns a setting, and whether its value is the cluster's.
func (c *Combined) FromCluster(key string) (config.Line, bool) {
	return c.lines[key], c.lines[key].Source == clusterSource
}

// Overrides reports whether the peer ignores the cluster's value of a setting, or would if there were one.
func (c *Combined) Overrides(key string) bool { return c.overrides[key].Reason != "" }

// Origin reports whether the cluster's value of a list of origins is in use and has origin, and which
// namespaces have it.
func (c *Combined) Origin(key, origin string) (all bool, namespaces []string) {
	_, inUse := c.FromCluster(key)
	return inUse && slices.Contains(c.List(key), origin), c.stored.namespaces[allowedOrigin{key, origin}]
}

// Warnings names the cluster's values that this peer does not use.
func (c *Combined) Warnings() (out []string) {
	for _, r := range table {
		if o := c.overrides[r.key]; o.Differs {
			out = append(out, fmt.Sprintf("%s: this peer uses its own value %q (%s), not the cluster's %q",
				r.key, o.Value, o.Reason, shown(c.stored.parsed.lines[r.key])))
		}
	}
	return out
}

// Report returns what the peer self tells the leader about its settings.
func (c *Combined) Report(self peer.ID, clusterID string) map[string]string {
	values := c.Config.Shared()
	for key := range c.stored.values { // the peer itself compares these, so a change in progress raises no alert
		delete(values, key)
	}
	status := drift.Status{Peer: self.String(), Revision: c.Revision(), Overrides: c.overrides, Defaults: c.defaults}
	if _, compared := values[UsersKey]; compared {
		status.Passwords = drift.Checksums(c.Config.Users, clusterID)
		status.Hashed = slices.DeleteFunc(slices.Sorted(maps.Keys(c.Config.Users)), func(user string) bool { return !isHash(c.Config.Users[user]) })
	}
	return status.AddTo(values)
}
