package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// expired returns the IDs of the snapshots, which are sorted oldest first, that a retention does not keep.
// Each cluster's snapshots count separately, so those of a new cluster never displace those of a lost one.
func expired(all []api.BackupSnapshot, keep api.BackupRetention, now time.Time) (ids []string) {
	if keep == (api.BackupRetention{}) {
		return nil
	}
	// One from the future was made with a wrong clock, and must not displace others.
	all = slices.DeleteFunc(slices.Clone(all), func(s api.BackupSnapshot) bool { return s.Time.After(now) })
	kept := map[string]bool{}
	for _, history := range histories(all) {
		p := newPolicy(keep)
		for _, snapshot := range slices.Backward(history) {
			if p.keeps(snapshot) {
				kept[snapshot.ID] = true
			}
		}
	}
	return slices.DeleteFunc(idsOf(all), func(id string) bool { return kept[id] })
}

// histories returns the orders in which each cluster may have made its snapshots: that of their times, and that
// of the log if it differs. In the latter, times are raised so that they never fall.
func histories(all []api.BackupSnapshot) (orders [][]api.BackupSnapshot) {
	clusters := map[string][]api.BackupSnapshot{}
	for _, snapshot := range all {
		clusters[snapshot.Cluster] = append(clusters[snapshot.Cluster], snapshot)
	}
	for _, cluster := range slices.Sorted(maps.Keys(clusters)) {
		byLog, differs := inLogOrder(clusters[cluster]), false
		for i := range byLog {
			differs = differs || byLog[i].ID != clusters[cluster][i].ID
			if i > 0 && byLog[i].Time.Before(byLog[i-1].Time) {
				byLog[i].Time = byLog[i-1].Time
			}
		}
		if orders = append(orders, clusters[cluster]); differs {
			orders = append(orders, byLog)
		}
	}
	return orders
}

// retentionTime returns the present, but by the target's clock if that of this machine is ahead of it.
func (s *session) retentionTime() time.Time {
	now, limit := s.options.Now(), cmp.Or(s.lock.acquired, s.lastWritten).Add(clockTolerance)
	if now.Before(limit) {
		return now
	} else if s.lock.acquired.IsZero() { // the target took no lock, so its present is unknown
		return limit
	}
	s.options.Warn(fmt.Sprintf("this machine's clock is ahead of that of %s, so no snapshot dated after %s UTC expires; correct the wrong clock",
		s.target, limit.UTC().Format(time.DateTime)))
	return limit
}

// policy decides on the snapshots of one cluster, newest first.
type policy struct {
	within     time.Duration
	since      time.Time // zero until a snapshot has counted
	hasSecrets bool      // a snapshot with secrets has been kept
	rules      []periodRule
}

// periodRule keeps the newest snapshot of a number of periods.
type periodRule struct {
	left     uint32
	periodOf func(api.BackupSnapshot) string
	last     string
}

func newPolicy(keep api.BackupRetention) *policy {
	return &policy{within: keep.Within, rules: []periodRule{
		{left: keep.Last, periodOf: func(s api.BackupSnapshot) string { return s.ID }},
		{left: keep.Daily, periodOf: func(s api.BackupSnapshot) string { return s.Time.UTC().Format(time.DateOnly) }},
		{left: keep.Weekly, periodOf: func(s api.BackupSnapshot) string { return fmt.Sprint(s.Time.UTC().ISOWeek()) }},
		{left: keep.Monthly, periodOf: func(s api.BackupSnapshot) string { return s.Time.UTC().Format("2006-01") }},
	}}
}

func (p *policy) keeps(snapshot api.BackupSnapshot) bool {
	kept := !snapshot.Time.Before(p.since)
	if snapshot.Files.Secrets != "" && !p.hasSecrets {
		kept, p.hasSecrets = true, true
	}
	// The retries of a run that missed a peer must not displace the snapshots before them.
	counts := !snapshot.Stale && (snapshot.Unreachable == 0 || snapshot.Incomplete == 0)
	if counts && p.since.IsZero() {
		p.since = snapshot.Time.Add(-p.within)
	}
	for i := range p.rules {
		rule := &p.rules[i]
		if period := rule.periodOf(snapshot); rule.left > 0 && period != rule.last {
			if kept = true; counts {
				rule.left, rule.last = rule.left-1, period
			}
		}
	}
	return kept
}

