package records

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// claimKinds are the kinds that are older than state.RecordsSince. Below that version such a record is the
// metadata of a protected claim on an inline CID.
var claimKinds = []string{"follow", "publication"}

// MetaKind is the metadata key that marks the claim of a record. Its value is the record's kind.
const MetaKind = "holdfast-record"

// The other metadata keys of such a claim.
const (
	metaName  = "holdfast-record-name"
	metaValue = "holdfast-record-value"
)

// MaxClaimValue is the size limit of a value in the claim form, in bytes. It leaves room for the other metadata.
const MaxClaimValue = api.MaxMetadataBytes - 512

// HasClaimForm reports whether a cluster below state.RecordsSince can store a record.
func HasClaimForm(key state.RecordKey) bool {
	return key.Namespace != ClusterWide && slices.Contains(claimKinds, key.Kind)
}

// claimOf returns the ID of a record's claim.
func claimOf(key state.RecordKey) api.ClaimID {
	sum := sha256.Sum256([]byte(key.Namespace + "\x00" + key.Name))
	inline, _ := multihash.Encode(fmt.Appendf(nil, "%s:%x", key.Kind, sum[:12]), multihash.IDENTITY) // Encode never fails
	return api.ClaimID{Cid: api.NewCid(cid.NewCidV1(cid.Raw, inline)), Key: key.Kind}
}

// ClaimID returns the ID of the claim that holds a record below state.RecordsSince.
func (k Kind[T]) ClaimID(namespace, name string) api.ClaimID { return claimOf(k.key(namespace, name)) }

// FromClaim returns the record that a claim holds, if it holds one. The kind is the key of the claim, which
// users cannot choose, so a pin with the same CID and metadata is not a record.
func FromClaim(claim api.Claim) (state.Record, bool) {
	meta := claim.Options.Metadata
	record := state.Record{RecordKey: state.RecordKey{Kind: claim.ID.Key, Namespace: claim.Namespace, Name: meta[metaName]}, Value: meta[metaValue]}
	return record, HasClaimForm(record.RecordKey) && claim.ID == claimOf(record.RecordKey) && record.Validate() == nil
}

// getClaim returns the claim form of a record, or the zero value.
func (t Table) getClaim(key state.RecordKey) (stored, error) {
	if !HasClaimForm(key) {
		return stored{}, nil
	}
	c := claimOf(key).Cid.Cid
	pin, exists, err := t.pinset.Get(c) // before the claims, so that the revision is not newer than they are
	if err != nil || !exists {
		return stored{}, err
	}
	claims, err := t.pinset.ClaimsOf(key.Namespace, c)
	for _, claim := range claims {
		if record, ok := FromClaim(claim); ok {
			return stored{record, pin.Revision}, nil
		}
	}
	return stored{}, err
}

// listClaims returns the records of a kind that have a claim in a namespace, or in api.AllNamespaces.
func (t Table) listClaims(ctx context.Context, kind, namespace string) (found []stored, err error) {
	if !HasClaimForm(state.RecordKey{Kind: kind, Namespace: namespace}) || !t.pinset.HasClaims() {
		return nil, nil
	}
	selected := []api.Namespace{{Name: namespace}}
	if namespace == api.AllNamespaces {
		selected = t.pinset.Namespaces()
	}
	for _, in := range selected {
		for claim, err := range t.pinset.NewestClaims(ctx, api.PinFilter{Namespace: in.Name, Meta: map[string]string{MetaKind: kind}}) {
			var current stored
			if record, ok := FromClaim(claim); ok && record.Kind == kind {
				current, err = t.get(record.RecordKey)
			}
			if err != nil {
				return nil, err
			}
			if current.pinRevision != 0 {
				found = append(found, current)
			}
		}
	}
	return found, nil
}

// writeClaim applies a change to the claim form of a record. Of two concurrent creations the later wins,
// because a pin request cannot require that there is no claim.
func (t Table) writeClaim(ctx context.Context, change state.RecordChange, revision uint64, options api.PinOptions) (err error) {
	key, id, by := change.Key, claimOf(change.Key), caller.Of(ctx)
	if by.In() != key.Namespace && !by.May(api.ScopeAdmin) {
		return api.Errorf(api.CodeForbidden, "only administrators can change %s", key)
	}
	by.Namespace = key.Namespace
	ctx = api.WithCaller(ctx, by)
	options.Name, options.Mode, options.Protect = key.Kind+" "+key.Name, api.ModeRecursive, true
	options.Metadata = map[string]string{MetaKind: key.Kind, metaName: key.Name, metaValue: change.Value}
	if change.Remove {
		_, err = t.cluster.Unpin(ctx, api.UnpinRequest{Cid: id.Cid, Claim: &id.Key, Force: true, Revision: revision})
	} else if err = options.Validate(); err == nil {
		_, err = t.cluster.Pin(ctx, api.PinRequest{Cid: id.Cid, Claim: id.Key, Options: options, Revision: revision, Size: uint64(id.Cid.Prefix().MhLength)})
	}
	switch {
	case change.Remove && errors.Is(err, api.ErrNotFound): // it may have moved to the table
		return errChanged(key)
	case err != nil:
		return err
	case change.Action != "":
		err = t.cluster.RecordAudit(ctx, change.Action, key.Name)
	}
	if err = cmp.Or(err, t.cluster.Barrier(ctx)); err != nil {
		return api.Errorf(api.CodeUnknownOutcome, "%s was changed, but the request could not be completed; it is safe to retry: %w", key, err)
	}
	return nil
}

// Migrate moves the records that are still claims into the table, if the cluster's command version has
// one. Each moves in one command, which fails if the record has changed, so any number of peers may run
// Migrate and be interrupted. A peer that has not yet seen the version rise can still create a claim, so the
// leader repeats it.
func (t Table) Migrate(ctx context.Context) (failure error) {
	if t.pinset.Version() < state.RecordsSince {
		return nil
	}
	for _, kind := range claimKinds {
		claims, err := t.listClaims(ctx, kind, api.AllNamespaces)
		failure = cmp.Or(failure, err)
		for _, current := range claims {
			switch err := t.write(ctx, current, state.RecordChange{Value: current.Value}, api.PinOptions{}); {
			case ctx.Err() != nil:
				return ctx.Err()
			case err != nil && !errors.Is(err, api.ErrConflict):
				failure = fmt.Errorf("move %s to the table of records: %w", current.RecordKey, err)
			}
		}
	}
	return failure
}

// checkMaxPins refuses a new record for whose claim the namespace's max-pins would have no room, so that the
// quota bounds follows in either form.
func (t Table) checkMaxPins(ctx context.Context, key state.RecordKey) error {
	namespace, _ := t.pinset.Namespace(key.Namespace)
	if !HasClaimForm(key) || namespace.Quota.MaxPins == 0 {
		return nil
	}
	used := namespace.Usage.Pins
	for _, kind := range claimKinds {
		for _, err := range t.pinset.Records(kind, key.Namespace) {
			if used++; err != nil {
				return err
			}
		}
	}
	namespace.Trash.Pins = 0 // used omits the trash
	if fits, err := held.FitsPin(ctx, t.pinset, namespace, used); fits || err != nil {
		return err
	}
	return api.Errorf(api.CodeOverQuota, "namespace %s has %d pins, follows and publications, and its quota is %d; remove some, or ask for a higher max-pins",
		key.Namespace, used, namespace.Quota.MaxPins)
}
