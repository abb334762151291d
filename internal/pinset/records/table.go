package records

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Cluster writes for the caller in the context.
type Cluster interface {
	// ChangeRecord commits a change together with the removal of claim, unless that is zero. The claim's pin
	// must have pinRevision. It returns once this peer has applied the change.
	ChangeRecord(ctx context.Context, change state.RecordChange, claim api.ClaimID, pinRevision uint64) error
	// Barrier waits until this peer has applied every acknowledged write.
	Barrier(context.Context) error

	// These write the claim form.
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
	RecordAudit(ctx context.Context, action, detail string) error
}

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	Record(state.RecordKey) (state.Record, error)
	RecordSecret(state.RecordKey) (state.Record, state.Secret, error)
	Records(kind, namespace string) iter.Seq2[state.Record, error]
	RecordRevision(kind string) (uint64, error)
	Changed() <-chan struct{}
	Version() uint32
	Namespace(name string) (api.Namespace, bool)

	// These read the claim form.
	HasClaims() bool
	Namespaces() []api.Namespace
	Get(cid.Cid) (api.Pin, bool, error)
	ClaimsOf(namespace string, c cid.Cid) ([]api.Claim, error)
	NewestClaims(context.Context, api.PinFilter) iter.Seq2[api.Claim, error]
	ReplacedClaims() iter.Seq2[api.Claim, error]
}

// Table holds the records of all kinds.
type Table struct {
	cluster Cluster
	pinset  Pinset
}

// NewTable returns a Table. It keeps no state of its own.
func NewTable(cluster Cluster, pinset Pinset) Table { return Table{cluster, pinset} }

// stored is a record in either form. If it has both, the one in the table counts.
type stored struct {
	state.Record        // its Revision is 0 unless it is in the table
	pinRevision  uint64 // 0 unless it has a claim
}

// claimRevision marks the revision of a pin, which could otherwise equal a later revision in the table.
const claimRevision = 1 << 63

// revision is 0 if the record does not exist.
func (s stored) revision() uint64 {
	if s.Revision == 0 && s.pinRevision != 0 {
		return s.pinRevision | claimRevision
	}
	return s.Revision
}

// get reads the claim before the table, so that it cannot miss a record that moves meanwhile.
func (t Table) get(key state.RecordKey) (stored, error) {
	found, err := t.getClaim(key)
	if err != nil {
		return stored{}, err
	}
	record, err := t.pinset.Record(key)
	if record.Revision != 0 || found.pinRevision == 0 {
		found.Record = record
	}
	return found, err
}

// list returns the records of a kind by namespace and name. Like get, it reads the claims first.
func (t Table) list(ctx context.Context, kind, namespace string) ([]stored, error) {
	claims, err := t.listClaims(ctx, kind, namespace)
	if err != nil {
		return nil, err
	}
	found := map[state.RecordKey]stored{}
	for _, claim := range claims {
		found[claim.RecordKey] = claim
	}
	for record, err := range t.pinset.Records(kind, namespace) {
		if err != nil {
			return nil, err
		}
		found[record.RecordKey] = stored{record, found[record.RecordKey].pinRevision}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b stored) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	}), nil
}

// write applies change unless the record has changed since it was read as current. Every write to the
// table also deletes the record's claim, so none is left to bring back an older value (INV-RECORD).
// placement is for the claim form.
func (t Table) write(ctx context.Context, current stored, change state.RecordChange, placement api.PinOptions) error {
	change.Key, change.Expect = current.RecordKey, current.Revision
	if t.pinset.Version() < state.RecordsSince && HasClaimForm(change.Key) && len(change.Secret) == 0 {
		return t.writeClaim(ctx, change, current.pinRevision, placement)
	}
	var claim api.ClaimID
	if current.pinRevision != 0 {
		claim, change.Limit = claimOf(change.Key), 0 // the record is not new
	}
	return t.cluster.ChangeRecord(ctx, change, claim, current.pinRevision)
}

// maxAttempts limits the attempts to change a record that others keep changing.
const maxAttempts = 100

// retry calls attempt with the latest state of a record until it succeeds, or fails for another reason
// than a concurrent change.
func (t Table) retry(ctx context.Context, key state.RecordKey, attempt func(stored) error) (failure error) {
	var last stored
	for range maxAttempts {
		if err := t.cluster.Barrier(ctx); err != nil {
			return err
		}
		current, err := t.get(key)
		if err != nil || failure != nil && current == last {
			return cmp.Or(err, failure)
		}
		if last, failure = current, attempt(current); !errors.Is(failure, api.ErrConflict) {
			break
		}
	}
	return failure
}

// Remove removes a record, even one whose value cannot be decoded. action is for the audit log, and may
// be empty. Errors: not_found.
func (t Table) Remove(ctx context.Context, key state.RecordKey, action string) error {
	return t.retry(ctx, key, func(current stored) error {
		if current.revision() == 0 {
			return errNotFound(key)
		}
		return t.write(ctx, current, state.RecordChange{Remove: true, Action: action}, api.PinOptions{})
	})
}

func errNotFound(key state.RecordKey) error {
	return api.Errorf(api.CodeNotFound, "there is no %s", key)
}

func errChanged(key state.RecordKey) error {
	return api.Errorf(api.CodeConflict, "%s was created, changed or removed by another request; try again", key)
}
