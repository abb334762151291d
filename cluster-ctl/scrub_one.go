package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// repairPatience is how long 'scrub start CID' waits for a repair that makes no progress.
const repairPatience = 15 * time.Second

// scrubOne has the holders of a pin hash their copies. It fails unless all are intact in the end.
func (p *program) scrubOne(c *cli.Context) error {
	cid, err := p.pinArg(c)
	if err != nil {
		return err
	}
	info, err := p.cluster.Recover(c.Context, cid, false)
	if err != nil {
		return err
	}
	if noteOthers(&p.Screen, info.OtherNamespaces); info.Created.IsZero() {
		return api.Errorf(api.CodeNotFound, "%s is not pinned in this namespace, so nothing was checked", cid)
	}
	repairs := repairWatch{damaged: map[string]bool{}, progressed: time.Now()}
	if info, err = p.awaitChecks(c.Context, info, false, repairs.running); err != nil {
		return err
	}
	err = notIntact(copies.In(info))
	if err == nil && len(repairs.damaged) > 0 && !p.JSON {
		p.Notef("missing or corrupt blocks were fetched again on %s", show.Name(strings.Join(slices.Sorted(maps.Keys(repairs.damaged)), ", ")))
	}
	return errors.Join(show.OneStatus(&p.Screen, info), err)
}

// awaitChecks polls a status until no peer is checking the pin and busy, which sees every status, returns false. A
// peer records a verdict just before its check ends, and a repair just before the next begins, so a wait ends only
// after two such statuses in a row.
func (p *program) awaitChecks(ctx context.Context, info api.GlobalPinInfo, local bool, busy func(copies.Reports) bool) (_ api.GlobalPinInfo, err error) {
	live, began := p.Live(), time.Now()
	defer live.Clear()
	for calm := 1; ; {
		reports := copies.In(info)
		if calm++; busy(reports) || reports.Checking > 0 {
			calm = 0
		}
		if calm == 2 {
			return info, nil
		}
		live.Set(fmt.Sprintf("waiting for the verdict: %s checking (%s)", english.Plural(reports.Checking, "peer is", "peers are"),
			time.Since(began).Truncate(time.Second)), nil)
		if !backoff.Sleep(ctx, waitInterval) {
			return info, ctx.Err()
		}
		next, err := p.cluster.Status(ctx, info.Cid, local)
		switch {
		case api.CodeOf(err) == api.CodeRateLimited:
			calm = 0
			backoff.Sleep(ctx, time.Second)
		case err != nil:
			return info, fmt.Errorf("the check goes on, but its verdict cannot be read: %w", err)
		default:
			info = next
		}
	}
}

// repairWatch follows the repairs that a check causes.
type repairWatch struct {
	damaged    map[string]bool // by name, the holders that were seen without a complete copy
	blocks     uint64          // of all holders, in the last status
	progressed time.Time
}

// running reports whether a repair is under way, and has made progress within repairPatience.
func (w *repairWatch) running(reports copies.Reports) bool {
	var blocks uint64
	for _, holder := range reports.Holders() {
		if blocks += holder.Blocks; holder.Reason == api.ReasonBadBlock || holder.Reason == api.ReasonIncomplete {
			w.damaged[cmp.Or(holder.PeerName, holder.Peer)] = true
		}
	}
	if blocks != w.blocks || reports.Checking > 0 {
		w.blocks, w.progressed = blocks, time.Now()
	}
	return (reports.Fetching+reports.Waiting > 0 || lacksShards(reports)) && time.Since(w.progressed) < repairPatience
}

func lacksShards(reports copies.Reports) bool {
	return reports.OnlyInShards() && !reports.ShardsIntact()
}

// notIntact returns an error that names the holders without a verified copy, or nil if there are none.
func notIntact(reports copies.Reports) error {
	var problems []string
	for _, holder := range reports.Holders() {
		if !holder.Complete() {
			problems = append(problems, cmp.Or(holder.PeerName, holder.Peer)+": "+cmp.Or(holder.Problem(), holder.Status.String()))
		}
	}
	if lacksShards(reports) {
		problems = append(problems, "shards lack copies")
	}
	if len(problems) == 0 && reports.HasCopy() {
		return nil
	}
	id := reports.Info().Cid
	return api.Errorf(api.CodeUnavailable, "not every copy of %s is known to be intact (%s); the cluster keeps trying to repair it, see 'cluster-ctl pin explain %s'",
		id, cmp.Or(strings.Join(problems, "; "), "no member holds it"), id)
}
