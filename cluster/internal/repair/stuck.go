package repair

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/tenantfault"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	stuckInterval = 5 * time.Second // between two counts
	// maxFailing is the number of watched pins from which those of tenants are no longer counted.
	maxFailing = 1 << 17
	// stuckAge is how old a pin must be to be reported as unfetchable. Finding a provider can take that long.
	stuckAge = time.Minute
)

// StuckConditions returns the alerts about pins that no holder can fetch, if any.
func (r *Repairer) StuckConditions() []api.Condition {
	if raised := r.stuckAlert.Load(); raised != nil {
		return *raised
	}
	return nil
}

// WatchStuck keeps the alert about pins that no holder can fetch up to date until ctx ends.
func (r *Repairer) WatchStuck(ctx context.Context) {
	defer r.stuckAlert.Store(nil)
	defer r.failing.Store(nil)
	defer r.incomplete.Store(nil)
	polls := r.Relocator.Watcher.Subscribe(watch.Options{Lazy: true})
	defer polls.Close()
	stop := r.Relocator.Watcher.OnStalled(func(news watch.Stalled) {
		for _, info := range news.Pins {
			if polls.Len() < 2*maxFailing {
				polls.Add(stuckShare, info.Cid)
			}
		}
	})
	defer stop()
	stuck, incomplete := map[api.Cid]stuckPin{}, map[api.Cid]bool{}
	worker.Every(ctx, stuckInterval, func(context.Context) error {
		for _, u := range polls.Take() {
			r.judgeStuck(stuck, incomplete, polls, u)
		}
		r.incomplete.Store(new(maps.Clone(incomplete)))
		r.setFailingShards(stuck)
		unreadable, degraded := r.withoutDecodable(stuck)
		own, tenants := countStuck(unreadable, r.Relocator.Wall())
		r.stuckAlert.Store(new(slices.Concat(own.conditions(""), tenants.conditions(api.SubjectTenants), degraded)))
		return nil
	})
}

// stuckShare is the name under which the failing pins share the watcher's budget with the namespaces.
const stuckShare = "(stuck)"

// stuckPin is a pin that no holder had or could fetch at its last poll.
type stuckPin struct {
	requested int64   // Unix seconds
	tenant    bool    // only a tenant can change that
	failing   bool    // see Layout.RebuildFails
	root      api.Cid // of the user's pin, if this is its shard
}

// judgeStuck records whether a pin is stuck or an incomplete coded shard, and stops watching it when no holder
// has trouble with it.
func (r *Repairer) judgeStuck(stuck map[api.Cid]stuckPin, incomplete map[api.Cid]bool, polls *watch.Subscription, u watch.Update) {
	c, summary, form := u.Pin.Cid, u.Copies(), layout.Of(u.Pin)
	r.Relocator.NoteSize(u)
	failing := summary.Any(func(h copies.Holder) bool { return h.State() == copies.Failed || h.Reason != "" })
	is := failing && summary.Stuck(r.Relocator.Wall().Add(-time.Since(u.Asked)))
	pin := stuckPin{requested: u.Pin.LastRequested().Unix(), tenant: is && tenantfault.Pin(r.State, u.Status),
		failing: form.RebuildFails(summary.Reports, failingAttempts)}
	if root := owner.Of(r.State, u.Pin).Cid; root != c {
		pin.root = root
	}
	delete(incomplete, c)
	if delete(stuck, c); !failing || (pin.tenant || !is) && polls.Len() > maxFailing {
		polls.Remove(c)
		return
	}
	if is {
		stuck[c] = pin
	}
	if form.Missing(summary.Reports) {
		incomplete[c] = true
	}
}

// knownIncomplete reports whether a holder of a coded shard has failed, and no other has completed it yet.
func (r *Repairer) knownIncomplete(c api.Cid) bool {
	incomplete := r.incomplete.Load()
	return incomplete != nil && (*incomplete)[c] || r.failingShards()[c]
}

// stuckPins counts pins and names those with the lowest CIDs.
type stuckPins struct {
	count    int
	examples []api.Cid
}

func (p *stuckPins) add(c api.Cid) {
	at, _ := slices.BinarySearchFunc(p.examples, c, func(a, b api.Cid) int { return strings.Compare(a.KeyString(), b.KeyString()) })
	if p.count++; at < relocate.MaxExamples {
		p.examples = slices.Insert(p.examples, at, c)[:min(p.count, relocate.MaxExamples)]
	}
}

func (p *stuckPins) conditions(subject string) []api.Condition {
	if p.count == 0 {
		return nil
	}
	examples := api.NewCidList(p.examples...)
	return alerts.Raise(api.Condition{Name: api.AlertStuck, Subject: subject, Tenant: subject == api.SubjectTenants, Count: uint64(p.count), Cids: examples,
		Detail: fmt.Sprintf("pins that have no complete copy and that no holder can fetch: %d (%s%s)", p.count, examples, relocate.AndMore(p.count-len(p.examples)))})
}

// countStuck counts the stuck pins that are old enough: the cluster's and the tenants'.
func countStuck(stuck map[api.Cid]stuckPin, now time.Time) (own, tenants stuckPins) {
	roots := map[api.Cid]bool{}
	for c, pin := range stuck {
		switch {
		case !walltime.Elapsed(time.Unix(pin.requested, 0), now, stuckAge):
		case pin.root.Defined():
			if _, itself := stuck[pin.root]; !itself && !roots[pin.root] {
				roots[pin.root] = true
				own.add(pin.root)
			}
		case pin.tenant:
			tenants.add(c)
		default:
			own.add(c)
		}
	}
	return own, tenants
}
