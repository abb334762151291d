package meter

import (
	"context"
	"iter"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// maxChanges is how many entries of the change feed are read at a time.
const maxChanges = 4096

// Log commits commands.
type Log interface {
	ProposeAll(ctx context.Context, commands [][]byte) (results []any, err error)
}

// Meter measures pins of unknown size for the namespaces' quotas, during one leadership term. The
// caller sets all exported fields.
type Meter struct {
	State    *state.Pinset
	Log      Log
	Watcher  *watch.Watcher
	NoteSize func(watch.Update) // remembers the size of a pin for placement
	Members  func() []peer.ID
	Wall     func() time.Time
	Logger   *slog.Logger

	backlog    *watch.Backlog[pending]
	cursor     uint64           // position in the change feed; 0 before the first scan
	quotas     map[string]quota // of the namespaces that have pending claims
	recounting atomic.Bool      // a claim may have been charged a size that its holder is measuring again
	review     review
}

// pending is a CID on which a namespace has claims of unknown size.
type pending struct {
	namespace string
	cid       api.Cid
}

func (p pending) Pin() (string, api.Cid) { return p.namespace, p.cid }

// quota is what the limits of a namespace's pending claims were last compared with.
type quota struct {
	maxBytes, left uint64
	leftAtPass     uint64 // at the last pressing refresh
}

// Run watches the pins of unknown size until ctx is cancelled.
func (m *Meter) Run(ctx context.Context) {
	m.backlog, m.cursor = watch.NewBacklog(m.Watcher.Subscribe(watch.Options{Partial: true}), m.scan), 0
	m.backlog.Run(ctx, watch.Table{Changed: m.State.Changed, Find: m.find, Settle: m.measure, Report: func(err error) {
		if worker.Report(ctx, err); err != nil {
			m.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot record the sizes of new pins; will retry", "err", err)
		}
	}})
}

// find offers the claims that have become pending since its last call.
func (m *Meter) find() error {
	applied := m.State.Applied()
	for m.compareQuotas(); len(m.quotas) > 0 && m.cursor < applied; {
		changes, err := m.State.SomeChanges(m.cursor, maxChanges)
		if err != nil || m.cursor == 0 { // usually the feed has been trimmed
			for namespace := range m.quotas {
				m.backlog.Rescan(namespace)
				m.backlog.Rescan(trash.Of(namespace))
			}
			break
		}
		if err := m.offer(changes); err != nil {
			return err
		}
		if len(changes) < maxChanges {
			break
		}
		m.cursor = changes[len(changes)-1].Index
	}
	m.cursor = applied
	return nil
}

// offer passes the pending claims on changed pins to the backlog, those of one log entry and namespace together.
func (m *Meter) offer(changes []api.Change) error {
	write := map[string][]pending{}
	for i, change := range changes {
		all, err := m.State.ClaimsOn(change.Cid.Cid)
		if err != nil {
			return err
		}
		for _, claim := range all {
			if claim.Pending {
				write[claim.Namespace] = append(write[claim.Namespace], pending{claim.Namespace, change.Cid})
			}
		}
		if i == len(changes)-1 || changes[i+1].Index != change.Index {
			for namespace, items := range write {
				m.backlog.Offer(namespace, items)
			}
			clear(write)
		}
	}
	return nil
}

// compareQuotas has the pins of a namespace polled again when its remaining bytes change, since their limits
// depend on those. That is pressing if the change is large enough to affect every limit (see nextLimit).
func (m *Meter) compareQuotas() {
	before := m.quotas
	m.quotas = make(map[string]quota, len(before))
	for _, namespace := range m.State.Namespaces() {
		if !m.hasPending(namespace) {
			continue
		}
		left := claims.Limit(namespace, 0)
		now := quota{namespace.Quota.MaxBytes, left, left}
		if was, known := before[namespace.Name]; known {
			pressing := now.maxBytes != was.maxBytes || left > 0 && max(left, was.leftAtPass)/2 >= min(left, was.leftAtPass)
			if !pressing {
				now.leftAtPass = was.leftAtPass
			}
			if now != was {
				m.backlog.Refresh(namespace.Name, pressing)
				if namespace.Trash.Pins > 0 {
					m.backlog.Refresh(trash.Of(namespace.Name), pressing)
				}
			}
		}
		m.quotas[namespace.Name] = now
	}
}

// hasPending reports whether a namespace may have pending claims. The default one has no counter.
func (m *Meter) hasPending(namespace api.Namespace) bool {
	if namespace.Name == api.DefaultNamespace {
		for range m.State.PendingClaims(namespace.Name, api.ClaimID{}) {
			return true // after an error too, which the scan reports
		}
	}
	return namespace.Usage.Pending > 0
}

// scan lists a namespace's pending claims, from those on the CID of after.
func (m *Meter) scan(namespace string, after pending) iter.Seq2[pending, error] {
	return func(yield func(pending, error) bool) {
		last := after.cid
		for claim, err := range m.State.PendingClaims(namespace, api.ClaimID{Cid: after.cid}) {
			if (err != nil || claim.ID.Cid != last) && !yield(pending{namespace, claim.ID.Cid}, err) {
				return
			}
			last = claim.ID.Cid
		}
	}
}

// observation is what the holders of a pin reported, and the claims on it to which that is applied.
type observation struct {
	copies.Summary
	claims  []api.Claim
	partial bool // some holders have not answered
	changed bool // a command changes the claims
}

// measure records the sizes of the complete pins among updates, and adapts the limits of the others.
func (m *Meter) measure(ctx context.Context, updates []watch.Update) (err error) {
	polled, waiting := make([]*observation, len(updates)), make([][]pending, len(updates))
	for i, u := range updates {
		m.NoteSize(u)
		polled[i] = &observation{Summary: u.Copies(), partial: u.Partial}
		if polled[i].claims, waiting[i], err = m.pendingOn(u.Pin.Cid); err != nil {
			return err
		}
		if u.Gone {
			polled[i].claims = nil // they are newer than the poll
		}
	}
	err = m.settle(ctx, polled)
	for i, o := range polled {
		if o.Any(func(h copies.Holder) bool { return h.Recounting }) {
			m.recounting.Store(true)
		}
		if err == nil && o.changed {
			_, waiting[i], err = m.pendingOn(o.Pin.Cid)
		}
		if err == nil {
			m.backlog.Keep(updates[i], waiting[i])
		}
	}
	return err
}

// pendingOn returns the pending claims of the backlog's items for a CID, and the items that have some.
func (m *Meter) pendingOn(c api.Cid) (all []api.Claim, items []pending, err error) {
	for _, item := range m.backlog.Items(c) {
		own, err := m.State.ClaimsOf(item.namespace, c.Cid)
		if err != nil {
			return nil, nil, err
		}
		if own = slices.DeleteFunc(own, func(claim api.Claim) bool { return !claim.Pending }); len(own) > 0 {
			all, items = append(all, own...), append(items, item)
		}
	}
	return all, items, nil
}
