package repair

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/internal/replica/tenantfault"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	stuckInterval = 15 * time.Second // minimum delay between two counts
	// stuckAge is how old a pin must be to be reported as unfetchable. Finding a provider can take that long.
	stuckAge = time.Minute
)

// StuckConditions returns the alerts about pins that no holder can fetch, if any.
func (r *Repairer) StuckConditions() []api.Condition {
	if alerts := r.stuckAlert.Load(); alerts != nil {
		return *alerts
	}
	return nil
}

// WatchStuck keeps the alert about pins that no holder can fetch up to date until ctx ends.
func (r *Repairer) WatchStuck(ctx context.Context) {
	defer r.stuckAlert.Store(nil)
	for rest := stuckInterval; backoff.Sleep(ctx, rest); {
		start := time.Now()
		if own, tenants, err := r.countStuck(ctx); err != nil {
			r.Logger.Debug("cannot count the pins that no holder can fetch", "err", err) // keep the previous count
		} else {
			r.stuckAlert.Store(new(append(own.conditions(""), tenants.conditions(api.SubjectTenants)...)))
		}
		rest = max(stuckInterval, idleFactor*time.Since(start))
	}
}

// stuckPins counts pins and names the first ones.
type stuckPins struct {
	count    int
	examples []string
}

func (p *stuckPins) add(c api.Cid) {
	if p.count++; len(p.examples) < relocate.MaxExamples {
		p.examples = append(p.examples, c.String())
	}
}

func (p *stuckPins) conditions(subject string) []api.Condition {
	if p.count == 0 {
		return nil
	}
	return []api.Condition{{Name: api.AlertStuck, Subject: subject, Tenant: subject == api.SubjectTenants, Message: fmt.Sprintf(
		"pins that have no complete copy and that no holder can fetch: %d (%s%s). "+
			"'cluster-ctl status --filter stuck --all-namespaces' lists them with the reasons. Add the content again, start a node that has it, or unpin them",
		p.count, strings.Join(p.examples, ", "), relocate.AndMore(p.count-len(p.examples)))}}
}

// countStuck counts the pins that no holder has or can fetch: the cluster's and the tenants'. It reads
// only the pins that some peer has trouble with, so its cost does not grow with the pinset.
func (r *Repairer) countStuck(ctx context.Context) (own, tenants stuckPins, err error) {
	failing, err := r.failingPins(ctx)
	if err != nil {
		return own, tenants, err
	}
	for cids := range slices.Chunk(failing, relocate.BatchSize) {
		batch := make([]api.Pin, 0, len(cids))
		for _, id := range cids {
			pin, exists, err := r.State.Get(id.Cid)
			if err != nil {
				return own, tenants, err
			}
			if exists && r.Relocator.Wall().Sub(pin.Timestamp) >= stuckAge {
				batch = append(batch, pin)
			}
		}
		for _, info := range r.Statuses.StatusOf(ctx, batch, api.StatusQuery{}) {
			if !info.Stuck(r.Relocator.Wall()) {
				continue
			}
			if tenantfault.Pin(r.State, info) {
				tenants.add(info.Cid)
			} else {
				own.add(info.Cid)
			}
		}
	}
	return own, tenants, ctx.Err()
}

// failingPins returns the pins that some reachable peer has failed to fetch, each once.
func (r *Repairer) failingPins(ctx context.Context) ([]api.Cid, error) {
	var failing []api.Cid
	for _, member := range r.Peers.Members() {
		query := api.StatusQuery{Filter: api.StatusPinning | api.StatusPinError, SignedOnce: true}
		for info, err := range r.Statuses.StatusesAt(ctx, member, query) {
			if err != nil {
				break // a peer that does not answer has its own alert
			}
			if info.Status == api.StatusPinError || info.Reason != "" {
				failing = append(failing, info.Cid)
			}
		}
	}
	slices.SortFunc(failing, func(a, b api.Cid) int { return strings.Compare(a.KeyString(), b.KeyString()) })
	return slices.Compact(failing), ctx.Err()
}
