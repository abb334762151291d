package share

import (
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// unpinnedDrain is the time in which one quota of unpinned bytes stops counting. GC may not run for months
// on a disk with space, and a customer cannot start it.
const unpinnedDrain = 24 * time.Hour

// Unpinned limits what each namespace stores through this peer without a pin to the bytes that its quota
// has left. It is safe for concurrent use. A nil Unpinned allows everything.
type Unpinned struct {
	lookup      func(name string) (api.Namespace, bool)
	collections func() uint64
	events      EventLog

	mu       sync.Mutex
	accounts map[string]unpinnedAccount
	failed   map[string]unpinnedAccount // see ChargeFailed
}

type unpinnedAccount struct {
	bytes float64
	pins  *pinHistory // nil for failed uploads

	// At the last charge:
	at          time.Time
	pinned      uint64    // the namespace's usage
	created     time.Time // of the namespace
	collections uint64
}

// continues reports whether the bytes of old still count: no GC has run, and the namespace is the same one.
func (a unpinnedAccount) continues(old unpinnedAccount) bool {
	return a.collections == old.collections && a.created.Equal(old.created)
}

// NewUnpinned returns an empty ledger. collections returns the number of this peer's successful GC runs.
// events may be nil.
func NewUnpinned(lookup func(name string) (api.Namespace, bool), collections func() uint64, events EventLog) *Unpinned {
	return &Unpinned{lookup: lookup, collections: collections, events: events,
		accounts: map[string]unpinnedAccount{}, failed: map[string]unpinnedAccount{}}
}

// Charge counts bytes that are about to be stored without a pin, or fails with api.CodeOverQuota.
func (u *Unpinned) Charge(namespace string, bytes int64) error {
	if u == nil {
		return nil
	}
	if err := u.charge(namespace, bytes); err == nil || u.events == nil {
		return err
	}
	u.creditRemovedPins(namespace)
	return u.charge(namespace, bytes)
}

func (u *Unpinned) charge(namespace string, bytes int64) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	n, _ := u.lookup(namespace)
	left, limited := n.BytesLeft()
	if !limited {
		return nil
	}
	old, now := u.accounts[namespace], unpinnedAccount{at: time.Now(), pinned: n.Usage.Bytes, created: n.Created, collections: u.collections()}
	if now.continues(old) {
		drained := float64(n.Quota.MaxBytes) * now.at.Sub(old.at).Seconds() / unpinnedDrain.Seconds()
		pinned := now.pinned - min(now.pinned, old.pinned) // clients store blocks first and then pin their root
		now.bytes = max(0, old.bytes-drained-float64(pinned))
	}
	if now.pins = old.pins; now.pins == nil {
		now.pins = &pinHistory{uploaded: rootSizes{}, measured: rootSizes{}}
	}
	if now.bytes == 0 && u.events != nil {
		now.pins.settled = u.events.LastEvent()
	}
	if u.accounts[namespace] = now; now.bytes+float64(bytes) > float64(left) {
		return api.Errorf(api.CodeOverQuota, "namespace %s has %s of its quota left and has stored %s without a pin, so %s more do not fit; "+
			"upload with a pin, wait up to a day, or have max-bytes raised",
			namespace, humanize.IBytes(left), humanize.IBytes(uint64(now.bytes)), humanize.IBytes(uint64(bytes)))
	}
	now.bytes += float64(bytes)
	u.accounts[namespace] = now
	return nil
}
