package claims

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state"
)

// How internal/apps/naming marks a claim, and stores the name.
const (
	nameMetadataKey = "holdfast-name"
	nameRecordKind  = "name"
)

// WithoutNames returns the claims that are not those of IPNS names.
func WithoutNames(all []api.Claim) []api.Claim {
	return Without(all, func(claim *api.Claim) bool { return claim.ID.IsName() })
}

// IsTarget reports whether a claim is charged only for the bytes that no other claim of its namespace pays for:
// it keeps the target of an IPNS name or a version of a follow. The state machine has the same rule.
func IsTarget(claim api.Claim, version uint32) bool {
	follows := len(claim.ID.Key) == 26 && strings.HasPrefix(claim.ID.Key, "follow")
	return claim.ID.IsName() || follows && version >= api.PromisesSince && claim.Trashed == nil
}

// Removable returns those of a namespace's claims on a CID that an unpin of the CID removes. It leaves the claims
// of IPNS names. Force removes them too, unless the name would pin the CID again: GC could run in between.
func Removable(pinset *state.Pinset, own []api.Claim, force bool) []api.Claim {
	return Without(own, func(claim *api.Claim) bool { return claim.ID.IsName() && (!force || inUse(pinset, *claim)) })
}

// inUse reports whether a name needs its claim. A restore brings claims back without their names.
func inUse(pinset *state.Pinset, claim api.Claim) bool {
	if !claim.Options.ExpireAt.IsZero() {
		return false
	}
	record, err := pinset.Record(state.RecordKey{Kind: nameRecordKind, Namespace: claim.Namespace, Name: claim.Options.Metadata[nameMetadataKey]})
	if err != nil || record.Revision == 0 {
		return err != nil
	}
	var name managed.Name
	return json.Unmarshal([]byte(record.Value), &name) != nil || !name.Removed
}

// Lasting returns the claims without those of names' earlier targets, which expire by themselves and so do not
// make an unpin harmless.
func Lasting(all []api.Claim) []api.Claim {
	return Without(all, func(claim *api.Claim) bool { return held.IsEarlierTarget(*claim) })
}

// KeptByName describes the longest of the claims of IPNS names on one CID. There must be one.
func KeptByName(named []api.Claim) string {
	last := named[0].Options
	for _, claim := range named[1:] {
		if end := claim.Options.ExpireAt; !last.ExpireAt.IsZero() && (end.IsZero() || end.After(last.ExpireAt)) {
			last = claim.Options
		}
	}
	label := strings.TrimPrefix(last.Name, held.TargetPrefix)
	if last.ExpireAt.IsZero() {
		return "it is a target of the IPNS name " + label
	}
	return fmt.Sprintf("a record of the IPNS name %s may point to it until %s", label, last.ExpireAt.UTC().Format(time.RFC3339))
}

// NamedWarning is the warning for an unpin that leaves only the claims of IPNS names.
func NamedWarning(pinset *state.Pinset, named []api.Claim) string {
	warning := fmt.Sprintf("%s stays pinned, because %s", named[0].ID.Cid, KeptByName(named))
	if anyInUse(pinset, named) {
		return warning
	}
	return warning + "; " + forceRemedy
}

const forceRemedy = "to unpin it anyway use 'cluster-ctl pin rm --force', or force=true in the REST API"

func anyInUse(pinset *state.Pinset, named []api.Claim) bool {
	return slices.ContainsFunc(named, func(claim api.Claim) bool { return inUse(pinset, claim) })
}

// NamedError is the error for an unpin that removes nothing, because there are only the claims of IPNS names.
func NamedError(pinset *state.Pinset, named []api.Claim) *api.Error {
	remedy := forceRemedy
	if anyInUse(pinset, named) {
		remedy = "first publish another complete target, or remove the name"
	}
	return api.Errorf(api.CodeProtected, "%s is protected, because %s; %s", named[0].ID.Cid, KeptByName(named), remedy)
}
