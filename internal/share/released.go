package share

import (
	"hash/maphash"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A namespace's usage does not show an upload that was pinned and unpinned between two charges, or that replaced
// another. Its events do.

// EventLog reads this peer's replica of the event log.
type EventLog interface {
	LastEvent() api.EventID
	Events(after api.EventID, filter api.EventFilter, limit int) ([]api.Event, api.EventID, error)
}

const (
	maxRootSizes = 4096
	eventPage    = 1024
)

// pinHistory is what an account knows of its namespace's pins. Unpinned.mu guards it.
type pinHistory struct {
	uploaded, measured rootSizes
	read               api.EventID // the last event that was read
	settled            api.EventID // the last event before the bytes that the account has
}

// rootSizes holds sizes in bytes, by rootKey.
type rootSizes map[uint64]uint64

var rootSeed = maphash.MakeSeed()

func rootKey(root cid.Cid) uint64 { return maphash.Bytes(rootSeed, root.Hash()) }

// put forgets an arbitrary root if there are too many.
func (s rootSizes) put(key, bytes uint64) {
	s[key] = max(s[key], bytes)
	for other := range s {
		if len(s) <= maxRootSizes {
			return
		}
		if other != key {
			delete(s, other)
		}
	}
}

// NoteRoot records the size of content that Charge has counted. Its pin may be removed before it is measured.
func (u *Unpinned) NoteRoot(namespace string, root cid.Cid, bytes uint64) {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if account, exists := u.accounts[namespace]; exists {
		account.pins.uploaded.put(rootKey(root), bytes)
	}
}

// creditRemovedPins reads a namespace's events up to the latest. After an error, the next call continues.
func (u *Unpinned) creditRemovedPins(namespace string) {
	filter := api.EventFilter{Namespace: namespace, Types: []api.EventType{api.EventPinPinned, api.EventPinUnpinned, api.EventPinExpired}}
	for last := u.events.LastEvent(); ; {
		u.mu.Lock()
		after := u.accounts[namespace].pins.read
		u.mu.Unlock()
		if after.Compare(last) >= 0 {
			return
		}
		events, next, err := u.events.Events(after, filter, eventPage) // without the lock, which all namespaces need
		if code := api.CodeOf(err); code == api.CodeGone || code == api.CodeInvalid {
			events, next, err = u.events.Events(api.EventID{}, filter, eventPage)
		}
		if err != nil || next == after {
			return
		}
		u.credit(namespace, after, next, events)
	}
}

// credit subtracts the pins that were removed between two cursors, unless a concurrent call has.
func (u *Unpinned) credit(namespace string, after, next api.EventID, events []api.Event) {
	u.mu.Lock()
	defer u.mu.Unlock()
	account := u.accounts[namespace]
	pins := account.pins
	if pins.read != after {
		return
	}
	var removed []uint64
	for _, event := range events {
		if key := rootKey(event.Cid.Cid); event.Type == api.EventPinPinned {
			pins.measured.put(key, event.Bytes)
		} else if event.ID.Compare(pins.settled) > 0 {
			account.bytes = max(0, account.bytes-float64(max(pins.uploaded[key], pins.measured[key])))
			removed = append(removed, key)
		}
	}
	for _, key := range removed { // only now, because the same content may have been uploaded repeatedly
		delete(pins.uploaded, key)
		delete(pins.measured, key)
	}
	pins.read = next
	u.accounts[namespace] = account
}
