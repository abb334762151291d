package pinupdate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	firstPoll     = 10 * time.Millisecond // initial backoff while a request waits
	pollInterval  = 5 * time.Second
	cancelTimeout = 10 * time.Second // time limit for Cancel, which runs even after the client has gone
	maxPending    = 10_000           // most unfinished updates in a List; keeps its file small
)

// Cluster reads and changes pins.
type Cluster interface {
	// ReadAt waits until local reads satisfy the read point.
	ReadAt(context.Context, api.ReadPoint) (uint64, error)
	Allocation(context.Context, api.Cid) (api.Pin, error)
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
}

// namespaced is a Cluster that can show a pin as one namespace sees it. Other namespaces may pin
// the same CID while it is being replaced, and the shared pin then has their options too.
type namespaced interface {
	AllocationIn(ctx context.Context, namespace string, c api.Cid) (api.Pin, error)
}

// ownPin returns a pin as the default namespace sees it.
func (l *List) ownPin(ctx context.Context, c api.Cid) (api.Pin, error) {
	if cluster, ok := l.cluster.(namespaced); ok {
		return cluster.AllocationIn(ctx, api.DefaultNamespace, c)
	}
	return l.cluster.Allocation(ctx, c)
}

// replacedBy returns a filter for the pins whose metadata marks them as being replaced by next.
func replacedBy(next api.Cid) api.PinFilter {
	return api.PinFilter{Namespace: api.DefaultNamespace, Meta: map[string]string{api.MetaReplacedBy: next.String()}}
}

// List holds this peer's unfinished pin updates in the default namespace: old pins to remove once
// their replacements are stored. It is kept in a file and survives restarts. If the peer never
// returns, both pins stay.
type List struct {
	path    string // "" keeps the list in memory
	cluster Cluster
	logger  *slog.Logger
	wake    chan struct{} // signals a new entry; capacity 1

	mu      sync.Mutex
	pending map[string]replacement // by the CID of the old pin
}

// replacement names the new pin and records the state of the old one.
type replacement struct {
	Next        api.Cid `json:"next"`
	RequestHash string  `json:"asked"` // requestHash of the old pin
	Revision    uint64  `json:"revision"`
	Unmarked    bool    `json:"young"` // the old pin has no replaced-by mark, so any new revision may be a user pinning it again
}

// requestedAgain reports whether a user may have pinned old again. A new revision alone does not
// imply that for a marked pin, because repair also changes it.
func (r replacement) requestedAgain(old api.Pin) bool {
	return requestHash(old) != r.RequestHash || r.Unmarked && old.Revision != r.Revision
}

// requestHash hashes the fields of a pin that its requests set, including the time.
func requestHash(pin api.Pin) string {
	pin.Allocations, pin.Revision = nil, 0
	data, err := json.Marshal(pin)
	if err != nil {
		return "" // matches no real hash
	}
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// Open reads the list from its file. If the file is missing or corrupt, the list is empty and the
// old pins stay.
func Open(path string, cluster Cluster, logger *slog.Logger) *List {
	l := &List{path: path, cluster: cluster, logger: logger, wake: make(chan struct{}, 1), pending: map[string]replacement{}}
	if path == "" {
		return l
	}
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &l.pending)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("cannot read the pending pin updates; both the old and the new pins stay", "file", path, "err", err)
		l.pending = nil
	}
	if l.pending == nil { // also if the file contains null
		l.pending = map[string]replacement{}
	}
	return l
}

// Begin marks old as being replaced by next and returns the marked pin. Any later request for old
// clears the mark, so even one with identical options is noticed. If marking fails, Begin returns
// old, and only such identical requests go unnoticed.
func (l *List) Begin(ctx context.Context, old api.Pin, next api.Cid) api.Pin {
	marked, err := l.mark(ctx, old, next.String())
	if err != nil {
		l.logger.Debug("cannot mark a pin as being replaced", "cid", old.Cid, "err", err)
		return old
	}
	return marked
}

// Cancel abandons an update: it removes the replaced-by metadata that Begin set, and old stays pinned.
func (l *List) Cancel(ctx context.Context, old api.Pin) {
	if old.Metadata[api.MetaReplacedBy] == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelTimeout)
	defer cancel()
	if _, err := l.mark(ctx, old, ""); err != nil {
		l.logger.Debug("cannot remove the replaced-by mark from a pin", "cid", old.Cid, "err", err)
	}
}

