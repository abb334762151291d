package replace

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// Below api.FallbackSince the leader may be of a release that cannot keep a fallback. The peer that wants a
// replacement then applies the leader's predicate itself. It keeps unfinished pin updates in a file, and hands them
// to the leader once the version allows. If it never returns, both pins stay.

const (
	pollInterval = 5 * time.Second
	maxPending   = 10_000 // most unfinished updates of a peer; keeps its file small
)

// retireHeld removes the old version if the new one has enough copies now.
func retireHeld(ctx context.Context, cluster Cluster, r Request) (Outcome, error) {
	if safe, err := mayReplace(ctx, cluster, r); err != nil || !safe {
		return Postponed, err
	}
	if _, err := cluster.Unpin(ctx, r.unpin()); err != nil {
		return Postponed, err
	}
	return Removed, nil
}

// mayReplace asks the holders of both versions whether the old one may go.
func mayReplace(ctx context.Context, cluster Cluster, r Request) (bool, error) {
	ask := func(pin api.Pin) (copies.Summary, error) {
		info, err := cluster.Status(watch.Batched(ctx), pin.Cid, false)
		return copies.Of(pin, info).AtDepth(pin.Mode), err // another namespace may ask for more of the DAG
	}
	next, err := ask(r.Next)
	if err != nil || !next.MinimumReached() {
		return false, err
	}
	old, err := ask(r.Old)
	if err != nil {
		return false, err
	}
	if safe := next.MayReplace(old) || r.series && next.MatchesEverywhere(old); safe || !r.kept.Cid.Defined() {
		return safe, nil
	}
	kept, err := ask(r.kept)
	return err == nil && next.MaySkip(old, kept), err
}

// replacedBy returns a filter for the pins whose metadata marks them as being replaced by next.
func replacedBy(next api.Cid) api.PinFilter {
	return api.PinFilter{Namespace: api.DefaultNamespace, Meta: map[string]string{api.MetaReplacedBy: next.String()}}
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
	same := requestHash(old) == r.RequestHash || escapedRequestHash(old) == r.RequestHash
	return !same || r.Unmarked && old.Revision != r.Revision
}

// requestHash hashes the fields of a pin that its requests set, including the time.
func requestHash(pin api.Pin) string { return hashRequest(pin, "\ufffd") }

// escapedRequestHash is the requestHash of releases up to 0.5, whose JSON had an escape for invalid UTF-8.
func escapedRequestHash(pin api.Pin) string { return hashRequest(pin, `\ufffd`) }

func hashRequest(pin api.Pin, invalidUTF8 string) string {
	pin.Allocations, pin.Revision = nil, 0
	data, err := json.Marshal(pin)
	if err != nil {
		return "" // matches no real hash
	}
	sum := sha256.Sum256(bytes.ReplaceAll(data, []byte("\ufffd"), []byte(invalidUTF8)))
	return hex.EncodeToString(sum[:])
}

