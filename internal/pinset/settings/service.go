package settings

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/observe/drift"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

const (
	confirmTimeout = 2 * time.Second // how long a change waits for the peers' reports
	confirmPoll    = 20 * time.Millisecond
	maxAttempts    = 20 // of a change that others overtake
)

// Cluster acts for the caller in the context.
type Cluster interface {
	Barrier(context.Context) error
	RecordAudit(ctx context.Context, action, detail string) error
}

// Service reads and changes the settings on the leader.
type Service struct {
	Store   Store
	Cluster Cluster
	Members func() map[peer.ID]string // their names
	Reports drift.Source
	// Preview returns what this peer would use if the cluster had other values.
	Preview func(Stored) *Combined
	// EndGrants removes the webhooks, download links and upload URLs of a user. It may be nil.
	EndGrants func(ctx context.Context, user string) error
}

// Bindings returns the operations.
func (s Service) Bindings() []operation.Binding {
	return []operation.Binding{ops.Settings.Bind(s.get), ops.ChangeSettings.Bind(s.change)}
}

// current reads the latest record of a namespace, or of the cluster.
func (s Service) current(ctx context.Context, namespace string) (records.Entry[Values], error) {
	if err := s.Cluster.Barrier(ctx); err != nil {
		return records.Entry[Values]{}, err
	}
	switch _, exists := s.Store.pinset.Namespace(namespace); {
	case namespace == api.AllNamespaces:
		namespace = records.ClusterWide
	case !exists && namespace != records.ClusterWide && namespace != api.DefaultNamespace:
		return records.Entry[Values]{}, api.Errorf(api.CodeNotFound, "namespace %q does not exist; see 'cluster-ctl namespace ls'", namespace)
	}
	return s.Store.read(namespace)
}

func (s Service) get(ctx context.Context, namespace string) (api.Settings, error) {
	entry, err := s.current(ctx, namespace)
	if err != nil {
		return api.Settings{}, err
	}
	return s.describe(ctx, entry, 0)
}

func (s Service) change(ctx context.Context, req ops.SettingsRequest) (api.Settings, error) {
	change, err := req.Decode()
	if err == nil && slices.ContainsFunc(keysIn(change), isAboutUsers) {
		err = s.checkMayChangeUsers(caller.Of(ctx))
	}
	if err != nil {
		return api.Settings{}, err
	}
	var entry records.Entry[Values]
	for range maxAttempts {
		if entry, err = s.attempt(ctx, req.Namespace, change); !errors.Is(err, api.ErrConflict) {
			break
		}
	}
	if err == nil && slices.ContainsFunc(keysIn(change), isAboutUsers) {
		err = s.Store.settleUsers(ctx)
	}
	if err != nil {
		return api.Settings{}, err
	}
	unaudited := s.audit(ctx, entry, change)
	out, err := s.describe(ctx, entry, confirmTimeout)
	if unaudited != nil {
		out.Warning = "the audit log has this change, but perhaps not its values: " + unaudited.Error()
	}
	return out, err
}

// attempt stores a change, or fails with conflict if another one came first.
func (s Service) attempt(ctx context.Context, namespace string, change api.SettingsChange) (records.Entry[Values], error) {
	entry, err := s.current(ctx, namespace)
	if err != nil {
		return entry, err
	}
	old := entry.Value
	if entry.Value, err = old.changed(entry.Namespace, change); err != nil || maps.Equal(old, entry.Value) {
		return entry, err
	}
	if err := s.checkUsable(entry.Value, change); err != nil {
		return entry, err
	}
	if old[UsersKey] != "" && entry.Value[UsersKey] == "" {
		if err := s.checkUsersUnused(); err != nil {
			return entry, err
		}
	}
	if err := s.endGrantsOfRemoved(ctx, old, entry.Value); err != nil {
		return entry, err
	}
	return entry, s.Store.write(ctx, entry)
}

// checkUsable refuses values that are valid alone, but would break what works in this cluster.
func (s Service) checkUsable(values Values, change api.SettingsChange) error {
	parsed, err := parseValues(values)
	if err != nil {
		return err
	}
	if least, peers := parsed.config.ReplicationMin, len(s.Members()); change.Set["replication.min"] != "" && least > peers {
		return invalid("replication.min: new pins would fail, because %d copies need more peers than the cluster's %d; add peers first", least, peers)
	}
	// Peers usually share the settings that this one conflicts with, and would all drop the entire list.
	if change.Set[gatewayURLsKey] != "" {
		if err := s.Preview(Stored{values: values, parsed: parsed}).conflicts[gatewayURLsKey]; err != nil {
			return invalid("%w", err)
		}
	}
	return nil
}

