package meter

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	reviewBudget = 256                    // claims that one round reviews
	reviewPause  = 500 * time.Millisecond // between rounds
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

// Review lowers the charges that exceed what the holders measure, until ctx is cancelled.
func (m *Meter) Review(ctx context.Context) {
	m.review = review{due: time.Now().Add(reviewDelay)}
	worker.Every(ctx, reviewPause, func(ctx context.Context) error {
		if m.review.unsettled = m.recounting.Swap(false) || m.review.unsettled; m.review.due.IsZero() {
			m.review = m.review.next()
		}
		err := m.reviewNext(ctx)
		if err != nil {
			m.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot check the charged sizes of pins; will retry", "err", err)
		}
		return err
	})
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
	err := errors.Join(m.endExemptions(ctx, charged), m.lowerCharges(ctx, charged))
	if m.review.unsettled = m.review.unsettled || err != nil; read < reviewBudget {
		m.review = m.review.next()
	}
	return err
}

// endExemptions charges the claims that a leader of release 0.5 has kept for good without ending their exemption.
func (m *Meter) endExemptions(ctx context.Context, charged []api.Claim) error {
	var commands [][]byte
	for _, claim := range charged {
		if claim.Exempt == 0 || claim.Trashed != nil || claims.MayBeExempt(claim) {
			continue
		}
		m.review.unsettled = true
		set, err := claims.Read(m.State, claim.ID.Cid)
		if err != nil {
			return err
		}
		if current, exists := set.Find(claim.Namespace, claim.ID.Key); exists {
			cmd := set.Change([]api.Claim{current}, nil, m.Members, m.Wall())
			cmd.NoQuota = true
			commands = append(commands, cmd.Encode())
		}
	}
	return m.commit(ctx, commands)
}

// lowerCharges commits the measured sizes of the claims that are charged more.
func (m *Meter) lowerCharges(ctx context.Context, charged []api.Claim) error {
	if len(charged) == 0 {
		return nil
	}
	polled, err := m.observe(ctx, charged)
	if err != nil {
		return err
	}
	var commands [][]byte
	for _, o := range polled {
		if !slices.ContainsFunc(o.claims, func(claim api.Claim) bool {
			size, known := o.SizeAt(claim.Options.Mode)
			return !known || size < claim.Bytes
		}) {
			continue
		}
		m.review.unsettled = true
		set, err := claims.Load(m.State, o.Pin.Cid, o.Pin)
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

// observe asks the holders of the claims' pins for their final sizes.
func (m *Meter) observe(ctx context.Context, charged []api.Claim) (polled []*observation, err error) {
	var cids []api.Cid
	byCid := map[api.Cid][]api.Claim{}
	for _, claim := range charged {
		if byCid[claim.ID.Cid] == nil {
			cids = append(cids, claim.ID.Cid)
		}
		byCid[claim.ID.Cid] = append(byCid[claim.ID.Cid], claim)
	}
	updates, err := m.Watcher.Fresh(ctx, cids...)
	for _, u := range updates {
		if m.NoteSize(u); !u.Gone {
			polled = append(polled, &observation{Summary: u.Copies().WithFinalSizes(), claims: byCid[u.Pin.Cid]})
		}
	}
	return polled, err
}

// lowered returns the polled claims that are charged more than their size, with that size.
func lowered(set claims.Set, o *observation) (put []api.Claim) {
	if set.Pin.Revision != o.Pin.Revision {
		return nil // the statuses may be for another pin mode
	}
	for _, polled := range o.claims {
		claim, _ := set.Find(polled.Namespace, polled.ID.Key)
		if size, _ := o.SizeAt(claim.Options.Mode); !claim.Pending && size > 0 && size < claim.Bytes {
			put = append(put, claims.Completed(claim, size))
		}
	}
	return put
}
