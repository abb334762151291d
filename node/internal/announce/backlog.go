package announce

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	ds "github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"
)

const (
	// detectionTime exceeds the time for which a dead connection stays open.
	detectionTime = 2 * time.Minute
	// maxBacklog limits a Backlog to its newest roots. The others wait for the next reprovide cycle.
	maxBacklog = 100_000
	backlogKey = "/holdfast/unannounced"
)

// Backlog holds the roots whose announcement may not have left the cluster. Kubo counts an announcement
// to the members alone as done, and discards its queue after two hours without any DHT peer. The zero
// value is ready to use, and starts offline.
type Backlog struct {
	mu     sync.Mutex
	roots  []root // oldest first
	online bool
}

type root struct {
	hash   multihash.Multihash
	pinned time.Time
}

// Add records a root that was just pinned.
func (b *Backlog) Add(hash multihash.Multihash) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.roots = append(b.roots[max(0, len(b.roots)+1-maxBacklog):], root{hash, time.Now()})
}

// Update records whether announcements reach the network now. At the end of an outage, it returns the
// roots to announce again.
func (b *Backlog) Update(online bool) (again []multihash.Multihash) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if online && !b.online {
		for i := range b.roots {
			again = append(again, b.roots[i].hash)
			b.roots[i].pinned = time.Now() // the connection may fail again
		}
	}
	if b.online = online; !online {
		return nil
	}
	if i := slices.IndexFunc(b.roots, func(r root) bool { return time.Since(r.pinned) < detectionTime }); i >= 0 {
		b.roots = b.roots[i:]
	} else {
		b.roots = nil
	}
	return again
}

// Save stores the roots for Load, if there is an outage.
func (b *Backlog) Save(ctx context.Context, store ds.Datastore) error {
	var data []byte
	b.mu.Lock()
	if !b.online {
		for _, r := range b.roots {
			data = append(data, r.hash...)
		}
	}
	b.mu.Unlock()
	if len(data) == 0 {
		return nil
	}
	return store.Put(ctx, ds.NewKey(backlogKey), data)
}

// Load adds the saved roots, and removes them from the store.
func (b *Backlog) Load(ctx context.Context, store ds.Datastore) error {
	data, err := store.Get(ctx, ds.NewKey(backlogKey))
	if errors.Is(err, ds.ErrNotFound) {
		return nil
	}
	for rest := bytes.NewReader(data); err == nil && rest.Len() > 0; {
		var hash multihash.Multihash
		if hash, err = multihash.NewReader(rest).ReadMultihash(); err == nil {
			b.Add(hash)
		}
	}
	return errors.Join(err, store.Delete(ctx, ds.NewKey(backlogKey)))
}
