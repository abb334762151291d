package claims

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// How internal/apps/naming marks a claim, and stores the name.
const (
	nameMetadataKey = "holdfast-name"
	nameRecordKind  = "name"
	namePinPrefix   = "name "
)

// WithoutNames returns the claims that are not those of IPNS names.
func WithoutNames(all []api.Claim) []api.Claim {
	return Without(all, func(claim *api.Claim) bool { return claim.ID.IsName() })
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
	return err != nil || record.Revision != 0
}

// Lasting returns the claims without those of names' earlier targets, which expire by themselves and so do not
// make an unpin harmless.
func Lasting(all []api.Claim) []api.Claim {
	return Without(all, func(claim *api.Claim) bool { return claim.ID.IsName() && !claim.Options.ExpireAt.IsZero() })
}

// KeptByName describes the longest of the claims of IPNS names on one CID. There must be one.
func KeptByName(named []api.Claim) string {
	last := named[0].Options
	for _, claim := range named[1:] {
		if end := claim.Options.ExpireAt; !last.ExpireAt.IsZero() && (end.IsZero() || end.After(last.ExpireAt)) {
			last = claim.Options
		}
	}
	label := strings.TrimPrefix(last.Name, namePinPrefix)
	if last.ExpireAt.IsZero() {
		return "it is a target of the IPNS name " + label
	}
	return fmt.Sprintf("a record of the IPNS name %s may point to it until %s", label, last.ExpireAt.UTC().Format(time.RFC3339))
}

// NamedError is the error for an unpin that removes nothing, because there are only the claims of IPNS names.
func NamedError(pinset *state.Pinset, named []api.Claim) *api.Error {
	remedy := "to unpin it anyway use 'cluster-ctl pin rm --force', or force=true in the REST API"
	if slices.ContainsFunc(named, func(claim api.Claim) bool { return inUse(pinset, claim) }) {
		remedy = "first publish another complete target, or remove the name"
	}
	return api.Errorf(api.CodeProtected, "%s is protected, because %s; %s", named[0].ID.Cid, KeptByName(named), remedy)
}
