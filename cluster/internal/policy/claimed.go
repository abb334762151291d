package policy

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// adaptation is the effect of a policy on one pin.
type adaptation struct {
	next    api.Pin // the pin with the new options
	changes bool
	claims  *state.ClaimCommand // set if the pin changes and has claim records, which must change too
}

// adaptPin applies new cluster defaults to a pin. If the pin is derived from claims (pin requests),
// it changes each claim within its namespace's quota, since a change to the pin alone would be undone.
func (e *Enforcer) adaptPin(order api.PolicyOrder, pin api.Pin) (adaptation, error) {
	form := layout.Of(pin)
	if form.IsPart() { // it gets the options of its pin
		return adaptation{next: pin}, nil
	}
	adapted, err := e.adaptOptions(order, pin)
	next, possible := form.Keep(adapted.next)
	if !possible {
		return adaptation{next: pin}, err
	}
	if adapted.changes && next.ReplicationFactorMax != adapted.next.ReplicationFactorMax {
		adapted.changes = adapted.claims != nil || !next.Same(pin.PinOptions)
	}
	adapted.next = next
	return adapted, err
}

func (e *Enforcer) adaptOptions(order api.PolicyOrder, pin api.Pin) (adaptation, error) {
	if !pin.Claimed {
		next, changes := order.Adapt(pin)
		return adaptation{next: next, changes: changes}, nil
	}
	set, err := claims.Load(e.State, pin.Cid, pin)
	if err != nil {
		return adaptation{}, err
	}
	var put []api.Claim
	for _, claim := range set.Claims {
		next, changes := order.Adapt(set.AsPin(claim))
		if !changes {
			continue
		}
		if namespace, _ := e.State.Namespace(trash.Owner(claim.Namespace)); next.Inherited.Replication {
			claims.CapReplication(&next.PinOptions, namespace.Quota)
		}
		if !next.Same(claim.Options) {
			claim.Options, claim.Inherited = next.PinOptions, next.Inherited
			put = append(put, claim)
		}
	}
	if len(put) == 0 {
		return adaptation{next: pin}, nil
	}
	cmd := set.Change(put, nil, e.Peers.Members, e.Relocator.Wall())
	cmd.NoQuota = true
	return adaptation{next: *cmd.Pin, changes: true, claims: &cmd}, nil
}

// command returns the command that replaces current with the adapted pin.
func (e *Enforcer) command(a adaptation, current api.Pin) agreement.Command {
	if a.claims == nil {
		return e.Relocator.PinCommand(a.next, current.Revision)
	}
	cmd := *a.claims
	cmd.Pin, cmd.Expect = &a.next, current.Revision
	return cmd
}
