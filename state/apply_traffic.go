package state

import (
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

// isTraffic reports whether a kind of record is usage history, which does not keep a namespace from being removed.
func (t *tx) isTraffic(kind string) bool {
	return kind == managed.TrafficKind && t.version() >= managed.TrafficSince
}

// removeTrafficOf removes the traffic records of a namespace that is being removed.
func (t *tx) removeTrafficOf(namespace string) error {
	removed, err := t.records.removePrefix(layout.RecordKey(managed.TrafficKind, namespace, ""))
	if err != nil || removed == 0 {
		return err
	}
	if err := t.records.set(layout.RecordCountKey(namespace, managed.TrafficKind), nil); err != nil {
		return err
	}
	return t.kindChanged(managed.TrafficKind)
}