// mark sets the replaced-by metadata of a pin, or clears it if next is "". Nothing else changes.
func (l *List) mark(ctx context.Context, old api.Pin, next string) (api.Pin, error) {
	options := old.PinOptions
	options.Metadata = maps.Clone(old.Metadata)
	if options.Metadata == nil {
		options.Metadata = map[string]string{}
	}
	options.Metadata[api.MetaReplacedBy] = next
	if next == "" {
		delete(options.Metadata, api.MetaReplacedBy)
	}
	result, err := l.cluster.Pin(ctx, api.PinRequest{Cid: old.Cid, Options: options, Allocations: old.Allocations, Revision: old.Revision})
	return result.Pin, err
}

// Finish unpins old, as returned by Begin, once next has enough copies, unless old is requested
// again or next is unpinned. After timeout it leaves the rest to Run. It returns why old is still
// pinned, or "" if it is not.
func (l *List) Finish(ctx context.Context, old api.Pin, next api.Cid, timeout time.Duration) string {
	r := replacement{Next: next, RequestHash: requestHash(old), Revision: old.Revision, Unmarked: old.Metadata[api.MetaReplacedBy] == ""}
	end := time.Now().Add(timeout)
	for wait := firstPoll; ; wait = min(2*wait, time.Second) {
		if done, why := l.tryFinish(ctx, old.Cid, r); done {
			return why
		}
		if time.Now().Add(wait).After(end) || !backoff.Sleep(ctx, wait) {
			break
		}
	}
	why := fmt.Sprintf("%s stays pinned until %s has enough complete copies, because the new pin may need its blocks", old.Cid, next)
	if err := l.enqueue(old.Cid, r); err != nil {
		l.logger.Error("cannot schedule the removal of a replaced pin; unpin it manually", "old", old.Cid, "new", next, "err", err)
		return why + "; unpin it manually after that"
	}
	return why
}

// Discard unpins the pins that next replaces, directly or through others, because next is about to
// be unpinned itself. A pin that was requested again or protected in the meantime stays.
func (l *List) Discard(ctx context.Context, next api.Cid) error {
	var replaced []api.Pin
	seen := map[api.Cid]bool{next: true}
	for queue := []api.Cid{next}; len(queue) > 0; queue = queue[1:] {
		for pin, err := range l.cluster.Allocations(ctx, replacedBy(queue[0])) {
			if err != nil {
				return err
			}
			if !seen[pin.Cid] {
				seen[pin.Cid], replaced, queue = true, append(replaced, pin), append(queue, pin.Cid)
			}
		}
	}
	for _, pin := range slices.Backward(replaced) { // the oldest first, so that none outlives its replacement
		_, err := l.cluster.Unpin(ctx, api.UnpinRequest{Cid: pin.Cid, Revision: pin.Revision})
		if code := api.CodeOf(err); err != nil && code != api.CodeNotFound && code != api.CodeConflict && code != api.CodeProtected {
			return fmt.Errorf("unpin %s, which %s replaces: %w", pin.Cid, next, err)
		}
	}
	return nil
}

// enqueue saves an unfinished update for Run to finish. It overrides an earlier one of the same pin.
func (l *List) enqueue(old api.Cid, r replacement) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := old.String()
	if _, known := l.pending[key]; !known && len(l.pending) >= maxPending {
		return api.Errorf(api.CodeRateLimited, "too many pending pin updates (limit %d)", maxPending)
	}
	changed := maps.Clone(l.pending)
	changed[key] = r
	if err := l.save(changed); err != nil {
		return err
	}
	select {
	case l.wake <- struct{}{}:
	default:
	}
	return nil
}

// save stores the list. The caller holds l.mu.
func (l *List) save(pending map[string]replacement) error {
	if l.path == "" {
		l.pending = pending
		return nil
	}
	data, err := json.Marshal(pending)
	if err != nil {
		return err
	}
	if err := atomicfile.ReplacePrivate(l.path, data); err != nil {
		return fmt.Errorf("save pending pin updates: %w", err)
	}
	l.pending = pending
	return nil
}

func (l *List) all() map[string]replacement {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.pending)
}

// Run finishes pending replacements until ctx is cancelled.
func (l *List) Run(ctx context.Context) error {
	for {
		for len(l.all()) == 0 {
			select {
			case <-l.wake:
			case <-ctx.Done():
				return nil
			}
		}
		l.finishPending(ctx)
		if !backoff.Sleep(ctx, pollInterval) {
			return nil
		}
	}
}

