package deciding

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
)

// unpinNames decides which names an unpin of an entire CID removes. One that removes all has no warning, because
// clients take any warning to mean that the CID stays, and do not wait.
type unpinNames struct {
	given   string // on a bulk line
	all     bool   // even if they are ambiguous; never for a bulk line, which may come from a listing by name
	warning string // set if the last choice was the given name alone
}

// choose returns those of the removable claims that the unpin removes. own are all claims of its namespace on the CID.
func (n *unpinNames) choose(req api.UnpinRequest, own, removable []api.Claim) ([]api.Claim, error) {
	if n.warning = ""; req.After != nil || req.Revision != 0 {
		return removable, nil
	}
	if only := claims.OnlyName(own, n.given); only != "" {
		hasName := func(claim *api.Claim) bool { return claim.Options.Name == only }
		n.warning = claims.KeptWarning(claims.Without(own, hasName))
		return claims.Without(removable, func(claim *api.Claim) bool { return !hasName(claim) }), nil
	}
	if !n.all && claims.Ambiguous(own) {
		return nil, claims.AmbiguousError(own)
	}
	return removable, nil
}

// unpinWarning says why the CID of a successful unpin stays in the caller's namespace, if it does.
func (c *Decider) unpinWarning(req api.UnpinRequest, pin api.Pin) string {
	if !pin.Claimed || req.After != nil {
		return ""
	}
	own, err := c.deps.State.ClaimsOf(req.By.In(), pin.Cid.Cid)
	switch {
	case err != nil || len(own) == 0:
		return ""
	case len(claims.WithoutNames(own)) == 0:
		return claims.NamedWarning(c.deps.State, own)
	case req.Claim != nil:
		return claims.KeptWarning(own)
	}
	return ""
}

// namedWarning is unpinWarning for an unpin of an entire CID.
func (c *Decider) namedWarning(by api.Caller, pin api.Pin) string {
	return c.unpinWarning(api.UnpinRequest{By: by}, pin)
}

// explainNamed replaces the error of an unpin that found nothing but the claims of IPNS names. The
// request is not refused before the log has seen it, because it may be the retry of one that succeeded.
func (c *Decider) explainNamed(by api.Caller, id api.Cid, err error) error {
	if api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	if named := c.onlyNames(by, id); len(named) > 0 {
		return claims.NamedError(c.deps.State, named)
	}
	return err
}

// updateBase returns the pin from which an update inherits its options. The claims of IPNS names, which are
// protected, count only if there is no other.
func (c *Decider) updateBase(namespace string, id api.Cid) (api.Pin, bool, error) {
	pin, exists, err := c.deps.State.View(namespace, id.Cid)
	if err != nil || !pin.Claimed || !pin.Protect {
		return pin, exists, err
	}
	own, err := c.deps.State.ClaimsOf(namespace, id.Cid)
	if own = claims.WithoutNames(own); len(own) > 0 {
		pin.PinOptions, pin.Inherited = api.MergeClaims(own)
	}
	return pin, exists, err
}

// onlyNames returns the caller's claims on a CID if all are those of IPNS names.
func (c *Decider) onlyNames(by api.Caller, id api.Cid) []api.Claim {
	own, err := c.deps.State.ClaimsOf(by.In(), id.Cid)
	if err != nil || len(claims.WithoutNames(own)) > 0 {
		return nil
	}
	return own
}
