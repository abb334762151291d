package deciding

import (
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// keepDate gives a record, which is dated now, the date that its namespace already sees.
func keepDate(claim *api.Claim, set *claims.Set) {
	if !set.RecordsRenewals || !set.Has(claim.Namespace) {
		return
	}
	own, now := claims.WithoutNames(set.Of(claim.Namespace)), claim.Created
	at := slices.IndexFunc(own, func(old api.Claim) bool { return old.ID == claim.ID })
	switch {
	case len(own) == 0 || own[len(own)-1].Created.After(now): // a wrong clock has dated it
	case at >= 0 && (set.AsPin(own[at]).IsFiles() || at < len(own)-1 && own[at].Options.Name != claim.Options.Name):
		// A user's pin takes the place of a peer's, or the new name is to be shown.
	case at >= 0:
		claim.Created, claim.Renewed, claim.Creator = own[at].Created, now, own[at].Creator
	case claim.Options.Name == "" && len(filename.Without(claim.Options.Metadata)) == 0: // as the newest claim, it would hide a name
		claim.Created, claim.Renewed = own[len(own)-1].Created.Add(-time.Microsecond), now
	}
}
