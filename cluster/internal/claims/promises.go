package claims

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/transition"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/state"
)

// fillForms gives each claim that records no form that of the pin. If namespaces share it, nothing says which of
// them chose its code, so each is also promised its maximum replication.
func (s *Set) fillForms() {
	present := promise.FormOf(s.Pin.Sharding)
	shared := false
	if present.Code() != "" {
		first := slices.IndexFunc(s.Claims, func(claim api.Claim) bool { return isRecursive(&claim) })
		shared = first >= 0 && s.Shared(s.Claims[first].Namespace)
	}
	for i := range s.Claims {
		claim := &s.Claims[i]
		if claim.Form != "" {
			continue
		}
		if claim.Form = present; shared {
			claim.Form = promise.Of(claim).WithCopies(claim.Options.ReplicationFactorMax).Form
		}
		if s.RecordsForms && isRecursive(claim) {
			s.unrecorded = append(s.unrecorded, refOf(*claim))
		}
	}
}

// asStored returns put as a command stores it. If a claim asks for another form than the pin has, or may make a coded
// pin a shared one, the other claims record theirs, and come first. While nothing has or asks for shards, no
// claim records a form, and it clears those in put.
func (s Set) asStored(put, remove []api.Claim) []api.Claim {
	present := promise.FormOf(s.Pin.Sharding)
	differs := func(claim api.Claim) bool { return claim.Form != present }
	switch {
	case !s.RecordsForms:
		put = slices.Clone(put) // the change is still derived from their forms
	case slices.ContainsFunc(put, differs), len(put) > 0 && present.Code() != "":
		return append(except(s.Unrecorded(), slices.Concat(put, remove)), put...)
	case s.Pin.Sharding != nil || slices.ContainsFunc(s.Claims, differs):
		return put
	}
	for i := range put {
		put[i].Form = ""
	}
	return put
}

// except returns the claims of all whose namespace and key are not in others. It modifies all.
func except(all, others []api.Claim) []api.Claim {
	return slices.DeleteFunc(all, func(claim api.Claim) bool {
		return slices.ContainsFunc(others, func(other api.Claim) bool { return refOf(other) == refOf(claim) })
	})
}

// Unrecorded returns the claims that must be stored when the pin gets a form which they have not asked for.
func (s Set) Unrecorded() []api.Claim {
	return slices.DeleteFunc(slices.Clone(s.Claims), func(claim api.Claim) bool { return !slices.Contains(s.unrecorded, refOf(claim)) })
}

// With returns the set as it is once put is stored. Its pin stays.
func (s Set) With(put ...api.Claim) Set {
	s.Claims = s.after(put, nil)
	return s
}

// Wanted returns what the claims need together. A claim whose limits refuse the content does not count.
func (s Set) Wanted() promise.Wanted {
	if s.Pin.Sharding == nil {
		return promise.Derive(s.Claims)
	}
	return promise.Derive(Without(s.Claims, func(claim *api.Claim) bool { return claim.Pending && !Accepts(*claim, s.Pin.Sharding.Bytes) }))
}

// promisedCopies returns the lowest maximum replication that keeps the promises. A code needs no replicas, but
// those that the pin has stay until it is complete.
func (s Set) promisedCopies() int {
	wanted := s.Wanted()
	if wanted.Form.Code() != "" {
		return min(wanted.Copies, s.Pin.ReplicationFactorMax)
	}
	return wanted.Copies
}

