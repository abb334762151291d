package deciding

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/state"
)

// encode returns the command that stores a change of claims. A pin without claim records stays plain if that can
// hold the result: no claim, or the primary claim of the default namespace with nothing but its options.
func (c *Decider) encode(set *claims.Set, cmd *state.ClaimCommand) agreement.Command {
	primary := state.ClaimRef{Namespace: api.DefaultNamespace}
	switch {
	case set.Pin.Claimed || len(cmd.Put)+len(cmd.Delete) != 1:
	case len(cmd.Delete) == 1 && cmd.Delete[0] == primary:
		unpin := state.UnpinCommand{Cid: cmd.Cid, Expect: cmd.Expect, RequestID: cmd.RequestID, At: cmd.At}
		unpin.Action, unpin.By = c.auditable(cmd.Action, cmd.By)
		return unpin
	case len(cmd.Put) == 1 && fitsPlainPin(&cmd.Put[0], shardingAfter(set, cmd)):
		pin := state.PinCommand{Pin: *cmd.Pin, Expect: cmd.Expect, RequestID: cmd.RequestID, At: cmd.At, Sharding: cmd.Sharding}
		pin.Action, pin.By = c.auditable(cmd.Action, cmd.By)
		pin.Pin.Claimed = false
		return pin
	}
	return *cmd
}

// fitsPlainPin reports whether a pin with the given Sharding stands for claim.
func fitsPlainPin(claim *api.Claim, sharding *api.Sharding) bool {
	return claim.Namespace == api.DefaultNamespace && claim.ID.Key == "" && !claim.Pending && !claim.ReplacedBy.Defined() &&
		(claim.Form == "" || claim.Form == promise.FormOf(sharding))
}

// auditable returns the action and caller for a command's audit record, or zero values while the
// cluster's command version has no audit log.
func (c *Decider) auditable(action string, by api.Caller) (string, api.Caller) {
	if c.deps.State.Version() < api.NamespacesSince {
		return "", api.Caller{}
	}
	return action, by
}