// spareLastCopies returns the expired IDs without those of lastCopies.
func (s *session) spareLastCopies(ctx context.Context, all []api.BackupSnapshot, ids []string) ([]string, error) {
	for _, history := range histories(all) {
		newest := history[len(history)-1]
		if newest.Incomplete == 0 || len(ids) == 0 {
			continue
		}
		needed, err := s.lastCopies(ctx, history)
		if err != nil {
			return nil, err
		}
		for _, id := range needed {
			if i := slices.Index(ids, id); i >= 0 {
				ids = slices.Delete(ids, i, i+1)
				s.options.Warn(fmt.Sprintf("snapshot %s stays, because it may have the last complete version of a pin that is incomplete in %s; "+
					"'cluster-ctl backup prune --forget %s' removes it", id, newest.ID, id))
			}
		}
	}
	return ids, nil
}

// lineage is what the versions of a pin have in common.
type lineage struct {
	namespace, name string
	depth           int
}

func (p Pin) lineage() lineage { return lineage{p.Namespace, p.Name, p.MaxDepth} }

// lastCopies returns, for each pin that the newest snapshot lacks, the last snapshot with a complete version of
// it. A version may have another name or none, so it also returns the last snapshot that is entirely complete.
func (s *session) lastCopies(ctx context.Context, history []api.BackupSnapshot) (ids []string, err error) {
	lacking, whole := map[lineage]bool{}, false
	err = s.readablePins(ctx, history[len(history)-1], true, func(pin Pin) bool {
		if !pin.Trashed {
			lacking[pin.lineage()] = true
		}
		return true
	})
	if err != nil || len(lacking) == 0 {
		return nil, err
	}
	for _, snapshot := range slices.Backward(history) {
		before := len(lacking)
		if before > 0 {
			err := s.readablePins(ctx, snapshot, false, func(pin Pin) bool {
				if pin.Missing == nil {
					delete(lacking, pin.lineage())
				}
				return len(lacking) > 0
			})
			if err != nil {
				return nil, err
			}
		}
		if len(lacking) < before || snapshot.Incomplete == 0 && !whole {
			ids = append(ids, snapshot.ID)
		}
		whole = whole || snapshot.Incomplete == 0
	}
	return ids, nil
}

// readablePins is eachPin, but yields nothing of a damaged snapshot. A prune that would keep one fails later.
func (s *session) readablePins(ctx context.Context, snapshot api.BackupSnapshot, onlyIncomplete bool, yield func(Pin) bool) error {
	err := s.eachPin(ctx, s.slot, snapshot, onlyIncomplete, yield)
	if damaged := (*damagedFileError)(nil); errors.As(err, &damaged) {
		return nil
	}
	return err
}

// checkShrink fails if a snapshot to remove has more than twice the pins or bytes of the next one that stays.
// It also fails directly after such a shrink, so that the alert does not wait until that snapshot expires.
func checkShrink(all []api.BackupSnapshot, removed []string) error {
	orders := histories(all)
	for _, history := range orders {
		var next api.BackupSnapshot
		var size uint64 // of next, or of a later one that has what next could not copy
		for _, snapshot := range slices.Backward(history) {
			stays := !slices.Contains(removed, snapshot.ID)
			switch {
			case stays && snapshot.Incomplete > 0:
				next, size = snapshot, max(size, snapshot.Bytes)
			case stays:
				next, size = snapshot, snapshot.Bytes
			case snapshot.Pins > 2*next.Pins || snapshot.Bytes > 2*size:
				return errShrink(snapshot, next, "To resume pruning, run 'cluster-ctl backup prune' with the schedule's --keep flags")
			}
		}
		last := len(history) - 1
		if last == 0 || !isNewest(history[last], orders) { // after a wrong clock or a forced recovery, an old one stays last
			continue
		}
		if history[last-1].Pins > 2*history[last].Pins || history[last-1].Bytes > 2*history[last].Bytes {
			return errShrink(history[last-1], history[last], "Pruning resumes after the next backup, and stops again before it would remove the former")
		}
	}
	return nil
}

// isNewest reports whether a snapshot is the last in every order of its cluster.
func isNewest(snapshot api.BackupSnapshot, orders [][]api.BackupSnapshot) bool {
	return !slices.ContainsFunc(orders, func(history []api.BackupSnapshot) bool {
		last := history[len(history)-1]
		return last.Cluster == snapshot.Cluster && last.ID != snapshot.ID
	})
}

func errShrink(from, to api.BackupSnapshot, outlook string) error {
	return fmt.Errorf("the content shrank by more than half between snapshots %s and %s (from %d to %d pins, and from %d to %d bytes); "+
		"if that was a mistake, restore the former first. %s", from.ID, to.ID, from.Pins, to.Pins, from.Bytes, to.Bytes, outlook)
}
