package records

import (
	"encoding/json"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// ClusterWide is the namespace of a record that belongs to none. Only administrators can change it.
const ClusterWide = ""

// DefaultLimit is the Limit of a Kind that has none.
const DefaultLimit = 100

// Kind declares a type of record. Its name and the JSON of T are permanent.
type Kind[T any] struct {
	Name  string // lowercase letters, digits and underscores
	Limit uint32 // records per namespace, at most state.MaxRecords; an import may exceed it
	// Check refuses a record of an import that the feature could not have written, if the kind is among
	// the Restorers. It may be nil.
	Check func(Entry[T]) error
	// Restore returns the value to keep when an import has a record that exists. If it is nil, or the kind
	// is not among the Restorers, the existing record stays.
	Restore func(current, saved T) T
	// Placement returns the replication and placement of a record's claim, if the kind has a claim form.
	// It may be nil.
	Placement func(T) api.PinOptions
	// RestoreClaim, if not nil, adapts a claim that an import brings back to the record that owns it; see OwnerOf.
	RestoreClaim func(current T, saved *api.Claim, now time.Time)
}

// In returns the store for the kind's records in a table.
func (k Kind[T]) In(table Table) Store[T] {
	return Store[T]{kind: k, table: table, putAction: k.Name + "_put", removeAction: k.Name + "_remove"}
}

func (k Kind[T]) key(namespace, name string) state.RecordKey {
	return state.RecordKey{Kind: k.Name, Namespace: namespace, Name: name}
}

func (k Kind[T]) decode(record state.Record) (value T, err error) {
	if err := json.Unmarshal([]byte(record.Value), &value); err != nil {
		return value, api.Errorf(api.CodeInternal, "the stored %s is invalid; remove it and add it again: %w", record.RecordKey, err)
	}
	return value, nil
}

func (k Kind[T]) encode(value T) (string, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return "", api.Errorf(api.CodeInvalid, "cannot encode the %s: %w", k.Name, err)
	}
	return string(text), nil
}

func (k Kind[T]) placement(value T) api.PinOptions {
	if k.Placement == nil {
		return api.PinOptions{}
	}
	return k.Placement(value)
}
