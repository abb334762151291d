package pintracker

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// awayLook is between two looks whether the node is back.
	awayLook = time.Second
	// awayNotice is how long the node may take to say of itself that it is away, after it
	// has left a first question without an answer.
	awayNotice = 10 * time.Second
)

// absence is the time during which the node cannot be used: one that runs elsewhere is
// gone, or one in this process opens or has lost its repository. Nothing begins then, and
// what was under way is begun again afterwards as if it had not been tried. Otherwise every
// pin would fail, again and again, and wait for hours when the node is back.
type absence struct {
	node Repository
	why  atomic.Pointer[api.Error] // what is under way has found out, and nobody else asks; nil: the node is there
}

// noticed says that the node was away when something failed.
func (a *absence) noticed() bool { return a.why.Load() != nil }

// lasts says that the node was away when something failed, and still is.
func (a *absence) lasts(ctx context.Context) bool {
	if !a.noticed() {
		return false
	}
	if _, err := a.node.RepoID(ctx); err != nil {
		return true
	}
	a.why.Store(nil)
	return false
}

// tell has the statuses of what waits for the node say so. Their records do not: they are
// as if nothing had happened.
func (a *absence) tell(infos []api.PinInfo) {
	why := a.why.Load()
	if why == nil {
		return
	}
	for i := range infos {
		if info := &infos[i]; info.Status.Match(api.StatusPinQueued | api.StatusPinning) {
			info.Error, info.ErrorCode, info.Reason = "it waits for the IPFS node: "+why.Message, why.Code, api.ReasonOf(why)
		}
	}
}

// explains says whether the node's absence is why something failed. A node that has just
// gone may not know it yet. One that stays is not at fault: a request can break off for
// reasons of its own, and then it counts as a failure like others.
func (a *absence) explains(ctx context.Context, failure error) bool {
	if failure == nil {
		return false
	}
	asking := context.WithoutCancel(ctx) // a fetch that was called off says nothing of the node
	for begun := time.Now(); ; {
		if _, err := a.node.RepoID(asking); err != nil {
			a.why.Store(api.AsError(err))
			return true
		}
		if !errors.Is(failure, api.ErrNodeAway) || time.Since(begun) >= awayNotice || !backoff.Sleep(ctx, awayLook) {
			return false
		}
	}
}

// explainsAny is explains for what failed of a batch.
func (a *absence) explainsAny(ctx context.Context, failed map[*op]error) bool {
	var some error
	for _, err := range failed {
		if some = err; errors.Is(err, api.ErrNodeAway) {
			break
		}
	}
	return a.explains(ctx, some)
}
