package claims

import (
	"slices"
	"strconv"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// maxListedNames is the most names that a warning lists.
const maxListedNames = 3

// current returns the claims that a listing by name can find.
func current(own []api.Claim) []api.Claim {
	return Without(own, func(claim *api.Claim) bool { return claim.ID.IsName() || claim.ReplacedBy.Defined() })
}

func namesOf(all []api.Claim) (names []string) {
	for _, claim := range all {
		if claim.Options.Name != "" {
			names = append(names, claim.Options.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Ambiguous reports whether a namespace's claims on a CID have several names, and one is a version of a sync or a
// follow. A client that has found the CID under one name unpins it by the CID alone, so that is refused.
func Ambiguous(own []api.Claim) bool {
	if len(own) < 2 {
		return false
	}
	own = current(own)
	isVersion := func(claim api.Claim) bool { return managed.IsSyncVersion(claim) || IsTarget(claim, api.PromisesSince) }
	return slices.ContainsFunc(own, isVersion) && len(namesOf(own)) > 1
}

// OnlyName returns the name that a bulk line gives for a CID if its unpin leaves the other names, and else "". The
// name in a listing of all pins is the newest, and stands for all unless the claims are Ambiguous or were uploaded
// under several names. Any other comes from a listing by name.
func OnlyName(own []api.Claim, name string) string {
	if name == "" || len(own) < 2 {
		return ""
	}
	names := namesOf(current(own))
	uploads := slices.ContainsFunc(own, IsFurtherRecord)
	if newest, _ := api.MergeClaims(own); (uploads || len(names) > 1) && slices.Contains(names, name) && (uploads || newest.Name != name || Ambiguous(own)) {
		return name
	}
	return ""
}

// AmbiguousError refuses an unpin of claims that are Ambiguous.
func AmbiguousError(own []api.Claim) *api.Error {
	return api.Errorf(api.CodeProtected, "%s, because the unpin does not say which name it means; remove one with 'cluster-ctl pin rm --name NAME', "+
		"or all with 'cluster-ctl pin rm --force CID' (name=NAME or force=true in DELETE /pins/CID)", KeptWarning(own))
}

// KeptWarning says that the CID of some claims stays pinned, and under which names. There must be a claim.
func KeptWarning(own []api.Claim) string {
	text, names := own[0].ID.Cid.String()+" stays pinned", namesOf(current(own))
	if len(names) == 0 {
		return text + " for another request"
	}
	var listed []string
	for _, name := range names[:min(len(names), maxListedNames)] {
		listed = append(listed, strconv.QuoteToASCII(name[:min(len(name), 64)])) // it is sent in a header
	}
	if more := len(names) - len(listed); more > 0 {
		listed = append(listed, strconv.Itoa(more)+" more")
	}
	return text + " as " + english.WordSeries(listed, "and")
}