// finishPending tries each pending replacement once.
func (l *List) finishPending(ctx context.Context) {
	if _, err := l.cluster.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
		return
	}
	for key, r := range l.all() {
		old, err := api.DecodeCid(key)
		if err == nil {
			if done, _ := l.tryFinish(ctx, old, r); !done {
				continue
			}
		}
		if err := l.forget(key, r); err != nil {
			l.logger.Warn("cannot remove a finished pin update from the list; will retry", "cid", key, "err", err)
		}
	}
}

// forget drops a finished replacement, unless a newer one of the same pin has overridden it.
func (l *List) forget(key string, done replacement) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending[key] != done {
		return nil
	}
	left := maps.Clone(l.pending)
	delete(left, key)
	return l.save(left)
}

// tryFinish reports whether a replacement is finished and, if so, why the old pin stays ("" if it is gone).
func (l *List) tryFinish(ctx context.Context, old api.Cid, r replacement) (done bool, why string) {
	pin, err := l.ownPin(ctx, old)
	if err != nil {
		return errors.Is(err, api.ErrNotFound), ""
	}
	if r.requestedAgain(pin) {
		return true, fmt.Sprintf("%s was changed in the meantime and stays pinned; unpin it if it is not needed", old)
	}
	next, err := l.ownPin(ctx, r.Next)
	if err != nil {
		gone := errors.Is(err, api.ErrNotFound)
		if gone {
			l.Cancel(ctx, pin)
		}
		return gone, fmt.Sprintf("%s stays pinned because %s is no longer pinned", old, r.Next)
	}
	if safe, err := l.hasEnoughCopies(ctx, next, pin); err != nil || !safe {
		return false, ""
	}
	if err := l.takeOver(ctx, old, r.Next); err != nil {
		l.logger.Debug("cannot take over the pending updates of a replaced pin; will retry", "cid", old, "err", err)
		return false, ""
	}
	// If the pin has changed since, this is a conflict and the next attempt checks it again.
	_, err = l.cluster.Unpin(ctx, api.UnpinRequest{Cid: old, Revision: pin.Revision})
	switch code := api.CodeOf(err); {
	case err == nil:
		l.logger.Info("pin replaced", "old", old, "new", r.Next)
		return true, ""
	case code == api.CodeProtected:
		l.logger.Warn("a replaced pin stays because it is now protected", "old", old, "new", r.Next)
		return true, fmt.Sprintf("%s is protected now and stays pinned", old)
	default:
		return code == api.CodeNotFound, ""
	}
}

// takeOver redirects pending updates: each pin that waits to be replaced by old will be replaced by
// next instead, even if another peer started that update. Call it before unpinning old.
func (l *List) takeOver(ctx context.Context, old, next api.Cid) error {
	for pin, err := range l.cluster.Allocations(ctx, replacedBy(old)) {
		if err == nil && pin.Cid.Equals(next.Cid) {
			continue
		}
		if err == nil {
			pin, err = l.mark(ctx, pin, next.String()) // changing the mark makes the peer that started that update drop its pending entry
		}
		if err == nil {
			err = l.enqueue(pin.Cid, replacement{Next: next, RequestHash: requestHash(pin), Revision: pin.Revision})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hasEnoughCopies reports whether next has as many complete copies as old, or as many as it has
// holders. A copy of old on an unreachable peer counts, because it may be the last one.
func (l *List) hasEnoughCopies(ctx context.Context, next, old api.Pin) (bool, error) {
	info, err := l.cluster.Status(ctx, next.Cid, false)
	for name, holder := range info.PeerMap { // another namespace may ask for more of the DAG
		info.PeerMap[name] = holder.AtDepth(next.Mode)
	}
	if err != nil || api.ServiceStatusOf(next, info) != api.ServicePinned {
		return false, err
	}
	before, err := l.cluster.Status(ctx, old.Cid, false)
	if err != nil {
		return false, err
	}
	want := countCopies(before, api.StatusPinned, api.StatusClusterError)
	if !next.IsEverywhere() {
		want = min(want, len(next.Allocations))
	}
	return countCopies(info, api.StatusPinned) >= want, nil
}

func countCopies(of api.GlobalPinInfo, in ...api.TrackerStatus) int {
	n := 0
	for _, peer := range of.PeerMap {
		if slices.Contains(in, peer.Status) {
			n++
		}
	}
	return n
}
