package records

import (
	"cmp"
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Entry is a record with its decoded value.
type Entry[T any] struct {
	Namespace, Name string
	Value           T
	Revision        uint64 // 0 if the record does not exist
}

// Store holds the records of one kind. Reads use this peer's replica and check no rights. Writes work on
// any peer, act for the caller in the context, and are visible here when they return. They can fail with
// forbidden, invalid, too_large or over_quota, and with unsupported while the cluster's version is too old.
type Store[T any] struct {
	kind                    Kind[T]
	table                   Table
	putAction, removeAction string
}

// Audited returns a store whose writes have action in the audit log instead of KIND_put and KIND_remove.
// With an empty action they are not audited.
func (s Store[T]) Audited(action string) Store[T] {
	s.putAction, s.removeAction = action, action
	return s
}

func (s Store[T]) entry(current stored) (entry Entry[T], err error) {
	entry = Entry[T]{Namespace: current.Namespace, Name: current.Name, Revision: current.revision()}
	if entry.Revision == 0 {
		return entry, errNotFound(current.RecordKey)
	}
	entry.Value, err = s.kind.decode(current.Record)
	return entry, err
}

// Get returns a record. Errors: not_found.
func (s Store[T]) Get(namespace, name string) (Entry[T], error) {
	current, err := s.table.get(s.kind.key(namespace, name))
	if err != nil {
		return Entry[T]{}, err
	}
	return s.entry(current)
}

// Secret is like Get, and also returns the record's secret, if it has one.
func (s Store[T]) Secret(namespace, name string) (Entry[T], state.Secret, error) {
	record, secret, err := s.table.pinset.RecordSecret(s.kind.key(namespace, name))
	if err != nil {
		return Entry[T]{}, nil, err
	}
	entry, err := s.entry(stored{Record: record})
	return entry, secret, err
}

// List returns the records of a namespace, or of api.AllNamespaces, by namespace and name.
func (s Store[T]) List(ctx context.Context, namespace string) ([]Entry[T], error) {
	all, err := s.table.list(ctx, s.kind.Name, namespace)
	entries := make([]Entry[T], len(all))
	for i := range all {
		if entries[i], err = s.entry(all[i]); err != nil {
			return nil, err
		}
	}
	return entries, err
}

// Keys is like List without the values, so an invalid one does not make it fail.
func (s Store[T]) Keys(ctx context.Context, namespace string) ([]state.RecordKey, error) {
	all, err := s.table.list(ctx, s.kind.Name, namespace)
	keys := make([]state.RecordKey, len(all))
	for i := range all {
		keys[i] = all[i].RecordKey
	}
	return keys, err
}

// Put stores a record that still has entry.Revision, and otherwise fails with conflict. The record keeps
// its secret.
func (s Store[T]) Put(ctx context.Context, entry Entry[T]) error { return s.PutSecret(ctx, entry, nil) }

// PutSecret is like Put, and also replaces the record's secret.
func (s Store[T]) PutSecret(ctx context.Context, entry Entry[T], secret state.Secret) error {
	return s.table.retry(ctx, s.kind.key(entry.Namespace, entry.Name), func(current stored) error {
		if current.revision() != entry.Revision {
			return errChanged(current.RecordKey)
		}
		return s.write(ctx, current, entry.Value, secret)
	})
}

// Set creates a record or replaces its value.
func (s Store[T]) Set(ctx context.Context, namespace, name string, value T) error {
	return s.table.retry(ctx, s.kind.key(namespace, name), func(current stored) error { return s.write(ctx, current, value, nil) })
}

// Update stores and returns what change makes of a record's value. It calls change again if the record is
// changed concurrently. Errors: not_found, and those of change.
func (s Store[T]) Update(ctx context.Context, namespace, name string, change func(*T) error) (value T, err error) {
	err = s.table.retry(ctx, s.kind.key(namespace, name), func(current stored) error {
		entry, err := s.entry(current)
		if value = entry.Value; err == nil {
			err = change(&value)
		}
		if err != nil {
			return err
		}
		return s.write(ctx, current, value, nil)
	})
	return value, err
}

// Remove removes a record. Errors: not_found.
func (s Store[T]) Remove(ctx context.Context, namespace, name string) error {
	return s.table.Remove(ctx, s.kind.key(namespace, name), s.removeAction)
}

// RemoveEntry removes a record that still has entry.Revision, and otherwise fails with conflict.
func (s Store[T]) RemoveEntry(ctx context.Context, entry Entry[T]) error {
	return s.table.retry(ctx, s.kind.key(entry.Namespace, entry.Name), func(current stored) error {
		if current.revision() != entry.Revision {
			return errChanged(current.RecordKey)
		}
		return s.table.write(ctx, current, state.RecordChange{Remove: true, Action: s.removeAction}, s.kind.placement(entry.Value))
	})
}

func (s Store[T]) write(ctx context.Context, current stored, value T, secret state.Secret) error {
	text, err := s.kind.encode(value)
	if err == nil {
		err = state.Record{RecordKey: current.RecordKey, Value: text}.Validate()
	}
	if err == nil && current.revision() == 0 {
		err = s.table.checkMaxPins(ctx, current.RecordKey)
	}
	if err != nil {
		return err
	}
	change := state.RecordChange{Value: text, Secret: secret, Limit: cmp.Or(s.kind.Limit, DefaultLimit), Action: s.putAction}
	return s.table.write(ctx, current, change, s.kind.placement(value))
}

// changeInterval is the shortest time between two looks for a change, because every log entry prompts one.
const changeInterval = 100 * time.Millisecond

// Changes yields the kind's revision at once, soon after any of its records has changed, and at least once
// per interval, until ctx is cancelled. Only the interval reveals a change to the claim form.
func (s Store[T]) Changes(ctx context.Context, interval time.Duration) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		var seen uint64
		for due := time.Now(); ctx.Err() == nil; backoff.Sleep(ctx, changeInterval) {
			applied := s.table.pinset.Changed()
			revision, _ := s.table.pinset.RecordRevision(s.kind.Name) // the consumer's own read reports a failure
			if revision != seen || !time.Now().Before(due) {
				if !yield(revision) {
					return
				}
				seen, due = revision, time.Now().Add(interval)
			}
			select {
			case <-applied:
			case <-time.After(time.Until(due)):
			case <-ctx.Done():
			}
		}
	}
}
