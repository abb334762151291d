package ipfsproxy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
)

// deadlineMargin is how long before the client's deadline a wait ends (at most a tenth of the time
// left), so that the error reaches the client before its own timer fires.
const deadlineMargin = 500 * time.Millisecond

// undoTimeout bounds restoring the previous pin after a failure, when the client may be gone.
const undoTimeout = 10 * time.Second

// pinProgress is the total progress of a request's pins.
type pinProgress struct {
	Progress int    `json:",omitempty"` // number of blocks fetched so far
	Bytes    uint64 `json:",omitempty"`
}

func (pinProgress) text() string { return "" }

func (f pinProgress) plus(blocks, bytes uint64) pinProgress {
	return pinProgress{Progress: f.Progress + int(blocks), Bytes: f.Bytes + bytes}
}

// pinChange is a pin that a request wrote and the pin it replaced, whose Cid is undefined if there was
// none.
type pinChange struct {
	pin, before api.Pin
	warning     string // see api.PinResult
}

// deepens reports whether the request made an existing pin deeper, which a failed wait undoes.
func (c pinChange) deepens() bool { return c.before.Cid.Defined() && !c.before.Mode.Covers(c.pin.Mode) }

// await waits until each pin has enough complete copies (INV-COPIES), just as Kubo waits for the
// blocks. Unless patient is set, it gives up when no block arrives for a while (see
// writeack.Write). report, if not nil, receives progress. If the wait fails the pins remain, and
// the error says so.
func (p *proxy) await(ctx context.Context, changes []pinChange, patient bool, report func(pinProgress) error) error {
	if p.quickPins {
		return nil
	}
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, end.Add(-min(time.Until(end)/10, deadlineMargin)))
		defer cancel()
	}
	var all pinProgress
	for _, change := range changes {
		write := writeack.Write{Pin: change.pin, NoStallTimeout: patient}
		if report != nil {
			write.Progress = func(blocks, bytes uint64) error { return report(all.plus(blocks, bytes)) }
		}
		result, err := writeack.Await(ctx, p.deps.Service, write)
		change.pin.Revision = result.Revision
		switch {
		case err == nil:
			all = all.plus(result.Blocks, result.Bytes)
		case errors.Is(err, writeack.ErrUnpinned), errors.Is(err, api.ErrNotFound): // the latter if its namespace was removed
			return err
		case p.undo(ctx, change):
			return fmt.Errorf("%w: %s is still pinned directly because its child blocks could not be fetched", err, change.pin.Cid)
		default:
			return fmt.Errorf("%w: %s stays in the pinset and the cluster keeps trying to fetch it; use 'ipfs pin rm' to cancel", err, change.pin.Cid)
		}
	}
	if report != nil && all.Progress > 0 {
		return report(all)
	}
	return nil
}

// undo restores the previous, shallower pin after a deeper pin of the same CID could not be
// fetched, and reports whether it did. It leaves a pin that has been changed since.
func (p *proxy) undo(ctx context.Context, change pinChange) bool {
	if !change.deepens() {
		return false
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	_, err := p.deps.Service.Pin(ctx, api.PinRequest{Cid: change.pin.Cid, Options: change.before.PinOptions, Revision: change.pin.Revision})
	if err != nil {
		p.deps.Logger.Debug("cannot restore the previous, shallower pin; it keeps the new depth", "cid", change.pin.Cid, "error", err)
	}
	return err == nil
}
