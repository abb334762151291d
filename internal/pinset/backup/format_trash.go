package backup

import (
	"errors"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// trashedFields mark a claim as an entry of its namespace's trash. The rest of its line describes the claim
// as it is restored. Earlier releases refuse the line, so none takes the entry for a pin.
type trashedFields struct {
	At    jsonTime `json:"at"`
	Until jsonTime `json:"until"`
	By    string   `json:"by,omitempty"`
}

// splitTrashed returns claim as it is restored, and its place in the trash or nil.
func splitTrashed(claim api.Claim) (api.Claim, *trashedFields) {
	if claim.Trashed == nil {
		return claim, nil
	}
	return trash.Original(claim), &trashedFields{At: jsonTime{claim.Created}, Until: jsonTime{claim.Options.ExpireAt}, By: claim.Trashed.By}
}

// join undoes splitTrashed. f may be nil.
func (f *trashedFields) join(claim api.Claim) (api.Claim, error) {
	switch {
	case f == nil:
		return claim, nil
	case f.At.IsZero() || f.Until.IsZero():
		return claim, fmt.Errorf(`the "trashed" of claim %s needs the times "at" and "until"`, claim.ID)
	case claim.ReplacedBy.Defined() || claim.ID.IsName():
		return claim, fmt.Errorf("claim %s cannot be in the trash, because it is replaced or that of a name", claim.ID)
	}
	return trash.Hide(claim, f.At.Time, f.Until.Time, f.By), nil
}

// checkTrash validates the trash of a namespace's line. The default namespace has only that and the erasure settings.
func (l namespaceLine) checkTrash() error {
	switch {
	case l.Trash.RetentionSeconds > api.MaxTrashSeconds:
		return fmt.Errorf(`the "retention_seconds" of namespace %s exceed ten years`, l.Namespace)
	case l.Namespace != api.DefaultNamespace:
	case l.Trash == api.Trash{} && l.Erasure == "" && l.ErasureMinSize == 0 && l.ErasureAllowed == "":
		return errors.New("the default namespace has no settings; remove this line")
	case l.Quota != api.Quota{} || len(l.Days) > 0 || l.Suspension != nil || !l.Created.IsZero():
		return errors.New(`the default namespace has no settings but "trash" and "erasure"; remove the others`)
	}
	return nil
}