// Open returns the Updates of a peer, with the unfinished ones in a file. If the file is missing or corrupt,
// the old pins stay.
func Open(path string, cluster Pins, logger *slog.Logger) *Updates {
	l := &Updates{path: path, cluster: cluster, logger: logger, pending: map[string]replacement{}}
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

// mark sets the replaced-by metadata of a pin, or clears it if next is "". Nothing else changes.
func (l *Updates) mark(ctx context.Context, old api.Pin, next string) (api.Pin, error) {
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

// finishHeld is Finish for an update that the leader has not recorded. After timeout it leaves the rest to Run.
func (l *Updates) finishHeld(ctx context.Context, old api.Pin, next api.Cid, timeout time.Duration) (why string) {
	r := replacement{Next: next, RequestHash: requestHash(old), Revision: old.Revision, Unmarked: old.Metadata[api.MetaReplacedBy] == ""}
	if within(ctx, timeout, time.Second, func() (done bool) { done, why = l.tryFinish(ctx, old.Cid, r); return done }) {
		return why
	}
	why = staysUntil(old.Cid, next)
	if err := l.enqueue(old.Cid, r); err != nil {
		l.logger.Error("cannot schedule the removal of a replaced pin; unpin it manually", "old", old.Cid, "new", next, "err", err)
		return why + "; unpin it manually after that"
	}
	return why
}

// Discard unpins the pins that next replaces, directly or through others, because next is about to
// be unpinned itself. A pin that was requested again or protected in the meantime stays.
func (l *Updates) Discard(ctx context.Context, next api.Cid) error {
	if caller.Of(ctx).In() != api.DefaultNamespace {
		return nil
	}
	replaced, err := l.predecessors(ctx, next)
	if err != nil {
		return err
	}
	for _, one := range replaced { // the oldest first, so that none outlives its replacement
		pin := one.Old
		_, err := l.cluster.Unpin(ctx, api.UnpinRequest{Cid: pin.Cid, Revision: pin.Revision})
		if code := api.CodeOf(err); err != nil && code != api.CodeNotFound && code != api.CodeConflict && code != api.CodeProtected {
			return fmt.Errorf("unpin %s, which %s replaces: %w", pin.Cid, next, err)
		}
	}
	return nil
}

// predecessors returns the updates whose metadata leads to next, directly or through others, oldest first.
func (l *Updates) predecessors(ctx context.Context, next api.Cid) (found []Request, _ error) {
	seen := map[api.Cid]bool{next: true}
	for queue := []api.Pin{{Cid: next}}; len(queue) > 0; queue = queue[1:] {
		for pin, err := range l.cluster.Allocations(ctx, replacedBy(queue[0].Cid)) {
			if err != nil {
				return nil, err
			}
			if !seen[pin.Cid] {
				seen[pin.Cid], found, queue = true, append(found, Request{Old: pin, Next: queue[0]}), append(queue, pin)
			}
		}
	}
	slices.Reverse(found)
	return found, nil
}

// handOver has the leader record an update, after those that wait for its old pin, whichever peer began them. The
// entry in the file is dropped only afterwards, and a repetition after a crash writes nothing.
func (l *Updates) handOver(ctx context.Context, r Request) error {
	earlier, err := l.predecessors(ctx, r.Old.Cid)
	if err != nil {
		return err
	}
	for _, one := range append(earlier, r) {
		if _, err := l.cluster.Unpin(ctx, one.record()); err != nil {
			return err
		}
	}
	return nil
}

// enqueue saves an unfinished update for Run to finish. It overrides an earlier one of the same pin.
func (l *Updates) enqueue(old api.Cid, r replacement) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := old.String()
	if _, known := l.pending[key]; !known && len(l.pending) >= maxPending {
		return api.Errorf(api.CodeRateLimited, "too many pending pin updates (limit %d)", maxPending)
	}
	changed := maps.Clone(l.pending)
	changed[key] = r
	return l.save(changed)
}

// save stores the list. The caller holds l.mu.
func (l *Updates) save(pending map[string]replacement) error {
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

func (l *Updates) all() map[string]replacement {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.pending)
}

// Run finishes the updates in the file, or hands them to the leader, until ctx is cancelled.
func (l *Updates) Run(ctx context.Context) error {
	worker.Every(ctx, pollInterval, l.finishPending)
	return nil
}

// finishPending tries each pending replacement once.
func (l *Updates) finishPending(ctx context.Context) error {
	if len(l.all()) == 0 {
		return nil
	}
	if _, err := l.cluster.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
		return err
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
			return err
		}
	}
	return nil
}

// forget drops a finished replacement, unless a newer one of the same pin has overridden it.
func (l *Updates) forget(key string, done replacement) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending[key] != done {
		return nil
	}
	left := maps.Clone(l.pending)
	delete(left, key)
	return l.save(left)
}

// tryFinish reports whether this peer is done with a replacement and, if so, why the old pin stays ("" if it is gone).
func (l *Updates) tryFinish(ctx context.Context, old api.Cid, r replacement) (done bool, why string) {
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
		if gone && !r.Unmarked {
			_, err = l.mark(ctx, pin, "")
			gone = api.CodeOf(err) != api.CodeNoLeader && api.CodeOf(err) != api.CodeConflict
		}
		return gone, fmt.Sprintf("%s stays pinned because %s is no longer pinned", old, r.Next)
	}
	request := Request{Old: pin, Next: next}
	if l.handOver(ctx, request) == nil {
		return true, staysUntil(old, r.Next)
	}
	if safe, err := mayReplace(ctx, l.cluster, request); err != nil || !safe {
		return false, ""
	}
	if err := l.takeOver(ctx, old, r.Next); err != nil {
		l.logger.Debug("cannot take over the pending updates of a replaced pin; will retry", "cid", old, "err", err)
		return false, ""
	}
	// If the pin has changed since, this is a conflict and the next attempt checks it again.
	_, err = l.cluster.Unpin(ctx, request.unpin())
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
func (l *Updates) takeOver(ctx context.Context, old, next api.Cid) error {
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