// copiesDespiteTags returns the minimum replication below which the require and avoid tags of one namespace raise
// an alert for another, and release no holder that does not comply. That is what its code equals, or the two
// copies that a write waits for: a larger maximum may exceed the cluster.
func (s Set) copiesDespiteTags() (copies int) {
	for i := range s.Claims {
		tagged := &s.Claims[i]
		require, avoid := tagged.Options.Require, tagged.Options.Avoid
		if (len(require) == 0 || tagged.Inherited.Require) && (len(avoid) == 0 || tagged.Inherited.Avoid) {
			continue
		}
		for j := range s.Claims {
			c := &s.Claims[j]
			if trash.Owner(c.Namespace) != trash.Owner(tagged.Namespace) && isRecursive(c) &&
				!(slices.Equal(c.Options.Require, require) && slices.Equal(c.Options.Avoid, avoid)) {
				copies = max(copies, promise.Least(c.Form).Copies, min(2, c.Options.ReplicationFactorMax))
			}
		}
	}
	return copies
}

// Conversion returns the shards that the claims ask for in place of whole copies. Its Form is empty if they ask for
// none. Content that is not complete for any of them waits for the meter.
func (s Set) Conversion() transition.Wanted {
	form := s.Wanted().Form
	if form == "" || form == api.FormWhole || !slices.ContainsFunc(s.Claims, func(claim api.Claim) bool { return !claim.Pending && isRecursive(&claim) }) {
		return transition.Wanted{}
	}
	return transition.Wanted{Form: form, ShardSize: s.ShardSize()}
}

// MinTenantShardSize keeps a tenant from multiplying the entries of the pinset, which no quota counts.
const MinTenantShardSize = 16 << 20

// ShardSize returns the size of new shards for the oldest claim that asks for some.
func (s Set) ShardSize() uint64 {
	for _, claim := range s.Claims {
		switch {
		case claim.Form == api.FormWhole:
		case trash.Owner(claim.Namespace) == api.DefaultNamespace:
			return max(claim.Options.ShardLimit(), api.MinShardSize)
		default:
			return max(claim.Options.ShardLimit(), MinTenantShardSize)
		}
	}
	return api.DefaultShardSize
}

func isRecursive(claim *api.Claim) bool { return claim.Options.Mode.MaxDepth() < 0 }

// Shared reports whether another namespace than the given one, or than the owner of that trash, needs the entire DAG.
func (s Set) Shared(namespace string) bool {
	return slices.ContainsFunc(s.Claims, func(claim api.Claim) bool {
		return trash.Owner(claim.Namespace) != trash.Owner(namespace) && isRecursive(&claim)
	})
}

// Recursive returns the claims of a namespace and of its trash that need the entire DAG, in a new slice.
func (s Set) Recursive(namespace string) (own []api.Claim) {
	for i := range s.Claims {
		if claim := &s.Claims[i]; trash.Owner(claim.Namespace) == namespace && isRecursive(claim) {
			own = append(own, *claim)
		}
	}
	return own
}

// FormOf returns the form that a namespace has asked for, or "" if it does not need the entire DAG.
func (s Set) FormOf(namespace string) api.Form {
	if own := s.Recursive(namespace); len(own) > 0 {
		return own[len(own)-1].Form
	}
	return ""
}

// InForm returns put, preceded by the other claims of a namespace that have to change, all with the given form.
func (s Set) InForm(namespace string, form api.Form, put, remove []api.Claim) []api.Claim {
	others := slices.DeleteFunc(s.Recursive(namespace), func(claim api.Claim) bool { return claim.Form == form })
	if len(others) > 0 {
		put = append(except(others, slices.Concat(put, remove)), put...)
	}
	for i := range put {
		put[i].Form = form
	}
	return put
}

// GivesWay reports whether a sharded pin, or the stripe of a shard, is too wide for a number of peers and gets another
// form when the others drain. The codes of the default namespace do not, because the operator can convert them first.
func GivesWay(pinset *state.Pinset, pin api.Pin, peers int) bool {
	code := promise.FormOf(pin.Sharding).Code()
	if pin.Stripe != nil {
		code = pin.Stripe.Erasure
	}
	root := owner.Of(pinset, pin)
	set, err := Load(pinset, root.Cid, root)
	return err == nil && set.RecordsForms && code.Width() > peers && set.FormOf(api.DefaultNamespace).Code().Width() <= peers
}
