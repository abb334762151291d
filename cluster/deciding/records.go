package deciding

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// chooseRecord returns the key of the claim that a request without one is about. A namespace's first record of a CID
// is its primary claim, and an upload under another name makes a further one.
func (c *Decider) chooseRecord(req *api.PinRequest, set *claims.Set) string {
	separate := req.Separate || req.Written > 0
	if len(set.Claims) == 0 || req.Options.PinUpdate.Defined() && !separate || c.deps.State.Version() < api.NamespacesSince ||
		(api.Pin{Cid: req.Cid, PinOptions: req.Options}).IsFiles() {
		return ""
	}
	namespace, name := req.By.In(), req.Options.Name
	further := slices.DeleteFunc(set.Of(namespace), func(claim api.Claim) bool { return !claims.IsFurtherRecord(claim) })
	primary, exists := set.Find(namespace, "")
	switch {
	case name == "" && !exists && len(further) > 0:
		return further[len(further)-1].ID.Key
	case name == "", exists && primary.Options.Name == name:
		return ""
	case slices.ContainsFunc(further, func(claim api.Claim) bool { return claim.Options.Name == name }):
		return claims.RecordKey(name)
	case !separate && len(further) == 0: // a pin by CID renames the only record
		return ""
	}
	if !exists { // a new primary claim would take the place of its entry in the trash
		if _, trashed := set.Find(trash.Of(namespace), claims.RecordKey(name)); trashed {
			return claims.RecordKey(name)
		}
		primary, exists = set.Find(trash.Of(namespace), "")
	}
	if exists && primary.Options.Name != name && !set.AsPin(primary).IsFiles() {
		return claims.RecordKey(name)
	}
	return ""
}

// checkRecordName refuses to take its name from a further record, because no request could then address it.
func checkRecordName(old api.Claim, next *api.PinOptions) error {
	if next.Name == old.Options.Name || !claims.IsFurtherRecord(old) {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "%s was uploaded under several names, so %q cannot lose its name; repeat it with --name, "+
		"or remove it with 'cluster-ctl pin rm --name'", old.ID.Cid, old.Options.Name)
}
