package deciding

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// A record is the claim that a request without a key changes. The first record of a namespace on a CID is its primary
// claim. An upload under another name makes a further one, whose key derives from that name.

// recordKey has the form of a Pinning Service API request's key, so the record is listed, removed and trashed like one.
func recordKey(name string) string {
	sum := sha256.Sum256([]byte("upload/" + name))
	return hex.EncodeToString(sum[:8])
}

func isFurtherRecord(claim api.Claim) bool {
	return claim.ID.IsRequest() && claim.ID.Key == recordKey(claim.Options.Name)
}

// chooseRecord returns the key of the claim that a request without one is about.
func (c *Decider) chooseRecord(req *api.PinRequest, set *claims.Set) string {
	if len(set.Claims) == 0 || req.Options.PinUpdate.Defined() && req.Written == 0 || c.deps.State.Version() < api.NamespacesSince ||
		(api.Pin{Cid: req.Cid, PinOptions: req.Options}).IsFiles() {
		return ""
	}
	namespace, name := req.By.In(), req.Options.Name
	further := slices.DeleteFunc(set.Of(namespace), func(claim api.Claim) bool { return !isFurtherRecord(claim) })
	primary, exists := set.Find(namespace, "")
	switch {
	case name == "" && !exists && len(further) > 0:
		return further[len(further)-1].ID.Key
	case name == "", exists && primary.Options.Name == name:
		return ""
	case slices.ContainsFunc(further, func(claim api.Claim) bool { return claim.Options.Name == name }):
		return recordKey(name)
	case req.Written == 0 && len(further) == 0: // a pin by CID renames the only record
		return ""
	}
	if !exists { // a new primary claim would take the place of its entry in the trash
		if _, trashed := set.Find(trash.Of(namespace), recordKey(name)); trashed {
			return recordKey(name)
		}
		primary, exists = set.Find(trash.Of(namespace), "")
	}
	if exists && primary.Options.Name != name && !set.AsPin(primary).IsFiles() {
		return recordKey(name)
	}
	return ""
}

// checkRecordName refuses to take its name from a further record, because no request could then address it.
func checkRecordName(old api.Claim, next *api.PinOptions) error {
	if next.Name == old.Options.Name || !isFurtherRecord(old) {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "%s was uploaded under several names, so %q cannot lose its name; repeat it with --name, "+
		"or remove it with 'cluster-ctl pin rm --name'", old.ID.Cid, old.Options.Name)
}
