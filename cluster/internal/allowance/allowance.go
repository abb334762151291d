package allowance

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Decider commits changes to pins.
type Decider interface {
	Decide(ctx context.Context, about api.Cid, next func(context.Context) (agreement.Command, error)) (api.PinResult, error)
}

// Remover removes a claim unless it has changed, and records action in the audit log.
type Remover interface {
	RemoveClaim(ctx context.Context, claim api.Claim, action string) (removed bool, err error)
}

// Allowance works on the leader. Its methods may run concurrently, and can be repeated after a failure. The caller
// sets all fields.
type Allowance struct {
	State   *state.Pinset
	Pins    Decider
	Claims  Remover
	Members func() []peer.ID
	Wall    func() time.Time
}

// ApplyAll is Apply for every namespace. It finds what an import, an earlier release or a changed quota has left.
func (a Allowance) ApplyAll(ctx context.Context) (failure error) {
	replaced, err := claims.Replaced(a.State)
	if err != nil {
		return err
	}
	for _, namespace := range a.State.Namespaces() {
		if hasAllowance(namespace) && namespace.Usage.Pins+namespace.Trash.Pins > 0 && ctx.Err() == nil {
			failure = errors.Join(failure, a.apply(ctx, namespace, replaced[namespace.Name]))
		}
	}
	return failure
}

// Apply exempts the versions that fit into the allowance of a namespace, and evicts the earlier targets and
// retired versions that do not. A namespace without max-bytes pays for them instead.
func (a Allowance) Apply(ctx context.Context, name string) error {
	namespace, _ := a.State.Namespace(name)
	if !hasAllowance(namespace) {
		return nil
	}
	replaced, err := claims.Replaced(a.State)
	if err != nil {
		return err
	}
	return a.apply(ctx, namespace, replaced[name])
}

func hasAllowance(namespace api.Namespace) bool {
	return namespace.Quota.MaxBytes > 0 || namespace.Quota.MaxPins > 0 && namespace.Trash.Pins > 0
}

// apply serves the replaced claims first, because they cannot be evicted (INV-REPLACE).
func (a Allowance) apply(ctx context.Context, namespace api.Namespace, replaced []api.Claim) error {
	first, others, err := a.trimRetired(ctx, namespace)
	if err != nil || namespace.Quota.MaxBytes == 0 {
		return err
	}
	exempt, left, err := a.chooseReplaced(namespace, replaced)
	if err != nil {
		return err
	}
	targets, err := held.EarlierTargets(ctx, a.State, namespace.Name)
	if err != nil {
		return err
	}
	counted := map[api.Cid]bool{} // several names may have had one target, which may also be a retired version
	for _, claim := range slices.Concat(first, targets, others) {
		switch {
		case claim.Pending:
		case counted[claim.ID.Cid]:
			exempt = append(exempt, claim)
		case claim.Bytes <= left:
			exempt, left, counted[claim.ID.Cid] = append(exempt, claim), left-claim.Bytes, true
		default:
			if _, err := a.Claims.RemoveClaim(ctx, claim, claims.ActionEvicted); err != nil {
				return err
			}
		}
	}
	for _, claim := range exempt {
		if err := a.exempt(ctx, claim); err != nil {
			return err
		}
	}
	return nil
}

// trimRetired evicts the retired versions beyond max-pins, and returns the rest as held.RetiredVersions does.
func (a Allowance) trimRetired(ctx context.Context, namespace api.Namespace) (first, others []api.Claim, err error) {
	first, others, err = held.RetiredVersions(ctx, a.State, namespace)
	for limit := namespace.Quota.MaxPins; err == nil && limit > 0 && uint64(len(first)+len(others)) > limit; {
		var last api.Claim
		if len(others) > 0 {
			others, last = others[:len(others)-1], others[len(others)-1]
		} else {
			first, last = first[:len(first)-1], first[len(first)-1]
		}
		_, err = a.Claims.RemoveClaim(ctx, last, claims.ActionEvicted)
	}
	return first, others, err
}

// chooseReplaced returns the replaced claims to exempt, and what is then left of the allowance. Most are gone in a
// moment, so one is worth a write only if the quota has no room for another of its size.
func (a Allowance) chooseReplaced(namespace api.Namespace, replaced []api.Claim) (exempt []api.Claim, left uint64, _ error) {
	left = namespace.Quota.MaxBytes
	for _, claim := range replaced {
		left -= min(left, claim.Exempt)
	}
	room, _ := namespace.BytesLeft()
	for _, claim := range replaced {
		trashed := trash.Retention(namespace) > 0 && claims.Restorable(claim, true) && !held.Retires(namespace, claim) // its entry will be charged
		if claim.Pending || claim.Exempt > 0 || claim.Bytes <= room || claim.Bytes > left || trashed {
			continue
		}
		next, exists, err := claims.SuccessorOf(a.State, claim)
		if err != nil {
			return nil, 0, err
		}
		if exists && !next.Pending { // until then, claim is the version that the customer has
			exempt, left = append(exempt, claim), left-claim.Bytes
		}
	}
	return exempt, left, nil
}

// exempt stores the exemption of a claim, unless the claim has one or has changed.
func (a Allowance) exempt(ctx context.Context, claim api.Claim) error {
	if claim.Exempt == claim.Bytes {
		return nil
	}
	_, err := a.Pins.Decide(ctx, claim.ID.Cid, func(context.Context) (agreement.Command, error) {
		set, err := claims.Read(a.State, claim.ID.Cid)
		if err != nil {
			return nil, err
		}
		current, _ := set.Find(claim.Namespace, claim.ID.Key)
		if !claims.MayBeExempt(current) || current.Bytes != claim.Bytes || current.Exempt > 0 {
			return nil, agreement.ErrNothingToDo
		}
		current.Exempt = current.Bytes
		return set.Change([]api.Claim{current}, nil, a.Members, a.Wall()), nil
	})
	if errors.Is(err, agreement.ErrNothingToDo) {
		return nil
	}
	return err
}
