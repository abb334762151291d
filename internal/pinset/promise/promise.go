package promise

import (
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Promise is a form, and the number of replicas that must survive as many failures as it does. The zero value
// asks for nothing.
//
// The other guarantees follow from these two. Whole copies are written, repaired and spread over zones on no more
// peers than replicated shards, and those on fewer than any code. A code with no less parity and no more shards
// than another survives the loss of every zone that the other does, and can be repaired wherever the other can.
type Promise struct {
	Form   api.Form
	Copies int
}

// FormOf returns the form that a pin has or is being converted to. s may be nil.
func FormOf(s *api.Sharding) api.Form {
	if s == nil || s.State == api.ShardsJoining {
		return api.FormWhole
	}
	return Sharded(s.Target().Erasure)
}

// Sharded returns the form of shards with a code, which may be empty.
func Sharded(code api.Erasure) api.Form {
	if code == "" {
		return api.FormShards
	}
	return api.Form(code)
}

// Of returns the promise of a claim. A code takes the place of its maximum replication.
func Of(claim *api.Claim) Promise {
	switch code := claim.Form.Code(); {
	case code != "":
		return onPeers(code.Width(), max(code.Copies(), claim.Options.ReplicationFactorMin))
	case claim.Form == api.FormShards:
		return Promise{api.FormShards, max(1, claim.Options.ReplicationFactorMax)}
	}
	return Promise{api.FormWhole, max(1, claim.Options.ReplicationFactorMax)}
}

// Least returns the weakest promise in a form.
func Least(form api.Form) Promise {
	if code := form.Code(); code != "" {
		return Promise{form, code.Copies()}
	}
	return Promise{form, 1}
}

// onPeers returns the code with width shards that equals a number of copies, or replicated shards if there is none.
func onPeers(width, copies int) Promise {
	code, _ := api.ParseErasure(fmt.Sprintf("%d+%d", width-copies+1, copies-1)) // empty if it is impossible
	return Promise{Sharded(code), copies}
}

// And returns the weakest promise that keeps both p and q.
func (p Promise) And(q Promise) Promise {
	copies := max(p.Copies, q.Copies)
	switch {
	case p.Form == "":
		return q
	case q.Form == "":
		return p
	case p.Form == api.FormWhole || q.Form == api.FormWhole:
		return Promise{api.FormWhole, copies}
	case p.Form == api.FormShards || q.Form == api.FormShards:
		return Promise{api.FormShards, copies}
	}
	return onPeers(min(p.Form.Code().Width(), q.Form.Code().Width()), copies)
}

// WithCopies returns p, with more parity or replicas if it has fewer copies.
func (p Promise) WithCopies(copies int) Promise {
	if code := p.Form.Code(); code != "" && copies > p.Copies {
		return onPeers(code.Width(), copies)
	}
	return Promise{p.Form, max(p.Copies, copies)}
}

// Wanted is what keeps the promises of all claims on a CID. Its Form is empty if none needs the entire DAG.
type Wanted struct {
	Promise
	// InShards is the same without whole copies. Its Form is empty if no claim asks for shards.
	InShards Promise
	// Everywhere says that a claim asks for a whole copy on every peer, which no shards equal.
	Everywhere bool
}

// Derive returns what claims need together, in whatever order they came.
func Derive(claims []api.Claim) (w Wanted) {
	minimum := 0 // of the depth-limited claims: only the shards have their blocks, while each holder has the root
	for i := range claims {
		if depth := claims[i].Options.Mode.MaxDepth(); depth >= 0 {
			if depth > 0 {
				minimum = max(minimum, claims[i].Options.ReplicationFactorMin)
			}
			continue
		}
		p := Of(&claims[i])
		if w.Promise = w.And(p); p.Form != api.FormWhole {
			w.InShards = w.InShards.And(p)
		} else if claims[i].Options.ReplicationFactorMin == api.Everywhere {
			w.Everywhere = true
		}
	}
	w.Promise = w.WithCopies(minimum)
	w.InShards = w.InShards.WithCopies(w.Copies)
	return w
}
