package audit

import (
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

// checkRecords checks that each record can be read, has a namespace and is counted, and that no revision is
// ahead of its counter. The reports never quote a value, which may hold a secret.
func (k *checker) checkRecords() error {
	revisions, err := k.recordCounters(layout.PrefixRecordKind)
	if err != nil {
		return err
	}
	uncounted, err := k.recordCounters(layout.PrefixRecordCount)
	if err != nil {
		return err
	}
	err = k.scan(layout.PrefixRecord, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		kind, namespace, name := layout.SplitRecordKey(key)
		uncounted[string(layout.RecordCountKey(namespace, kind))]--
		latest := min(revisions[string(layout.RecordKindKey(kind))], k.meta.RecordRevision)
		switch record, err := layout.DecodeRecord(value); {
		case err != nil || name == "":
			k.report("a record cannot be read under key %q", key)
		case namespace != "" && namespace != api.DefaultNamespace && k.namespaces[namespace] == nil:
			k.report("namespace %s has the %s record %q but does not exist", namespace, kind, name)
		case record.Revision == 0 || record.Revision > latest:
			k.report("the %s record %q has revision %d, but the latest is %d", kind, name, record.Revision, latest)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(uncounted)) {
		if uncounted[key] != 0 {
			k.report("the count of records under key %q is off by %d", key, int64(uncounted[key]))
		}
	}
	return nil
}

// recordCounters returns the counters with a prefix, by key.
func (k *checker) recordCounters(prefix byte) (map[string]uint64, error) {
	counters := map[string]uint64{}
	return counters, k.scan(prefix, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		counters[string(key)] = layout.DecodeCounter(value)
		return nil
	})
}
