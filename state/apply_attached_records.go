package state

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

func (t *tx) isAttached(kind string) bool {
	return slices.Contains(managed.AttachedKinds(t.version()), kind)
}

// removeAttachedOf removes the remaining records of a namespace that is being removed.
func (t *tx) removeAttachedOf(namespace string) error {
	for _, kind := range managed.AttachedKinds(t.version()) {
		if err := t.removeKindOf(namespace, kind); err != nil {
			return err
		}
	}
	return nil
}

func (t *tx) removeKindOf(namespace, kind string) error {
	removed, err := t.records.removePrefix(layout.RecordKey(kind, namespace, ""))
	if err != nil || removed == 0 {
		return err
	}
	if err := t.records.set(layout.RecordCountKey(namespace, kind), nil); err != nil {
		return err
	}
	return t.kindChanged(kind)
}
