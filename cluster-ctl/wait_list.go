package main

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pinwait"
)

// listWait is the --wait of a command that changes a list of pins.
type listWait struct {
	*program
	options    waitOptions
	list       pinwait.List
	added      map[api.Cid]listedPin
	live       *show.Live
	began      time.Time
	unfinished []api.GlobalPinInfo       // of the last batch
	shown      map[api.Cid]*waitEstimate // of the pins that details has named
}

// listedPin is what an estimate needs of a pin. A list may have millions.
type listedPin struct {
	limit     int32
	estimated bool
}

// newListWait returns nil unless options asks to wait. addResult and wait accept a nil receiver.
func (p *program) newListWait(options waitOptions) *listWait {
	if !options.wait {
		return nil
	}
	w := &listWait{program: p, options: options, added: map[api.Cid]listedPin{}, shown: map[api.Cid]*waitEstimate{}, live: p.Live()}
	w.list = pinwait.List{Target: options.target, Interval: waitInterval, Failure: w.showFailure,
		Statuses: func(ctx context.Context, cids []api.Cid) iter.Seq2[api.GlobalPinInfo, error] {
			return p.cluster.StatusAll(ctx, api.StatusQuery{Cids: cids, OmitRemote: true})
		}}
	return w
}

// add adds a pin to wait for.
func (w *listWait) add(pin api.Pin) {
	if _, twice := w.added[pin.Cid]; !twice {
		w.added[pin.Cid] = listedPin{int32(w.options.awaited(pin).Limit), w.estimates(pin, w.options)}
		w.list.Add(w.options.awaited(pin))
	}
}

// addResult adds the pin of a line that succeeded. An unpin with a warning leaves its CID pinned.
func (w *listWait) addResult(result client.BulkResult) error {
	if w == nil || result.Err != nil || w.options.target == api.StatusUnpinned && result.Warning() != "" {
		return nil
	}
	pin, err := result.Pin()
	if err != nil {
		return fmt.Errorf("read the result of line %d: %w", result.Line, err)
	}
	w.add(pin)
	return nil
}

// wait returns when every pin has reached the target or failed, or the timeout expires.
func (w *listWait) wait(ctx context.Context) error {
	if w == nil {
		return nil
	}
	waitCtx, cancel := w.options.limitTime(ctx)
	defer cancel()
	w.began = time.Now()
	w.list.Progress = func(unfinished []api.GlobalPinInfo) { w.showProgress(waitCtx, unfinished) }
	total, target := w.list.Left(), w.options.target
	err := w.list.Wait(waitCtx)
	w.live.Clear()
	if !w.JSON {
		fmt.Fprintf(w.Out, "%d of %d %s\n", w.list.Reached, total, target)
	}
	switch {
	case waitCtx.Err() != nil && ctx.Err() == nil && err != nil:
		details := w.details(waitCtx)
		return &waitTimeoutError{strings.Join(append([]string{fmt.Sprintf("%s not %s yet: %v; the operation continues in the background",
			pinsAre(uint64(w.list.Left())), target, context.Cause(waitCtx))}, details...), "\n")}
	case api.CodeOf(err) == api.CodeForbidden:
		return cannotWait(err)
	case err == nil && w.list.Failed > 0:
		return api.Errorf(api.CodeUnavailable, "%d of %d pins cannot become %s", w.list.Failed, total, target)
	}
	return err
}

func (w *listWait) showProgress(ctx context.Context, unfinished []api.GlobalPinInfo) {
	w.unfinished = unfinished
	failed := ""
	if w.list.Failed > 0 {
		failed = fmt.Sprintf(", %d failed", w.list.Failed)
	}
	w.live.Set(fmt.Sprintf("waiting for %s to be %s: %d done%s (%s)", english.Plural(w.list.Left(), "pin", ""),
		w.options.target, w.list.Reached, failed, time.Since(w.began).Truncate(time.Second)), w.details(ctx))
}

// details names the first unfinished pins, each with the peers that it waits for.
func (w *listWait) details(ctx context.Context) (lines []string) {
	const maxPins, maxPeers = 2, 2
	for _, info := range w.unfinished[:min(len(w.unfinished), maxPins)] {
		lines = append(lines, strings.TrimSpace(info.Cid.String()+"  "+show.Name(info.Name)))
		peers, _ := show.Pending(info, w.options.target)
		for _, detail := range append(w.estimate(ctx, info), peers[:min(len(peers), maxPeers)]...) {
			lines = append(lines, "  "+detail)
		}
	}
	return lines
}

func (w *listWait) estimate(ctx context.Context, info api.GlobalPinInfo) []string {
	pin := w.added[info.Cid]
	if !pin.estimated {
		return nil
	}
	if w.shown[info.Cid] == nil {
		w.shown[info.Cid] = &waitEstimate{pin: pinwait.Pin{Cid: info.Cid, Limit: int(pin.limit)}, stat: w.cluster.Stat}
	}
	return w.shown[info.Cid].describe(ctx, info)
}

func (w *listWait) showFailure(err error) {
	w.live.Clear()
	if w.JSON {
		_ = show.JSON(w.Err, failureJSON(api.AsError(err))) // there is nowhere to report a write error
		return
	}
	w.Notef("%s", show.Sentence(err.Error()))
}
