package relocate

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// BatchSize is the maximum number of pins in one status query.
const BatchSize = 256

// movesShare is the name under which all moves share the watcher's budget with the namespaces.
const movesShare = api.AllNamespaces

// Status asks the holders of a pin now. If the pin has been written since, the status is that of its newer
// revision, so a command that is based on it must expect the revision of pin.
func (r *Relocator) Status(ctx context.Context, pin api.Pin) (api.GlobalPinInfo, error) {
	updates, err := r.Watcher.Fresh(ctx, pin.Cid)
	if err != nil {
		return api.GlobalPinInfo{}, err
	}
	r.NoteSize(updates[0])
	return r.holdersStatus(ctx, updates[0])
}

// Progress follows the status of the pin of one move.
type Progress struct {
	relocator *Relocator
	polls     *watch.Subscription
}

// Follow returns a Progress, which the caller must close.
func (r *Relocator) Follow() Progress { return Progress{r, r.Watcher.Subscribe(watch.Options{})} }

// Close ends the polls.
func (p Progress) Close() { p.polls.Close() }

// Next waits for the next poll of a pin. The holders were asked after the call began, so the result may
// justify releasing one. The error is ErrChanged if the pin has another revision by then.
func (p Progress) Next(ctx context.Context, pin api.Pin) (api.GlobalPinInfo, error) {
	called := time.Now()
	p.polls.Add(movesShare, pin.Cid)
	updates, err := p.polls.Next(ctx)
	if err == nil && updates[0].Asked.Before(called) {
		updates, err = p.relocator.Watcher.Fresh(ctx, pin.Cid)
	}
	if err != nil {
		return api.GlobalPinInfo{}, err
	}
	if updates[0].Pin.Revision != pin.Revision {
		p.polls.Retry(pin.Cid)
		return api.GlobalPinInfo{}, ErrChanged
	}
	p.relocator.NoteSize(updates[0])
	return p.relocator.holdersStatus(ctx, updates[0])
}

// holdersStatus returns the status of a poll with the holders' own reports. The watcher's status of a sharded
// pin also depends on its shards, which move separately.
func (r *Relocator) holdersStatus(ctx context.Context, u watch.Update) (api.GlobalPinInfo, error) {
	if !layout.Of(u.Pin).HasShards() {
		return u.Status, nil
	}
	for _, info := range r.Ask.Holdings(ctx, u.Pin) {
		return info, nil
	}
	return api.GlobalPinInfo{}, api.Errorf(api.CodeUnavailable, "the holders of %s could not be asked; the move is retried", u.Pin.Cid)
}
