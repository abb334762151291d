package meter

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	interval = 500 * time.Millisecond
	// budget is the number of claims that one round polls, over all namespaces.
	budget = 1024
	// catchUpInterval is the shorter pause after a round that measured many pins, to keep up with fast holders.
	catchUpInterval = 50 * time.Millisecond
)

// Log commits commands.
type Log interface {
	ProposeAll(ctx context.Context, commands [][]byte) (results []any, err error)
}

// Statuses queries peers for the status of pins.
type Statuses interface {
	StatusOf(context.Context, []api.Pin, api.StatusQuery) []api.GlobalPinInfo
}

// Meter measures pins of unknown size for the namespaces' quotas, during one leadership term. The
// caller sets all exported fields.
type Meter struct {
	State    *state.Pinset
	Log      Log
	Statuses Statuses
	Members  func() []peer.ID
	Wall     func() time.Time
	Logger   *slog.Logger

	cursors map[string]api.ClaimID // the last claim polled in each namespace that has more
	last    string                 // the last namespace polled, if a round could not poll all
	review  review
}

// Run calls Round periodically until ctx is cancelled.
func (m *Meter) Run(ctx context.Context) {
	m.review = review{due: time.Now().Add(reviewDelay)}
	for wait := interval; backoff.Sleep(ctx, wait); {
		charged, err := m.Round(ctx)
		if err != nil {
			m.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot record the sizes of new pins; will retry", "err", err)
		}
		if wait = interval; charged >= budget/8 {
			wait = catchUpInterval
		} else if err := m.reviewNext(ctx); err != nil {
			m.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot check the charged sizes of pins; will retry", "err", err)
		}
	}
}

// Round polls the holders of the next claims of unknown size, records the sizes of the complete
// ones, and returns their number.
func (m *Meter) Round(ctx context.Context) (charged int, err error) {
	pending, err := m.next()
	if err != nil || len(pending) == 0 {
		return 0, err
	}
	polled, err := m.poll(ctx, pending)
	if err != nil {
		return 0, err
	}
	m.review.repeatFor(polled)
	return m.settle(ctx, polled)
}

// next returns up to budget pending claims. Namespaces get equal shares, and those that need less leave
// the rest to the others.
func (m *Meter) next() (pending []api.Claim, err error) {
	waiting := m.waiting()
	slices.SortStableFunc(waiting, func(a, b api.Namespace) int { return cmp.Compare(a.Usage.Pending, b.Usage.Pending) })
	for i, namespace := range waiting {
		end := len(pending) + (budget-len(pending))/(len(waiting)-i)
		after := m.cursors[namespace.Name]
		delete(m.cursors, namespace.Name)
		for claim, err := range m.State.PendingClaims(namespace.Name, after) {
			if err != nil {
				return nil, err
			}
			if len(pending) == end {
				m.cursors[namespace.Name] = pending[end-1].ID
				break
			}
			pending = append(pending, claim)
		}
	}
	return pending, nil
}

// waiting returns the namespaces that have claims of unknown size. If there are more than one round
// can poll, it takes them in turn.
func (m *Meter) waiting() []api.Namespace {
	all := slices.DeleteFunc(slices.Clone(m.State.Namespaces()), func(n api.Namespace) bool { return n.Usage.Pending == 0 })
	if m.cursors == nil {
		m.cursors = map[string]api.ClaimID{}
	}
	maps.DeleteFunc(m.cursors, func(name string, _ api.ClaimID) bool {
		namespace, _ := m.State.Namespace(name)
		return namespace.Usage.Pending == 0
	})
	if len(all) <= budget {
		return all
	}
	slices.SortFunc(all, func(a, b api.Namespace) int { return cmp.Compare(a.Name, b.Name) })
	first := max(0, slices.IndexFunc(all, func(n api.Namespace) bool { return n.Name > m.last }))
	all = slices.Concat(all[first:], all[:first])[:budget]
	m.last = all[budget-1].Name
	return all
}

// observation is a pin, its claims that this round polls, and what its holders reported.
type observation struct {
	pin    api.Pin
	claims []api.Claim
	info   api.GlobalPinInfo
}

// poll fetches the statuses of the claims' pins, with one call to each peer.
func (m *Meter) poll(ctx context.Context, pending []api.Claim) ([]*observation, error) {
	var out []*observation
	var pins []api.Pin
	byCid := make(map[api.Cid]*observation, len(pending))
	for _, claim := range pending {
		o := byCid[claim.ID.Cid]
		if o == nil {
			pin, exists, err := m.State.Get(claim.ID.Cid.Cid)
			if err != nil {
				return nil, err
			}
			if !exists {
				continue
			}
			o = &observation{pin: pin}
			byCid[pin.Cid], out, pins = o, append(out, o), append(pins, pin)
		}
		o.claims = append(o.claims, claim)
	}
	for _, info := range m.Statuses.StatusOf(ctx, pins, api.StatusQuery{OmitRemote: true}) {
		byCid[info.Cid].info = info
	}
	return out, ctx.Err()
}
