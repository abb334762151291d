package replace

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// cancelTimeout is the time limit for Cancel, which runs even after the client has gone.
const cancelTimeout = 10 * time.Second

// Pins reads and changes pins.
type Pins interface {
	Cluster
	// ReadAt waits until local reads satisfy the read point.
	ReadAt(context.Context, api.ReadPoint) (uint64, error)
	Allocation(context.Context, api.Cid) (api.Pin, error)
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
}

// namespaced is a Pins that can show a pin as one namespace sees it. Other namespaces may pin
// the same CID while it is being replaced, and the shared pin then has their options too.
type namespaced interface {
	AllocationIn(ctx context.Context, namespace string, c api.Cid) (api.Pin, error)
}

// Updates replaces pins of the default namespace for the HTTP APIs. It implements ipfsproxy.Replacements and
// pinsvc.Replacements.
type Updates struct {
	cluster Pins
	logger  *slog.Logger

	// The updates that began on this peer below api.FallbackSince.
	path    string // "" keeps them in memory
	mu      sync.Mutex
	pending map[string]replacement // by the CID of the old pin
}

// ownPin returns a pin as the default namespace sees it.
func (l *Updates) ownPin(ctx context.Context, c api.Cid) (api.Pin, error) {
	if cluster, ok := l.cluster.(namespaced); ok {
		return cluster.AllocationIn(ctx, api.DefaultNamespace, c)
	}
	return l.cluster.Allocation(ctx, c)
}

// Begin records that next replaces old, and returns the value to pass to Cancel or Finish. Any later request for
// old cancels the update, even one with identical options. If Begin fails, it returns old, and Finish tries again.
func (l *Updates) Begin(ctx context.Context, old api.Pin, next api.Cid) api.Pin {
	result, err := l.record(ctx, old, next)
	marked := result.Pin
	if api.CodeOf(err) == api.CodeUnsupported {
		marked, err = l.mark(ctx, old, next.String())
	} else if !isRecorded(marked) { // the stored metadata has no room for the successor, which Cancel needs
		marked.Metadata = map[string]string{api.MetaReplacedBy: next.String()}
	}
	if err != nil {
		l.logger.Debug("cannot mark a pin as being replaced", "cid", old.Cid, "err", err)
		return old
	}
	return marked
}

// recordAttempts limits how often record tries, if the leader keeps changing the old pin.
const recordAttempts = 8

// record has the leader record an update, also if it has moved or sharded old since that was read.
func (l *Updates) record(ctx context.Context, old api.Pin, next api.Cid) (api.PinResult, error) {
	for attempt := 1; ; attempt++ {
		result, err := l.cluster.Unpin(ctx, Request{Old: old, Next: api.Pin{Cid: next}}.record())
		if api.CodeOf(err) != api.CodeConflict || attempt == recordAttempts {
			return result, err
		}
		if _, err := l.cluster.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
			return result, err
		}
		now, readErr := l.ownPin(ctx, old.Cid)
		if readErr != nil || now.Revision == old.Revision || !now.LastRequested().Equal(old.LastRequested()) || !now.Same(old.PinOptions) {
			return result, err
		}
		old = now
	}
}

// isRecorded reports whether the leader has recorded the update of old, a result of Begin.
func isRecorded(old api.Pin) bool { return old.Claimed && old.Metadata[api.MetaReplacedBy] != "" }

// Cancel abandons an update, so that old stays pinned. It is too late once the new pin has all its copies.
func (l *Updates) Cancel(ctx context.Context, old api.Pin) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelTimeout)
	defer cancel()
	next, err := api.DecodeCid(old.Metadata[api.MetaReplacedBy])
	switch {
	case err != nil: // Begin failed
		return
	case isRecorded(old):
		_, err = l.cluster.Unpin(ctx, api.UnpinRequest{Cid: old.Cid, After: &api.ClaimID{Cid: next}, Withdraw: true})
	default:
		_, err = l.mark(ctx, old, "")
	}
	if err != nil {
		l.logger.Debug("cannot cancel the replacement of a pin", "cid", old.Cid, "err", err)
	}
}

// Finish waits up to timeout for the removal of old, as returned by Begin. After that the update continues in the
// background. It returns why old is still pinned, or "" if it is not.
func (l *Updates) Finish(ctx context.Context, old api.Pin, next api.Cid, timeout time.Duration) string {
	switch {
	case !isRecorded(old):
		return l.finishHeld(ctx, old, next, timeout)
	case AwaitRemoval(ctx, l.ownPin, timeout, old.Cid):
		return ""
	}
	return staysUntil(old.Cid, next)
}

func staysUntil(old, next api.Cid) string {
	return fmt.Sprintf("%s stays pinned until %s has enough complete copies, because the new pin may need its blocks", old, next)
}
