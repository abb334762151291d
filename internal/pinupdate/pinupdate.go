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
	firstLook  = 10 * time.Millisecond // while somebody waits, and then more and more seldom
	lookEvery  = 5 * time.Second
	undoTime   = 10 * time.Second // for taking a mark off whose client has gone
	maxWaiting = 10_000           // so that the file stays small
)

// Cluster is what is asked and told about pins.
type Cluster interface {
	// ReadAt returns once reads of this peer show what is asked for.
	ReadAt(context.Context, api.ReadPoint) (uint64, error)
	Allocation(context.Context, api.Cid) (api.Pin, error)
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
}

// List is what this peer was asked to replace and could not at once. It is on the
// disk: a restart changes nothing. If the peer never comes back, both pins stay.
type List struct {
	path    string // "": in memory only
	cluster Cluster
	logger  *slog.Logger
	more    chan struct{} // has room for one

	mu      sync.Mutex
	waiting map[string]replacement // by the CID of the old pin
}

// replacement is a new pin, and the old one as it was.
type replacement struct {
	Next     api.Cid `json:"next"`
	Asked    string  `json:"asked"` // what was asked for with the old pin
	Revision uint64  `json:"revision"`
	Unmarked bool    `json:"young"` // so any change may be somebody who asks for it again
}

// stays says whether somebody may have asked for the old pin since. Repair changes
// its revision, too, and nothing that was asked for.
func (r replacement) stays(old api.Pin) bool {
	return asked(old) != r.Asked || r.Unmarked && old.Revision != r.Revision
}

// asked is a sum of all that a pin's users asked for, and when they did.
func asked(pin api.Pin) string {
	pin.Allocations, pin.Revision = nil, 0
	data, err := json.Marshal(pin)
	if err != nil {
		return "" // as no pin has it
	}
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// Open reads the list from its file. Without one, or with a damaged one, nothing
// waits: pins that were to go stay.
func Open(path string, cluster Cluster, logger *slog.Logger) *List {
	l := &List{path: path, cluster: cluster, logger: logger, more: make(chan struct{}, 1), waiting: map[string]replacement{}}
	if path == "" {
		return l
	}
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &l.waiting)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("which pins are to be replaced is not known any more: both the old and the new ones stay", "file", path, "err", err)
		l.waiting = nil
	}
	if l.waiting == nil { // the file may also say so
		l.waiting = map[string]replacement{}
	}
	return l
}

// Begin marks old as what next replaces, and returns it so. Who asks for old from
// now on changes it, even by asking for it exactly as it is. Without the mark only
// such a request goes unseen.
func (l *List) Begin(ctx context.Context, old api.Pin, next api.Cid) api.Pin {
	marked, err := l.mark(ctx, old, next.String())
	if err != nil {
		l.logger.Debug("a pin that is replaced has no mark", "cid", old.Cid, "err", err)
		return old
	}
	return marked
}

// Cancel takes the mark off again: old stays.
func (l *List) Cancel(ctx context.Context, old api.Pin) {
	if old.Metadata[api.MetaReplacedBy] == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTime)
	defer cancel()
	if _, err := l.mark(ctx, old, ""); err != nil {
		l.logger.Debug("a pin that stays keeps its mark", "cid", old.Cid, "err", err)
	}
}

// mark changes nothing else about a pin, nor its holders.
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

// Finish lets go of old, as Begin returned it, once next is as safe, unless somebody
// asks for old again, or takes next back. What takes longer than patience is done
// later. It returns why old is pinned still; "": it is not.
func (l *List) Finish(ctx context.Context, old api.Pin, next api.Cid, patience time.Duration) string {
	r := replacement{Next: next, Asked: asked(old), Revision: old.Revision, Unmarked: old.Metadata[api.MetaReplacedBy] == ""}
	end := time.Now().Add(patience)
	for wait := firstLook; ; wait = min(2*wait, time.Second) {
		if done, why := l.finish(ctx, old.Cid, r); done {
			return why
		}
		if time.Now().Add(wait).After(end) || !backoff.Sleep(ctx, wait) {
			break
		}
	}
	why := fmt.Sprintf("%s stays pinned until %s is as safe, which may need its blocks", old.Cid, next)
	if err := l.later(old.Cid, r); err != nil {
		l.logger.Error("a pin is not replaced by itself", "old", old.Cid, "new", next, "err", err)
		return why + "; remove it then"
	}
	return why
}

