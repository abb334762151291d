package meter

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
)

const (
	reviewBudget = 256 // claims that one round reviews
	// reviewDelay is the time before the first pass of a term, and the shortest between two passes.
	reviewDelay    = 3 * time.Second
	reviewInterval = 24 * time.Hour // the longest time between two passes
)

// review is the progress of a pass over all charged claims, which lowers each charge to what the holders
// measure. Earlier releases charged a direct claim for the entire DAG, and a raw block for every link to it.
type review struct {
	due       time.Time     // zero after a pass that found every charge right
	pause     time.Duration // before this pass
	after     api.Claim     // the last claim of the previous round
	unsettled bool          // this pass has seen a claim whose size is unknown, or whose correction may conflict
}

// next returns the pass that follows r.
func (r review) next() review {
	if !r.unsettled {
		return review{}
	}
	pause := min(max(2*r.pause, reviewDelay), reviewInterval)
	return review{due: time.Now().Add(pause), pause: pause}
}

// repeatFor asks for another pass if a new claim may be charged a size that its holder is measuring again.
func (r *review) repeatFor(polled []*observation) {
	for _, o := range polled {
		for _, short := range o.info.PeerMap {
			r.unsettled = r.unsettled || short.Recounting
		}
	}
	if r.due.IsZero() {
		*r = r.next()
	}
}

// reviewNext reviews the next claims if a pass is due. It waits for a version in which no peer overcharges.
func (m *Meter) reviewNext(ctx context.Context) error {
	if m.review.due.IsZero() || time.Now().Before(m.review.due) || m.State.Version() < api.IsolationSince {
		return nil
	}
	var charged []api.Claim
	read := 0
	for claim, err := range m.State.ClaimsAfter(m.review.after) {
		if err != nil {
			return err
		}
		if m.review.after = claim; !claim.Pending && claim.Bytes > 0 {
			charged = append(charged, claim)
		}
		if read++; read == reviewBudget {
			break
		}
	}
	err := m.lowerCharges(ctx, charged)
	if m.review.unsettled = m.review.unsettled || err != nil; read < reviewBudget {
		m.review = m.review.next()
	}
	return err
}

// lowerCharges commits the measured sizes of the claims that are charged more.
func (m *Meter) lowerCharges(ctx context.Context, charged []api.Claim) error {
	if len(charged) == 0 {
		return nil
	}
	polled, err := m.poll(ctx, charged)
	if err != nil {
		return err
	}
	var commands [][]byte
	for _, o := range polled {
		maps.DeleteFunc(o.info.PeerMap, func(_ string, short api.PinInfoShort) bool { return short.Recounting })
		if !slices.ContainsFunc(o.claims, func(claim api.Claim) bool {
			size, known := claims.SizeOf(claim, o.pin, o.info)
			return !known || size < claim.Bytes
		}) {
			continue
		}
		m.review.unsettled = true
		set, err := claims.Load(m.State, o.pin.Cid, o.pin)
		if err != nil {
			return err
		}
		if put := lowered(set, o); len(put) > 0 {
			cmd := set.Change(put, nil, m.Members, m.Wall())
			cmd.NoQuota = true
			commands = append(commands, cmd.Encode())
		}
	}
	return m.commit(ctx, commands)
}

// lowered returns the polled claims that are charged more than their size, with that size.
func lowered(set claims.Set, o *observation) (put []api.Claim) {
	if set.Pin.Revision != o.pin.Revision {
		return nil // the statuses may be for another pin mode
	}
	for _, polled := range o.claims {
		claim, _ := set.Find(polled.Namespace, polled.ID.Key)
		if size, _ := claims.SizeOf(claim, o.pin, o.info); !claim.Pending && size > 0 && size < claim.Bytes {
			put = append(put, claims.Completed(claim, size))
		}
	}
	return put
}
