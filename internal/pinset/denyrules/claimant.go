package denyrules

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// Claimant describes a stored claim, which may be in a trash.
func Claimant(stored api.Claim) api.Claimant {
	claim := trash.Original(stored)
	return api.Claimant{Namespace: claim.Namespace, Cid: claim.ID.Cid, Key: claim.ID.Key, Name: claim.Options.Name,
		Protected: claim.Options.Protect, Created: claim.Created, Creator: claim.Creator, InTrash: stored.Trashed != nil}
}