// checkMayChangeUsers refuses a token that expires, because a password does not.
func (s Service) checkMayChangeUsers(by api.Caller) error {
	if by.Token == "" {
		return nil
	}
	token, found, err := s.Store.pinset.APIToken(by.Token)
	if err == nil && (!found || !token.ExpiresAt.IsZero()) {
		err = api.Errorf(api.CodeForbidden, "a token that expires cannot change %s; use a password, or an admin token without an expiry", UsersKey)
	}
	return err
}

// checkUsersUnused fails unless every member is known to ignore the cluster's users.
func (s Service) checkUsersUnused() error {
	var names []string
	statuses := drift.Statuses(s.Reports)
	for id, name := range s.Members() {
		if _, own := statuses[id.String()].Overrides[UsersKey]; !own {
			names = append(names, cmp.Or(name, id.String()))
		}
	}
	if slices.Sort(names); len(names) > 0 {
		return invalid("without %s, the APIs of %.300s could be open to everyone or to no one; remove one user with the key %sNAME, "+
			"or first start every peer with users of its own", UsersKey, strings.Join(names, ", "), userPrefix)
	}
	return nil
}

// audit records the keys and values of a change. The write itself has recorded only who made it.
func (s Service) audit(ctx context.Context, entry records.Entry[Values], change api.SettingsChange) error {
	parsed, err := parseValues(entry.Value)
	if err != nil {
		return err
	}
	by := caller.Of(ctx)
	by.Namespace = entry.Namespace
	for _, key := range keysIn(change) {
		action, detail := "config_set", key
		if slices.Contains(change.Unset, key) {
			action = "config_unset"
		} else if line, known := parsed.lines[key]; known {
			detail += "=" + shown(line)
		}
		if err := s.Cluster.RecordAudit(api.WithCaller(ctx, by), action, detail); err != nil {
			return err
		}
	}
	return nil
}

// describe lists the settings of a record, after waiting at most for wait until all peers have applied it.
func (s Service) describe(ctx context.Context, entry records.Entry[Values], wait time.Duration) (api.Settings, error) {
	revision, unread := s.Store.pinset.RecordRevision(Kind.Name)
	parsed, err := parseValues(entry.Value)
	if err := cmp.Or(unread, err); err != nil {
		return api.Settings{}, err
	}
	statuses := s.awaitStatuses(ctx, revision, wait)
	out := api.Settings{Namespace: entry.Namespace}
	for id, name := range s.Members() {
		if status, reported := statuses[id.String()]; !reported || status.Revision < revision {
			out.Pending = append(out.Pending, cmp.Or(name, id.String()))
		}
	}
	slices.Sort(out.Pending)
	for _, key := range keysOf(entry.Namespace) {
		setting := api.Setting{Key: key, Value: shown(parsed.lines[key]), Set: entry.Value[key] != ""}
		if !setting.Set && isPublic(key) {
			setting.Value = s.defaultInUse(key, statuses)
		}
		for _, status := range statuses {
			if o, own := status.Overrides[key]; own && entry.Namespace == records.ClusterWide {
				setting.Overrides = append(setting.Overrides, api.SettingOverride{PeerName: status.Name, Value: o.Value, Reason: o.Reason})
			}
		}
		slices.SortFunc(setting.Overrides, func(a, b api.SettingOverride) int { return cmp.Compare(a.PeerName, b.PeerName) })
		out.Settings = append(out.Settings, setting)
	}
	return out, nil
}

// defaultInUse returns the outside nodes or services that any peer uses by default. They depend on the peer's
// other settings, such as ipfs.public and ipfs.kubo_defaults.
func (s Service) defaultInUse(key string, statuses map[string]drift.Status) string {
	items := slices.Clone(s.Preview(Stored{}).defaults[key]) // this peer may not have reported yet
	for _, status := range statuses {
		items = append(items, status.Defaults[key]...)
	}
	return shown(config.Line{Key: key, Value: items})
}

func (s Service) awaitStatuses(ctx context.Context, revision uint64, wait time.Duration) map[string]drift.Status {
	for deadline := time.Now().Add(wait); ; {
		statuses, confirmed := drift.Statuses(s.Reports), 0
		for _, status := range statuses {
			if status.Revision >= revision {
				confirmed++
			}
		}
		if confirmed >= len(s.Members()) || !time.Now().Before(deadline) || !backoff.Sleep(ctx, confirmPoll) {
			return statuses
		}
	}
}
