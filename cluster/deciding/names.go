package deciding

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
)

// namedWarning says why a pin that the caller has just removed stays, if only its IPNS names keep it.
func (c *Decider) namedWarning(by api.Caller, pin api.Pin) string {
	if !pin.Claimed || !pin.Protect { // the claim of a name is protected
		return ""
	}
	if named := c.onlyNames(by, pin.Cid); len(named) > 0 {
		return fmt.Sprintf("%s stays pinned, because %s", pin.Cid, keptByName(named))
	}
	return ""
}

// explainNamed replaces the error of an unforced unpin that found nothing but the claims of IPNS names. The
// request is not refused before the log has seen it, because it may be the retry of one that succeeded.
func (c *Decider) explainNamed(by api.Caller, id api.Cid, err error) error {
	if api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	if named := c.onlyNames(by, id); len(named) > 0 {
		return api.Errorf(api.CodeProtected, "%s is protected, because %s; to unpin it anyway use 'cluster-ctl pin rm --force', "+
			"or force=true in the REST API", id, keptByName(named))
	}
	return err
}

// onlyNames returns the caller's claims on a CID if all are those of IPNS names.
func (c *Decider) onlyNames(by api.Caller, id api.Cid) []api.Claim {
	own, err := c.deps.State.ClaimsOf(by.In(), id.Cid)
	if err != nil || len(claims.WithoutNames(own)) > 0 {
		return nil
	}
	return own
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
