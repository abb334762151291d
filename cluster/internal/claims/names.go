package claims

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Removable returns those of a namespace's claims on a CID that an unforced unpin of the CID addresses. It leaves
// the claims of IPNS names, unless there are no others.
func Removable(own []api.Claim) []api.Claim {
	isName := func(claim api.Claim) bool { return claim.ID.IsName() }
	if !slices.ContainsFunc(own, isName) {
		return own
	}
	if others := slices.DeleteFunc(slices.Clone(own), isName); len(others) > 0 {
		return others
	}
	return own
}
