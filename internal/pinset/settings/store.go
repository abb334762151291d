package settings

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
)

// The names of the records. All values of the cluster's record are in its secret, so that one write changes
// them together and no export has them.
const (
	clusterRecord   = "cluster"
	namespaceRecord = "origins"
)

// Kind is the kind of both records. Its name is also the kind of change that an import asks about.
var Kind = records.Kind[Values]{Name: managed.SettingsKind, Limit: 1, Check: func(saved records.Entry[Values]) error {
	if saved.Namespace == records.ClusterWide || saved.Name != namespaceRecord {
		return errors.New("only the origins of a namespace can be imported")
	}
	_, err := Values{}.changed(saved.Namespace, api.SettingsChange{Set: saved.Value})
	return err
}}

// Pinset is this peer's replica of the pinset.
type Pinset interface {
	RecordRevision(kind string) (uint64, error)
	Namespace(name string) (api.Namespace, bool)
	APIToken(id string) (api.StoredToken, bool, error)
}

// Store reads and writes the records.
type Store struct {
	records records.Store[Values]
	closed  records.Store[struct{}]
	pinset  Pinset
}

// NewStore returns the Store in a table.
func NewStore(table records.Table, pinset Pinset) Store {
	return Store{Kind.In(table), records.Kind[struct{}]{Name: managed.ClosedAccessKind}.In(table), pinset}
}

// ClosedBeforeRestore returns the settings that closed the cluster of a restored backup, and were open in this one.
func (s Store) ClosedBeforeRestore() (keys []string) {
	for _, key := range []string{managed.ClosedByUsers, managed.ClosedByPrivacy, managed.ClosedByGatewayAuth} {
		if _, err := s.closed.Get(records.ClusterWide, key); err == nil { // an unreadable pinset has its own alert
			keys = append(keys, key)
		}
	}
	return keys
}

// settleUsers records that the operator has decided about the users since a restore.
func (s Store) settleUsers(ctx context.Context) error {
	if !slices.Contains(s.ClosedBeforeRestore(), managed.ClosedByUsers) {
		return nil
	}
	if err := s.closed.Remove(ctx, records.ClusterWide, managed.ClosedByUsers); !errors.Is(err, api.ErrNotFound) {
		return err
	}
	return nil
}

// read returns the record of a namespace, or of the cluster. A missing one has no values.
func (s Store) read(namespace string) (records.Entry[Values], error) {
	name := namespaceRecord
	if namespace == records.ClusterWide {
		name = clusterRecord
	}
	entry, secret, err := s.records.Secret(namespace, name)
	if errors.Is(err, api.ErrNotFound) {
		return entry, nil
	}
	if err == nil && namespace == records.ClusterWide && json.Unmarshal(secret, &entry.Value) != nil {
		err = api.Errorf(api.CodeInternal, "the stored settings are invalid; stop this peer and run 'cluster-service state check'")
	}
	return entry, err
}

// write replaces a record that still has entry.Revision.
func (s Store) write(ctx context.Context, entry records.Entry[Values]) error {
	if len(entry.Value) == 0 {
		return s.records.RemoveEntry(ctx, entry)
	}
	if entry.Namespace != records.ClusterWide {
		return s.records.Put(ctx, entry)
	}
	secret, err := json.Marshal(entry.Value)
	if err != nil {
		return err
	}
	entry.Value = Values{}
	return s.records.PutSecret(ctx, entry, secret)
}

// Stored is an immutable copy of all records. The zero value has no settings.
type Stored struct {
	revision   uint64
	values     Values
	parsed     parsedValues
	namespaces map[allowedOrigin][]string
}

type allowedOrigin struct{ key, origin string }

// Load reads this peer's replica, which needs no leader.
func (s Store) Load(ctx context.Context) (stored Stored, err error) {
	// The revision is read first, so that the values are at least as new.
	if stored.revision, err = s.pinset.RecordRevision(Kind.Name); err != nil || stored.revision == 0 {
		return stored, err
	}
	cluster, err := s.read(records.ClusterWide)
	if err != nil {
		return stored, err
	}
	if stored.parsed, err = parseValues(cluster.Value); err != nil {
		return stored, err
	}
	stored.values, stored.namespaces = cluster.Value, map[allowedOrigin][]string{}
	entries, err := s.records.List(ctx, api.AllNamespaces)
	for _, entry := range entries {
		for key, list := range entry.Value {
			for _, origin := range syntax.List(list) {
				at := allowedOrigin{key, origin}
				stored.namespaces[at] = append(stored.namespaces[at], entry.Namespace)
			}
		}
	}
	return stored, err
}

// reloadInterval is how soon a failed Load is repeated.
const reloadInterval = 10 * time.Second

// Changes yields the revision of the records, as records.Store.Changes does.
func (s Store) Changes(ctx context.Context) iter.Seq[uint64] {
	return s.records.Changes(ctx, reloadInterval)
}
