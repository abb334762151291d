package deciding

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing/span"
	"github.com/holdfast-ipfs/holdfast/state"
)

// bulkDecision is the leader's state for one chunk. It reads all pins, decides, and proposes the
// commands together. Lines whose pin changed in the meantime are decided again.
type bulkDecision struct {
	c             *Decider
	span          span.Span
	lines         []api.BulkLine
	results       []api.BulkResult
	place         placer
	throttleUntil time.Time // until when the chunk yields to single writes
	committed     bool      // some lines are committed
	by            api.Caller
	counted       []bool // per line: the guard against mass unpinning has counted it
}

// decideBulk applies one chunk of a bulk write on the leader and returns a result per line.
func (c *Decider) decideBulk(ctx context.Context, lines []api.BulkLine) (_ []api.BulkResult, err error) {
	ctx, decision := span.Start(ctx, "decide bulk")
	defer func() { decision.End(err) }()
	if !c.deps.Log.IsLeader() {
		return nil, agreement.NotLeader()
	}
	d := &bulkDecision{c: c, span: decision, lines: lines, results: make([]api.BulkResult, len(lines)),
		throttleUntil: time.Now().Add(maxThrottleTime), counted: make([]bool, len(lines))}
	if len(lines) > 0 && lines[0].By != nil {
		d.by = *lines[0].By
	}
	open := make([]int, len(lines))
	for i, line := range lines {
		open[i] = i
		d.results[i] = api.BulkResult{Line: line.Line, Cid: line.Cid}
	}
	// The lines have distinct CIDs and can be reordered. Key order is faster for every peer's database.
	// Under a quota the order matters: the lines that do not fit should be the last ones.
	if namespace, _ := c.deps.State.Namespace(d.by.In()); namespace.Quota == (api.Quota{}) {
		slices.SortFunc(open, func(a, b int) int { return strings.Compare(lines[a].Cid.KeyString(), lines[b].Cid.KeyString()) })
	}
	for round := 0; round < bulkRounds && len(open) > 0 && err == nil; round++ {
		open, err = d.decideThrottled(ctx, open)
	}
	for _, i := range open {
		if err == nil {
			err = d.decideLocked(ctx, i)
		}
	}
	if err != nil && d.committed {
		err = agreement.Unknown(err) // some lines were applied
	}
	if err != nil {
		return nil, err
	}
	for i := range lines {
		if lines[i].Import != nil { // importers ignore the pin, so do not send it back
			d.results[i].Pin = api.Pin{}
		} else if result := &d.results[i]; result.Err == nil && !lines[i].Unpin {
			result.Warning = c.withSpreadWarning(c.resultWarning(new(d.request(&lines[i])), &api.PinResult{Pin: result.Pin}), result.Pin)
		} else if result.Err == nil {
			result.Warning = cmp.Or(result.Warning, c.namedWarning(d.by, result.Pin))
		} else if lines[i].Unpin && lines[i].Claim == nil {
			result.Err = api.AsError(c.explainNamed(d.by, lines[i].Cid, result.Err))
		}
	}
	return d.results, nil
}

// bulkRounds limits how often lines are decided as a batch. Lines that still conflict then take
// their CID's lock, one by one.
const bulkRounds = 8

// decideThrottled applies the lines with the indexes in open, in small parts while single writes
// are active. It returns the lines that must be decided again.
func (d *bulkDecision) decideThrottled(ctx context.Context, open []int) (again []int, err error) {
	for len(open) > 0 {
		size, done, err := d.c.bulkThrottle.acquire(ctx, d.throttleUntil, len(open))
		if err != nil {
			return nil, api.Errorf(api.CodeUnavailable, "gave up on %d lines of a bulk write that were still queued behind single writes: %w", len(open), err)
		}
		changed, err := d.round(ctx, open[:size])
		done()
		if err != nil {
			return nil, err
		}
		again, open = append(again, changed...), open[size:]
	}
	return again, nil
}

// decideLocked decides one line while holding its CID's lock.
func (d *bulkDecision) decideLocked(ctx context.Context, i int) error {
	done, err := d.c.locks.lock(ctx, d.lines[i].Cid.Cid)
	if err != nil {
		return api.Errorf(api.CodeUnavailable, "line %d was still queued behind other changes to the same pin: %w", d.lines[i].Line, err)
	}
	defer done()
	open := []int{i}
	for range maxRedecisions {
		if open, err = d.round(ctx, open); err != nil || len(open) == 0 {
			return err
		}
	}
	d.results[i].Err = api.Errorf(api.CodeConflict, "line %d conflicted with concurrent changes to the same pin %d times; try again",
		d.lines[i].Line, maxRedecisions)
	return nil
}

// round builds and commits the commands for the lines with the indexes in open, and returns the
// lines whose pin changed concurrently.
func (d *bulkDecision) round(ctx context.Context, open []int) (again []int, err error) {
	current, err := d.read(open)
	if err != nil {
		return nil, err
	}
	now := d.c.deps.Wall()
	// Members may have changed since the last round.
	d.place = placer{d.c.placeMany(), sync.OnceValue(d.c.members), d.c.batchHolderStatuses(current), d.c.batchUnreadable(current)}
	var proposed, unchanged []int
	var commands [][]byte
	created, unpinned := 0, 0
	for k, i := range open {
		before := d.counted[i]
		cmd, isNew, err := d.decide(ctx, i, current[k], now)
		if d.counted[i] && !before {
			unpinned++
		}
		if err == nil {
			err = d.c.deps.Agreement.Allowed(cmd)
		}
		switch {
		case errors.Is(err, agreement.ErrNothingToDo):
			d.results[i].Pin = current[k]
			unchanged = append(unchanged, i)
		case err != nil:
			d.results[i].Err = api.AsError(err)
			if lookup := d.retryLookup(&d.lines[i], current[k], now); lookup != nil {
				commands, proposed = append(commands, lookup.Encode()), append(proposed, i)
			}
		default:
			if isNew {
				created++
			}
			if !d.lines[i].Unpin {
				d.c.noteReceiver(d.lines[i].Cid, d.by)
			}
			commands = append(commands, cmd.Encode())
			proposed = append(proposed, i)
		}
	}
	if len(commands) > 0 {
		again, err = d.propose(ctx, proposed, commands)
		d.c.Unpins.credit(d.by, created, now)
	} else {
		// Lines that were refused or needed no change commit nothing, so confirm that this peer still leads
		// before answering them.
		_, err = d.c.deps.Log.ReadIndex(ctx)
	}
	d.c.Unpins.release(d.by, unpinned)
	if err != nil {
		return nil, err
	}
	changed, err := d.confirm(unchanged)
	return append(again, changed...), err
}

