package claims

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// WithoutNames returns the claims that are not those of IPNS names. An unforced unpin of a CID removes only these.
func WithoutNames(all []api.Claim) []api.Claim {
	return slices.DeleteFunc(slices.Clone(all), func(claim api.Claim) bool { return claim.ID.IsName() })
}

// Lasting returns the claims without those of names' earlier targets, which expire by themselves and so do not
// make an unpin harmless.
func Lasting(all []api.Claim) []api.Claim {
	return slices.DeleteFunc(slices.Clone(all), func(claim api.Claim) bool { return claim.ID.IsName() && !claim.Options.ExpireAt.IsZero() })
}
