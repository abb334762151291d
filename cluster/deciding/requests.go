package deciding

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
)

// withAdopters returns the Pinning Service API requests that take options from a primary claim of their
// namespace, followed by that claim. A request takes only the replication and priority that it left to the
// cluster, and only from a claim that keeps all of the content indefinitely, as the request does. The
// caller of req must have the right to lower its replication.
func withAdopters(set claims.Set, primary api.Claim, req *api.PinRequest) (put []api.Claim) {
	from := primary.Options
	if primary.ID.Key != "" || !from.ExpireAt.IsZero() || from.Mode != api.ModeRecursive {
		return []api.Claim{primary}
	}
	for _, old := range set.Of(primary.Namespace) {
		request := old
		if request.Inherited.Replication && !primary.Inherited.Replication && reduction.Permitted(req.By, req.Force, isProtected(old)) {
			lo, hi := &request.Options.ReplicationFactorMin, &request.Options.ReplicationFactorMax
			*lo, *hi = fewer(*lo, from.ReplicationFactorMin), fewer(*hi, from.ReplicationFactorMax)
		}
		if request.Options.Priority == "" && from.Priority == api.PriorityLow {
			request.Options.Priority = from.Priority
		}
		if request.ID.IsRequest() && !claims.IsFurtherRecord(request) && !sameClaim(old, request) {
			put = append(put, request)
		}
	}
	return append(put, primary)
}

// fewer returns the replication factor that means fewer replicas.
func fewer(a, b int) int {
	if a == api.Everywhere || b == api.Everywhere {
		return max(a, b)
	}
	return min(a, b)
}

// resultWarning returns the warning for a pin request that has succeeded, or "".
func (c *Decider) resultWarning(req *api.PinRequest, result *api.PinResult) string {
	rest, kept, key := req.Options, c.keptCopiesWarning(req, result), req.Claim
	if kept != "" {
		rest.ReplicationFactorMin, rest.ReplicationFactorMax = 0, 0
	}
	if result.Claim != nil {
		key = result.Claim.ID.Key
	}
	return strings.TrimSpace(kept + " " + pinWarning(&rest, result, func() string {
		return whereListed(c.otherClaims(req.By.In(), api.ClaimID{Cid: req.Cid, Key: key}))
	}))
}

// otherClaims returns the other claims of a namespace on the CID of id, for a warning. After an error there are none.
func (c *Decider) otherClaims(namespace string, id api.ClaimID) []api.Claim {
	all, _ := c.deps.State.ClaimsOf(namespace, id.Cid.Cid)
	return slices.DeleteFunc(all, func(other api.Claim) bool { return other.ID == id })
}

// whereListed returns sentences that say where the user finds some claims, each after a space.
func whereListed(others []api.Claim) (text string) {
	if slices.ContainsFunc(others, managed.IsSyncVersion) {
		text += " 'cluster-ctl sync --list --name NAME' lists the versions of a sync."
	}
	if slices.ContainsFunc(others, func(other api.Claim) bool {
		return other.ID.IsRequest() && other.Options.Metadata[managed.SyncNameKey] == "" && !claims.IsFurtherRecord(other)
	}) {
		text += " The Pinning Service API lists its requests."
	}
	if at := slices.IndexFunc(others, claims.IsFurtherRecord); at >= 0 {
		text += fmt.Sprintf(" It was also uploaded as %+q; --name selects that record.", others[at].Options.Name)
	}
	return text
}

// keptCopiesWarning says why a claim has higher replication factors than req would have given it, if admitOverwrite
// has kept them.
func (c *Decider) keptCopiesWarning(req *api.PinRequest, result *api.PinResult) string {
	own := &result.Pin.PinOptions
	if req.Revision != 0 || reduction.Permitted(req.By, req.Force, own.Protect) {
		return ""
	}
	wanted := withCodedFactors(req.Options)
	switch update := wanted.PinUpdate; {
	case update.Defined() && req.Keep: // whose factors apply depends on whether the pin existed
		return ""
	case update.Defined():
		base, _, _ := c.updateBase(req.By.In(), update) // without it, there is no warning
		wanted = withoutInherited(base.PinOptions, base.Inherited, &wanted)
	case !req.Keep && (req.Claim != "" || req.Reset.Apply(*own).ReplicationFactorMax == 0):
		wanted.ReplicationFactorMin, wanted.ReplicationFactorMax = c.defaultFactors(wanted)
	}
	if result.Claim != nil {
		own = &result.Claim.Options
	} else if result.Pin.Claimed && reduction.FewerCopies(&wanted, own) { // the result of a bulk line has no claim
		all, _ := c.deps.State.ClaimsOf(req.By.In(), req.Cid.Cid)
		claim, _ := claims.Set{Claims: all}.Find(req.By.In(), req.Claim)
		own = &claim.Options
	}
	if !reduction.FewerCopies(&wanted, own) {
		return ""
	}
	return reduction.Warning(req.By, api.ClaimID{Cid: req.Cid, Key: req.Claim}, own)
}

