package state

import (
	"iter"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// storedValue returns a copy of the value of a key, or nil.
func (r *reader) storedValue(key []byte) (value []byte, err error) {
	err = r.withSnapshot(func(_ *generation, snapshot pebble.Reader) error {
		value, _, err = layout.Get(snapshot, key)
		return err
	})
	return value, err
}

func (r *reader) storedRecord(key RecordKey) (*statepb.Record, error) {
	value, err := r.storedValue(layout.RecordKey(key.Kind, key.Namespace, key.Name))
	if err != nil {
		return nil, err
	}
	return layout.DecodeRecord(value)
}

func recordFromProto(key RecordKey, stored *statepb.Record) Record {
	return Record{RecordKey: key, Value: string(stored.GetValue()), HasSecret: len(stored.GetSecret()) > 0, Revision: stored.GetRevision()}
}

// Record returns a record. Its Revision is 0 if it does not exist.
func (r *reader) Record(key RecordKey) (Record, error) {
	stored, err := r.storedRecord(key)
	return recordFromProto(key, stored), err
}

// RecordSecret is like Record, and also returns the secret of that revision.
func (r *reader) RecordSecret(key RecordKey) (Record, Secret, error) {
	stored, err := r.storedRecord(key)
	return recordFromProto(key, stored), stored.GetSecret(), err
}

// RecordRevision returns a number that grows with each change to a record of a kind, including removals.
func (r *reader) RecordRevision(kind string) (uint64, error) {
	value, err := r.storedValue(layout.RecordKindKey(kind))
	return layout.DecodeCounter(value), err
}

// Records lists records by kind, namespace and name. An empty kind selects all kinds. An empty namespace
// selects the cluster-wide records, and api.AllNamespaces those and all others.
func (r *reader) Records(kind, namespace string) iter.Seq2[Record, error] {
	return snapshotSeq(r, func(snapshot pebble.Reader, yield func(Record) error) error {
		switch {
		case kind == "" && namespace == api.AllNamespaces:
			return scanRecords(snapshot, []byte{layout.PrefixRecord}, yield)
		case namespace == api.AllNamespaces:
			return scanRecords(snapshot, layout.Scope(layout.PrefixRecord, kind), yield)
		case kind != "":
			return scanRecords(snapshot, layout.RecordKey(kind, namespace, ""), yield)
		}
		counters := layout.RecordCountKey(namespace, "")
		return layout.Scan(snapshot, counters, func(key, _ []byte) error {
			return scanRecords(snapshot, layout.RecordKey(string(key[len(counters):]), namespace, ""), yield)
		})
	})
}

func scanRecords(snapshot pebble.Reader, prefix []byte, each func(Record) error) error {
	return layout.Scan(snapshot, prefix, func(key, value []byte) error {
		stored, err := layout.DecodeRecord(value)
		if err != nil {
			return err
		}
		kind, namespace, name := layout.SplitRecordKey(key)
		return each(recordFromProto(RecordKey{Kind: kind, Namespace: namespace, Name: name}, stored))
	})
}
