package expiry

import (
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// claimRef identifies a claim among those of all namespaces.
type claimRef struct {
	namespace string
	id        api.ClaimID
}

// replacement is a replaced claim, with what the leader has learnt about it.
type replacement struct {
	api.Claim
	due bool // the next round must check it
	// What the holders' last answers showed: how many copies the successor needs at a revision of its pin.
	needed   int
	revision uint64
	checked  time.Time
}

// replacements lists the replaced claims at one moment.
type replacements struct {
	applied     uint64 // the list has every change up to this log index
	all         []*replacement
	byID        map[claimRef]*replacement
	bySuccessor map[api.Cid][]*replacement
	cyclic      []*replacement // the result of cycles
}

// relist reads the replaced claims again. added holds those that are new or have another successor; the others
// keep what is known about them.
func (l replacements) relist(pinset *state.Pinset) (next replacements, added []*replacement, _ error) {
	next = replacements{applied: pinset.Applied(), byID: map[claimRef]*replacement{}, bySuccessor: map[api.Cid][]*replacement{}}
	if !pinset.HasClaims() {
		return next, nil, nil
	}
	for claim, err := range pinset.ReplacedClaims() {
		if err != nil {
			return l, nil, err
		}
		ref := claimRef{claim.Namespace, claim.ID}
		one := l.byID[ref]
		if one == nil || one.ReplacedBy != claim.ReplacedBy {
			one = &replacement{}
			added = append(added, one)
		}
		one.Claim, next.byID[ref], next.all = claim, one, append(next.all, one)
		next.bySuccessor[claim.ReplacedBy.Cid] = append(next.bySuccessor[claim.ReplacedBy.Cid], one)
	}
	next.cyclic = next.cycles()
	return next, added, nil
}

// after returns the successor of one if that is being replaced too, and otherwise nil.
func (l replacements) after(one *replacement) *replacement {
	return l.byID[claimRef{one.Namespace, one.ReplacedBy}]
}

// cycles returns the newest claim of each cycle. Only imports and earlier releases create cycles.
func (l replacements) cycles() (newest []*replacement) {
	seen := map[*replacement]bool{}
	for _, one := range l.all {
		var path []*replacement
		for ; one != nil && !seen[one]; one = l.after(one) {
			seen[one], path = true, append(path, one)
		}
		if start := slices.Index(path, one); start >= 0 {
			newest = append(newest, slices.MaxFunc(path[start:], func(a, b *replacement) int { return a.Created.Compare(b.Created) }))
		}
	}
	return newest
}