// Discard unpins the pins that next replaces, directly or through others, because next is about to
// be unpinned itself. A pin that was requested again or protected in the meantime stays.
func (l *List) Discard(ctx context.Context, next api.Cid) error {
	var replaced []api.Pin
	seen := map[api.Cid]bool{next: true}
	for queue := []api.Cid{next}; len(queue) > 0; queue = queue[1:] {
		for pin, err := range l.cluster.Allocations(ctx, api.PinFilter{Meta: map[string]string{api.MetaReplacedBy: queue[0].String()}}) {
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

// later has Run finish a replacement. Of several of one pin the last counts.
func (l *List) later(old api.Cid, r replacement) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := old.String()
	if _, known := l.waiting[key]; !known && len(l.waiting) >= maxWaiting {
		return api.Errorf(api.CodeRateLimited, "%d pins wait for others to replace them already", maxWaiting)
	}
	changed := maps.Clone(l.waiting)
	changed[key] = r
	if err := l.save(changed); err != nil {
		return err
	}
	select {
	case l.more <- struct{}{}:
	default:
	}
	return nil
}

// save is called with the lock.
func (l *List) save(waiting map[string]replacement) error {
	if l.path == "" {
		l.waiting = waiting
		return nil
	}
	data, err := json.Marshal(waiting)
	if err != nil {
		return err
	}
	if err := atomicfile.ReplacePrivate(l.path, data); err != nil {
		return fmt.Errorf("remember what is replaced: %w", err)
	}
	l.waiting = waiting
	return nil
}

func (l *List) all() map[string]replacement {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.waiting)
}

// Run looks at what waits until ctx ends.
func (l *List) Run(ctx context.Context) error {
	for {
		for len(l.all()) == 0 {
			select {
			case <-l.more:
			case <-ctx.Done():
				return nil
			}
		}
		l.look(ctx)
		if !backoff.Sleep(ctx, lookEvery) {
			return nil
		}
	}
}

// look finishes what can be. What cannot be asked now is asked again.
func (l *List) look(ctx context.Context) {
	if _, err := l.cluster.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
		return
	}
	for key, r := range l.all() {
		old, err := api.DecodeCid(key)
		if err == nil {
			if done, _ := l.finish(ctx, old, r); !done {
				continue
			}
		}
		if err := l.forget(key, r); err != nil {
			l.logger.Warn("a replaced pin is looked at again", "cid", key, "err", err)
		}
	}
}

// forget drops what is done, unless there is a later replacement of the same pin.
func (l *List) forget(key string, done replacement) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting[key] != done {
		return nil
	}
	left := maps.Clone(l.waiting)
	delete(left, key)
	return l.save(left)
}

// finish says whether there is nothing to wait for any more, and if so why the old
// pin stays; "": it is gone.
func (l *List) finish(ctx context.Context, old api.Cid, r replacement) (done bool, why string) {
	pin, err := l.cluster.Allocation(ctx, old)
	if err != nil {
		return errors.Is(err, api.ErrNotFound), ""
	}
	if r.stays(pin) {
		return true, fmt.Sprintf("%s was changed meanwhile and stays pinned; remove it if nobody needs it", old)
	}
	next, err := l.cluster.Allocation(ctx, r.Next)
	if err != nil {
		gone := errors.Is(err, api.ErrNotFound)
		if gone {
			l.Cancel(ctx, pin)
		}
		return gone, fmt.Sprintf("%s stays pinned, for %s is not pinned any more", old, r.Next)
	}
	if safe, err := l.asSafe(ctx, next, pin); err != nil || !safe {
		return false, ""
	}
	if err := l.takeOver(ctx, old, r.Next); err != nil {
		l.logger.Debug("a replaced pin waits for those that it was to replace", "cid", old, "err", err)
		return false, ""
	}
	// Changed since, it is a conflict, and looked at again.
	_, err = l.cluster.Unpin(ctx, api.UnpinRequest{Cid: old, Revision: pin.Revision})
	switch code := api.CodeOf(err); {
	case err == nil:
		l.logger.Info("pin replaced", "old", old, "new", r.Next)
		return true, ""
	case code == api.CodeProtected:
		l.logger.Warn("a pin that was to be replaced stays, for it is protected now", "old", old, "new", r.Next)
		return true, fmt.Sprintf("%s is protected now and stays pinned", old)
	default:
		return code == api.CodeNotFound, ""
	}
}

// takeOver has this peer let go of what old was to replace, be it that another peer was
// asked for that: the new version of something may have a newer one before it is whole.
func (l *List) takeOver(ctx context.Context, old, next api.Cid) error {
	for pin, err := range l.cluster.Allocations(ctx, api.PinFilter{Meta: map[string]string{api.MetaReplacedBy: old.String()}}) {
		if err == nil && pin.Cid.Equals(next.Cid) {
			continue
		}
		if err == nil {
			pin, err = l.mark(ctx, pin, next.String()) // so the other peer leaves it alone
		}
		if err == nil {
			err = l.later(pin.Cid, replacement{Next: next, Asked: asked(pin), Revision: pin.Revision})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// asSafe says whether a new pin has as many copies as the one before, or as it shall
// have if those are fewer. A copy of the old one at a peer that is down counts: it may
// be the one that is left.
func (l *List) asSafe(ctx context.Context, next, old api.Pin) (bool, error) {
	info, err := l.cluster.Status(ctx, next.Cid, false)
	if err != nil || api.ServiceStatusOf(next, info) != api.ServicePinned {
		return false, err
	}
	before, err := l.cluster.Status(ctx, old.Cid, false)
	if err != nil {
		return false, err
	}
	want := copies(before, api.StatusPinned, api.StatusClusterError)
	if !next.IsEverywhere() {
		want = min(want, len(next.Allocations))
	}
	return copies(info, api.StatusPinned) >= want, nil
}

func copies(of api.GlobalPinInfo, in ...api.TrackerStatus) int {
	n := 0
	for _, peer := range of.PeerMap {
		if slices.Contains(in, peer.Status) {
			n++
		}
	}
	return n
}
