package state

import (
	"cmp"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// recordOnce applies a RecordCommand. s is the pin of its Unclaim, if it has one.
func (t *tx) recordOnce(op *statepb.RecordOp, s *txPin) (Result, error) {
	key := RecordKey{Kind: string(op.Kind), Namespace: string(op.Namespace), Name: string(op.Name)}
	operation := "put record "
	if op.Remove {
		operation = "remove record "
	}
	return once(t, op, operation+key.Kind+" "+key.Namespace+" "+key.Name, func(op *statepb.RecordOp) (Result, error) { return t.record(key, op, s) })
}

// record writes nothing until every check has passed (INV-RECORD).
func (t *tx) record(key RecordKey, op *statepb.RecordOp, s *txPin) (Result, error) {
	stored, countKey := layout.RecordKey(key.Kind, key.Namespace, key.Name), layout.RecordCountKey(key.Namespace, key.Kind)
	old, err := t.records.get(stored)
	if err != nil {
		return Result{}, err
	}
	current, err := layout.DecodeRecord(old)
	if err != nil {
		return Result{}, err
	}
	counter, err := t.records.get(countKey)
	if err != nil {
		return Result{}, err
	}
	count := layout.DecodeCounter(counter)
	if len(op.Secret) == 0 {
		op.Secret = current.Secret
	}
	if refused := t.admitRecord(key, op, current.Revision, count); refused != nil {
		return Result{Err: refused}, nil
	}
	if op.Unclaim != nil {
		if result, err := t.claim(op.Unclaim, s); result.Err != nil && result.Err.Code == api.CodeNotFound {
			return Result{Err: recordChanged(key)}, err
		} else if result.Err != nil || err != nil {
			return result, err
		}
	}
	if err := t.kindChanged(key.Kind); err != nil {
		return Result{}, err
	}
	t.records.durable = true // records decide what the gateway serves
	var next []byte
	if !op.Remove {
		next, count = marshal(&statepb.Record{Value: op.Value, Secret: op.Secret, Revision: t.meta.RecordRevision}), count+1
	}
	if old != nil {
		count--
	}
	t.audit.add(op.By, cmp.Or(key.Namespace, api.DefaultNamespace), op.At, nil, op.Name)
	if err := t.records.replace(countKey, counter, layout.EncodeCounter(count)); err != nil {
		return Result{}, err
	}
	return Result{}, t.records.replace(stored, old, next)
}

// admitRecord returns the reason why op is rejected, or nil. revision is that of the stored record, and count
// the number of records of its kind in its namespace.
func (t *tx) admitRecord(key RecordKey, op *statepb.RecordOp, revision, count uint64) *api.Error {
	switch invalid := checkRecord(key, op.Value, op.Secret); {
	case invalid != nil:
		return invalid
	case len(op.Unclaim.GetPut())+len(op.Unclaim.GetRequest()) > 0:
		return api.Errorf(api.CodeInvalid, "a change to %s can only delete claims, under its own request ID", key)
	case key.Namespace != "" && !t.namespaces.exists(key.Namespace):
		return unknownNamespace(key.Namespace)
	case revision != op.Expect:
		return recordChanged(key)
	case revision == 0 && op.Remove && op.Unclaim == nil:
		return api.Errorf(api.CodeNotFound, "there is no %s", key)
	case revision == 0 && !op.Remove && count >= uint64(min(cmp.Or(op.Limit, MaxRecords), MaxRecords)):
		return api.Errorf(api.CodeOverQuota, "cannot add %s: there are %d of its kind, which is the limit; remove one first", key, count)
	}
	return nil
}

func recordChanged(key RecordKey) *api.Error {
	return api.Errorf(api.CodeConflict, "%s was created, changed or removed by another request; try again", key)
}

// kindChanged takes the next revision for a change to the records of a kind. A log index would not do,
// because one entry can change a record twice.
func (t *tx) kindChanged(kind string) error {
	t.meta.RecordRevision++
	return t.records.set(layout.RecordKindKey(kind), layout.EncodeCounter(t.meta.RecordRevision))
}

// recordKindsOf returns the kinds of which a namespace has records, sorted.
func (t *tx) recordKindsOf(namespace string) ([]string, error) {
	prefix := layout.RecordCountKey(namespace, "")
	counters, err := t.records.withPrefix(prefix)
	kinds := slices.Sorted(maps.Keys(counters))
	for i := range kinds {
		kinds[i] = kinds[i][len(prefix):]
	}
	return kinds, err
}
