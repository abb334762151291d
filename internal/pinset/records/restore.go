package records

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Restorer is a Kind of any type.
type Restorer interface {
	name() string
	check(saved state.Record) error
	restoreClaim(current state.Record, saved *api.Claim, now time.Time)
	restore(current stored, saved state.Record) (value string, placement api.PinOptions, err error)
}

// Restorers are the kinds whose values an import checks and merges. It copies those of other kinds.
type Restorers []Restorer

func (r Restorers) of(kind string) Restorer {
	for _, restorer := range r {
		if restorer.name() == kind {
			return restorer
		}
	}
	return nil
}

// Check returns an error with code invalid if an exported record does not have its kind's type or fails its Check.
func (r Restorers) Check(saved state.Record) error {
	if kind := r.of(saved.Kind); kind != nil {
		return kind.check(saved)
	}
	return nil
}

// OwnerOf returns the record of a kind that has made a claim. The key of such a claim, which users cannot choose,
// begins with the kind, and its metadata has the record's name.
func OwnerOf(claim api.Claim, kind string) (owner state.RecordKey, found bool) {
	if !strings.HasPrefix(claim.ID.Key, kind) {
		return owner, false
	}
	name, found := claim.Options.Metadata["holdfast-"+kind]
	return state.RecordKey{Kind: kind, Namespace: claim.Namespace, Name: name}, found
}

// RestoreClaim applies Kind.RestoreClaim, and reports whether the cluster has a record that owns the claim.
func (t Table) RestoreClaim(saved *api.Claim, kinds Restorers, now time.Time) (owned bool, _ error) {
	for _, kind := range kinds {
		if owner, found := OwnerOf(*saved, kind.name()); found {
			current, err := t.get(owner)
			kind.restoreClaim(current.Record, saved, now)
			return current.revision() != 0, err
		}
	}
	return false, nil
}

func (k Kind[T]) restoreClaim(current state.Record, saved *api.Claim, now time.Time) {
	if value, err := k.decode(current); err == nil && k.RestoreClaim != nil {
		k.RestoreClaim(value, saved, now)
	}
}

func (k Kind[T]) name() string { return k.Name }

func (k Kind[T]) check(saved state.Record) error {
	entry := Entry[T]{Namespace: saved.Namespace, Name: saved.Name}
	err := json.Unmarshal([]byte(saved.Value), &entry.Value)
	if err == nil && k.Check != nil {
		err = k.Check(entry)
	}
	if err != nil {
		return api.Errorf(api.CodeInvalid, "%s is invalid; correct it, or remove its line and use --part: %w", saved.RecordKey, err)
	}
	return nil
}

func (k Kind[T]) restore(current stored, saved state.Record) (string, api.PinOptions, error) {
	value, err := k.decode(saved)
	existing, unreadable := k.decode(current.Record) // also if there is none
	switch {
	case err != nil || unreadable != nil || saved.Value == current.Value:
		return saved.Value, k.placement(value), err
	case k.Restore == nil:
		return current.Value, k.placement(existing), nil
	}
	value = k.Restore(existing, value)
	text, err := k.encode(value)
	return text, k.placement(value), err
}

// Restore stores an exported record, and reports whether that changed anything. Only its kind knows how to
// merge it with an existing one without, say, lowering a sequence; by default the existing one stays.
func (t Table) Restore(ctx context.Context, saved state.Record, kinds Restorers) (changed bool, err error) {
	err = t.retry(ctx, saved.RecordKey, func(current stored) (err error) {
		exists, value, placement := current.revision() != 0, saved.Value, api.PinOptions{}
		if kind := kinds.of(saved.Kind); kind != nil {
			value, placement, err = kind.restore(current, saved)
		} else if exists {
			value = current.Value
		}
		if changed = !exists || value != current.Value; err != nil || !changed {
			return err
		}
		return t.write(ctx, current, state.RecordChange{Value: value, Action: saved.Kind + "_import"}, placement)
	})
	return changed && err == nil, err
}

// RestoreWithSecret stores a record of a backup with its secret unless the record exists, and reports whether it did.
func (t Table) RestoreWithSecret(ctx context.Context, saved state.Record, secret state.Secret) (changed bool, err error) {
	err = t.retry(ctx, saved.RecordKey, func(current stored) error {
		if changed = current.revision() == 0; !changed {
			return nil
		}
		return t.write(ctx, current, state.RecordChange{Value: saved.Value, Secret: secret, Action: saved.Kind + "_import"}, api.PinOptions{})
	})
	return changed && err == nil, err
}
