package archive

import (
	"fmt"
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
	policies := map[string]*policy{}
	for _, snapshot := range slices.Backward(all) {
		if snapshot.Time.After(now) { // it was made with a wrong clock, and must not displace others
			continue
		}
		if policies[snapshot.Cluster] == nil {
			policies[snapshot.Cluster] = newPolicy(keep)
		}
		if !policies[snapshot.Cluster].keeps(snapshot) {
			ids = append(ids, snapshot.ID)
		}
	}
	slices.Reverse(ids)
	return ids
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
