package pintracker

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// outagePollInterval is how often an unavailable node is polled.
	outagePollInterval = time.Second
	// outageDetectTimeout is how long the node may take to report itself unavailable after its first
	// failed request.
	outageDetectTimeout = 10 * time.Second
)

// nodeOutage tracks whether the IPFS node is unavailable: an external node is down, or the embedded
// node is opening or has lost its repository. No operation starts during an outage, and those that
// it interrupted are requeued without counting as attempts. Otherwise every pin would fail
// repeatedly and still be in backoff hours after the node is back.
type nodeOutage struct {
	node  Repository
	cause atomic.Pointer[api.Error] // set after a failed operation; nil if no outage is known
}

// detected reports whether an outage has been recorded. It does not call the node.
func (o *nodeOutage) detected() bool { return o.cause.Load() != nil }

// ongoing reports whether a recorded outage continues, and clears it if the node responds.
func (o *nodeOutage) ongoing(ctx context.Context) bool {
	if !o.detected() {
		return false
	}
	if _, err := o.node.RepoID(ctx); err != nil {
		worker.Report(ctx, err)
		return true
	}
	o.cause.Store(nil)
	return false
}

// annotate adds the outage to the statuses of pins that wait for the node. Their stored records do not
// change.
func (o *nodeOutage) annotate(infos []api.PinInfo) {
	why := o.cause.Load()
	if why == nil {
		return
	}
	for i := range infos {
		if info := &infos[i]; info.Status.Match(api.StatusPinQueued | api.StatusPinning) {
			info.Error, info.ErrorCode, info.Reason = "waiting for the IPFS node: "+why.Message, why.Code, api.ReasonOf(why)
		}
	}
}

// caused reports whether failure is due to an outage, and records the outage if so. A node that has
// just gone down may take outageDetectTimeout to report it. If the node stays available, the
// failure is an ordinary one.
func (o *nodeOutage) caused(ctx context.Context, failure error) bool {
	if failure == nil {
		return false
	}
	probeCtx := context.WithoutCancel(ctx) // a cancelled fetch must not look like an outage
	for start := time.Now(); ; {
		if _, err := o.node.RepoID(probeCtx); err != nil {
			o.cause.Store(api.AsError(err))
			return true
		}
		if !errors.Is(failure, api.ErrNodeAway) || time.Since(start) >= outageDetectTimeout || !backoff.Sleep(ctx, outagePollInterval) {
			return false
		}
	}
}

func (o *nodeOutage) causedAny(ctx context.Context, failed map[*op]error) bool {
	var failure error
	for _, err := range failed {
		if failure = err; errors.Is(err, api.ErrNodeAway) {
			break
		}
	}
	return o.caused(ctx, failure)
}

// batchError returns the error of the first operation that the node failed, or nil.
func batchError(ops []*op, failed map[*op]error) error {
	for _, o := range ops {
		if err := failed[o]; err != nil {
			return err
		}
	}
	return nil
}
