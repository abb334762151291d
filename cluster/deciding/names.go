package deciding

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// namedWarning says why a pin that the caller has just removed stays, if only its IPNS names keep it.
func (c *Decider) namedWarning(by api.Caller, pin api.Pin) string {
	if !pin.Claimed || !pin.Protect { // the claim of a name is protected
		return ""
	}
	left, err := c.deps.State.ClaimsOf(by.In(), pin.Cid.Cid)
	if err != nil || !onlyNames(left) {
		return ""
	}
	return fmt.Sprintf("%s stays pinned, because %s", pin.Cid, keptByName(left))
}

func onlyNames(own []api.Claim) bool {
	return len(own) > 0 && !slices.ContainsFunc(own, func(claim api.Claim) bool { return !claim.ID.IsName() })
}

// keptByName describes the one of the claims of IPNS names that lasts longest.
func keptByName(named []api.Claim) string {
	last := named[0].Options
	for _, claim := range named[1:] {
		if end := claim.Options.ExpireAt; !last.ExpireAt.IsZero() && (end.IsZero() || end.After(last.ExpireAt)) {
			last = claim.Options
		}
	}
	label := strings.TrimPrefix(last.Name, "name ")
	if last.ExpireAt.IsZero() {
		return "it is a target of the IPNS name " + label
	}
	return fmt.Sprintf("a record of the IPNS name %s may point to it until %s", label, last.ExpireAt.UTC().Format(time.RFC3339))
}