// pinWarning names the requested options that the resulting pin of the caller's namespace does not have,
// with the cause and the remedy. It returns "" if there is none. others is whereListed for the namespace's other claims.
func pinWarning(asked *api.PinOptions, result *api.PinResult, others func() string) string {
	if result.Claim != nil && result.Claim.Form == api.FormWhole && !asked.InShards() { // its shards are another namespace's
		whole := *result
		if whole.Pin.Sharding = nil; result.Pin.IsEverywhere() && result.Pin.RootOnly() {
			return strings.TrimSpace(fmt.Sprintf("%s is stored in shards, and gets a whole copy on every peer once each has room for one. %s",
				whole.Pin.Cid, pinWarning(asked, &whole, others)))
		}
		result = &whole
	}
	if asked.Erasure != "" || result.Pin.Sharding.RootHolders() > 0 { // the code sets the factors
		if warning := shardWarning(asked, &result.Pin); warning != "" {
			return warning
		}
		rest := *asked
		rest.ReplicationFactorMax, asked = 0, &rest
	}
	kept := overridden(asked, &result.Pin.PinOptions)
	if len(kept) == 0 {
		return shardWarning(asked, &result.Pin)
	}
	cause := "this request never makes an existing pin keep less; use 'cluster-ctl pin add' to change its options"
	switch {
	case asked.PinUpdate.Defined():
		cause = "pin-update takes them from the other pin; pin it again without pin-update"
	case result.Pin.Claimed && (result.Claim == nil || len(overridden(asked, &result.Claim.Options)) < len(kept)):
		cause = "another pin request of this namespace needs more; they apply once it is deleted, as with 'cluster-ctl pin rm'." + others()
	}
	return fmt.Sprintf("%s keeps %s. The requested values are not in effect, because %s", result.Pin.Cid, strings.Join(kept, ", "), cause)
}

// stillPinned says why the CID of a request that was removed or replaced stays pinned in the caller's
// namespace. It returns "" if nothing else is known to keep it.
func (c *Pins) stillPinned(ctx context.Context, req *api.UnpinRequest) string {
	if req.Claim == nil || req.Revision != 0 {
		return ""
	}
	c.agreement.CatchUp(ctx)
	gone := api.ClaimID{Cid: req.Cid, Key: *req.Claim}
	all, err := c.decider.deps.State.ClaimsOf(req.By.In(), req.Cid.Cid)
	others := slices.DeleteFunc(all, func(c api.Claim) bool { return c.ID == gone })
	active := slices.DeleteFunc(slices.Clone(others), isReplaced)
	switch {
	case err != nil || len(others) == 0:
		return ""
	case len(active) == 0:
		return fmt.Sprintf("%s stays pinned until the cluster has removed a request that was replaced", gone.Cid)
	case slices.ContainsFunc(active, isProtected):
		return fmt.Sprintf("%s stays pinned because it is protected; 'cluster-ctl pin rm --force CID' unpins it", gone.Cid)
	}
	return fmt.Sprintf("%s stays pinned for other requests or uploads (%d, such as the requestid %s); "+
		"delete those too, or use 'cluster-ctl pin rm CID'", gone.Cid, len(active), active[0].ID)
}

func isProtected(claim api.Claim) bool { return claim.Options.Protect }

func isReplaced(claim api.Claim) bool {
	return claim.ReplacedBy.Defined() || claim.Options.Metadata[api.MetaReplacedBy] != ""
}

// overridden describes the options of got that differ from those that asked sets.
func overridden(asked, got *api.PinOptions) (out []string) {
	switch {
	case asked.ExpireAt.IsZero():
	case got.ExpireAt.IsZero():
		out = append(out, "no expiry")
	case got.ExpireAt.Sub(asked.ExpireAt) > expirySlack:
		out = append(out, "the expiry "+got.ExpireAt.UTC().Format(time.RFC3339))
	}
	if lo, hi := asked.ReplicationFactorMin, asked.ReplicationFactorMax; lo != 0 && lo != got.ReplicationFactorMin || hi != 0 && hi != got.ReplicationFactorMax {
		out = append(out, fmt.Sprintf("the replication factors %d and %d", got.ReplicationFactorMin, got.ReplicationFactorMax))
	}
	if asked.Mode != "" && asked.Mode != got.Mode && !asked.Mode.Covers(got.Mode) {
		out = append(out, "the mode "+string(got.Mode))
	}
	if asked.MaxSize != 0 && asked.MaxSize != got.MaxSize {
		out = append(out, "a larger or no max-size")
	}
	if asked.Priority != "" && asked.Priority != got.Priority && (asked.Priority != api.PriorityNormal || got.Priority != "") {
		out = append(out, "a higher priority")
	}
	if lacksAny(got.Require, asked.Require) || lacksAny(got.Avoid, asked.Avoid) || lacksAny(got.SpreadBy, asked.SpreadBy) {
		out = append(out, "other placement constraints")
	}
	return out
}

// expirySlack is how much later than requested an expiry may be without a warning. A relative expiry is
// converted by the clocks of different peers.
const expirySlack = time.Second

func lacksAny(have, wanted []string) bool {
	return slices.ContainsFunc(wanted, func(tag string) bool { return !slices.Contains(have, tag) })
}