// read returns the current pins of the given lines.
func (d *bulkDecision) read(of []int) ([]api.Pin, error) {
	cids := make([]cid.Cid, len(of))
	for k, i := range of {
		cids[k] = d.lines[i].Cid.Cid
	}
	pins := make([]api.Pin, len(cids))
	return pins, d.c.deps.State.GetMany(cids, pins)
}

// decide returns the command for a line, or agreement.ErrNothingToDo if the pin already matches.
// That makes repeating a bulk write free, even after its request IDs have expired. isNew means that
// the CID is new to the caller's namespace.
func (d *bulkDecision) decide(ctx context.Context, i int, current api.Pin, now time.Time) (cmd agreement.Command, isNew bool, err error) {
	line := &d.lines[i]
	switch {
	case line.Unpin && line.Revision != 0 && line.Revision != current.Revision:
		return nil, false, agreement.ErrNothingToDo
	case line.Unpin:
		names := unpinNames{given: line.Options.Name}
		cmd, err = d.c.planUnpin(ctx, api.UnpinRequest{Cid: line.Cid, Claim: line.Claim, RequestID: line.RequestID, Force: line.Force,
			Revision: line.Revision, Confirm: line.Confirm, By: d.by}, &names, current, now, d.place, &d.counted[i])
		d.results[i].Warning = names.warning
		return cmd, false, err
	}
	set, err := claims.Load(d.c.deps.State, line.Cid, current)
	if err != nil {
		return nil, false, err
	}
	if line.Import != nil {
		cmd, err = d.c.planImport(ctx, line, d.by, set, now, d.place)
	} else {
		cmd, err = d.planPin(ctx, i, set, now)
	}
	if err != nil {
		return nil, false, err
	}
	d.c.overReplicated.trackCommand(cmd)
	return cmd, !set.Has(d.by.In()) && (line.Import == nil || line.Import.Claim == nil), nil
}

func (d *bulkDecision) request(line *api.BulkLine) api.PinRequest {
	return api.PinRequest{Cid: line.Cid, Options: line.Options, Reset: line.Reset, Separate: line.Separate,
		RequestID: line.RequestID, Force: line.Force, By: d.by}
}

func (d *bulkDecision) retryLookup(line *api.BulkLine, current api.Pin, now time.Time) agreement.Command {
	if line.Unpin || line.Import != nil {
		return nil
	}
	return d.c.retryLookup(d.request(line), current, now)
}

func (d *bulkDecision) planPin(ctx context.Context, i int, set claims.Set, now time.Time) (agreement.Command, error) {
	req := d.request(&d.lines[i])
	cmd, err := d.c.planClaim(ctx, req, set, now, d.place, true)
	if err != nil {
		return nil, err
	}
	if changesNothing(&set, &cmd) {
		return nil, agreement.ErrNothingToDo
	}
	return d.c.encode(&set, &cmd), nil
}

// propose commits commands and returns the lines that hit a revision conflict.
func (d *bulkDecision) propose(ctx context.Context, lines []int, commands [][]byte) (again []int, err error) {
	values, err := d.c.deps.Log.ProposeAll(ctx, commands)
	if err != nil {
		return nil, err
	}
	d.committed = true
	for k, i := range lines {
		result, ok := values[k].(*state.Result)
		switch {
		case !ok:
			return nil, api.Errorf(api.CodeInternal, "unexpected result of type %T from the Raft log", values[k])
		case result.Err != nil && d.results[i].Err != nil: // the refused line is no retry
		case result.Err != nil && errors.Is(result.Err, api.ErrConflict):
			again = append(again, i)
		case result.Err != nil:
			d.results[i].Err = result.Err
		default:
			if d.results[i].Pin, err = result.View(); err != nil {
				return nil, err
			}
			d.results[i].Index, d.results[i].Err = result.Index, nil
			if !d.lines[i].Unpin {
				d.span.Committed(d.results[i].Pin, result.Index)
			}
			d.c.overReplicated.track(d.results[i].Pin)
		}
	}
	return again, nil
}

// confirm completes the results of lines that needed no change, now that leadership is confirmed.
// It returns the lines whose pins have changed since they were read.
func (d *bulkDecision) confirm(unchanged []int) (changed []int, err error) {
	if len(unchanged) == 0 {
		return nil, nil
	}
	current, err := d.read(unchanged)
	if err != nil {
		return nil, err
	}
	for k, i := range unchanged {
		if current[k].Revision != d.results[i].Pin.Revision {
			d.results[i].Pin = api.Pin{}
			changed = append(changed, i)
			continue
		}
		d.results[i].Index = current[k].Revision
		if d.results[i].Pin, err = d.c.viewOf(d.by.In(), d.results[i].Pin); err != nil {
			return nil, err
		}
	}
	return changed, nil
}
