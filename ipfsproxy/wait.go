package ipfsproxy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/writeack"
)

// lastWord is how long before its time is over a wait ends, or a tenth of it: the
// client counts the same time, and would not hear why it was in vain.
const lastWord = 500 * time.Millisecond

// undoTime bounds taking back a change after its client has gone.
const undoTime = 10 * time.Second

// fetched tells how much of all pins of a request there is.
type fetched struct {
	Progress int    `json:",omitempty"` // blocks
	Bytes    uint64 `json:",omitempty"`
}

func (fetched) text() string { return "" }

func (f fetched) plus(blocks, bytes uint64) fetched {
	return fetched{Progress: f.Progress + int(blocks), Bytes: f.Bytes + bytes}
}

// change is a pin that a request has made, and the one that it has replaced;
// undefined: there was none.
type change struct{ pin, before api.Pin }

// await returns when each pin has enough complete copies (INV-COPIES): Kubo, too,
// answers when the blocks are there. Unless patient, it gives up when no block
// arrives for copies.StallTimeout. tell is nil or receives progress. A wait that
// fails leaves the pins, and the error says so.
func (p *proxy) await(ctx context.Context, changes []change, patient bool, tell func(fetched) error) error {
	if p.quick {
		return nil
	}
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, end.Add(-min(time.Until(end)/10, lastWord)))
		defer cancel()
	}
	var all fetched
	for _, made := range changes {
		write := writeack.Write{Pin: made.pin, Patient: patient}
		if tell != nil {
			write.Progress = func(blocks, bytes uint64) error { return tell(all.plus(blocks, bytes)) }
		}
		result, err := writeack.Await(ctx, p.deps.Service, write)
		made.pin.Revision = result.Revision
		switch {
		case err == nil:
			all = all.plus(result.Blocks, result.Bytes)
		case errors.Is(err, writeack.ErrUnpinned):
			return err
		case p.undo(ctx, made):
			return fmt.Errorf("%w: %s is pinned directly, as before, for the blocks below it did not come", err, made.pin.Cid)
		default:
			return fmt.Errorf("%w: the cluster still wants %s and pins it when it can; 'ipfs pin rm' takes it out of the pinset", err, made.pin.Cid)
		}
	}
	if tell != nil && all.Progress > 0 {
		return tell(all)
	}
	return nil
}

// undo gives a direct pin its mode back when the blocks below it did not come: a
// change that failed leaves what there was. It says whether it did, which is not
// when somebody else has changed the pin since.
func (p *proxy) undo(ctx context.Context, made change) bool {
	if !made.before.Cid.Defined() || made.before.Mode.Covers(made.pin.Mode) {
		return false
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTime)
	defer cancel()
	_, err := p.deps.Service.Pin(ctx, api.PinRequest{Cid: made.pin.Cid, Options: made.before.PinOptions, Revision: made.pin.Revision})
	if err != nil {
		p.deps.Logger.Debug("a direct pin stays recursive", "cid", made.pin.Cid, "error", err)
	}
	return err == nil
}
