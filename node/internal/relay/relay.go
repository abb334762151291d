package relay

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"golang.org/x/sync/semaphore"
)

const (
	// maxWait is how long a worker of bitswap waits for a block.
	maxWait     = 250 * time.Millisecond
	readTimeout = 30 * time.Second
	// maxReads and maxReadBytes limit the reads in progress.
	maxReads     = 64
	maxReadBytes = 32 << 20
	maxBlockSize = 2 << 20
)

// Source supplies the blocks to relay.
type Source interface {
	// Size reports whether a block is relayed, without using the network.
	Size(c cid.Cid) (size int, found bool)
	// Block returns a block that it has verified against c.
	Block(ctx context.Context, c cid.Cid) (blocks.Block, error)
}

// Relay reads blocks from a Source on behalf of bitswap.
type Relay struct {
	source Source
	room   *semaphore.Weighted
	wake   chan struct{} // capacity 1

	mu      sync.Mutex
	start   func(*read) // nil unless Run is running
	reads   map[cid.Cid]*read
	overdue int // reads older than maxWait
	missed  missed
}

type read struct {
	id    cid.Cid
	size  int
	done  chan struct{}
	block blocks.Block // valid once done is closed; nil after a failure
	late  bool         // bitswap has been told that the block is missing
}

// New returns a relay, which supplies blocks while Run runs.
func New(source Source) *Relay {
	return &Relay{source: source, room: semaphore.NewWeighted(maxReadBytes), wake: make(chan struct{}, 1), reads: map[cid.Cid]*read{}}
}

// Run relays until ctx ends. remind must make the server ask again for those of the blocks that its peers
// still want. Only their CIDs and sizes are real.
func (r *Relay) Run(ctx context.Context, remind func([]blocks.Block)) {
	var reads sync.WaitGroup
	defer reads.Wait()
	r.setStart(func(one *read) { reads.Go(func() { r.read(ctx, one) }) })
	defer r.setStart(nil)
	var tick <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
			if tick == nil {
				tick = time.Tick(remindInterval)
			}
		case <-tick:
			r.mu.Lock()
			due, more := r.missed.due()
			r.mu.Unlock()
			if remind(due); !more {
				tick = nil
			}
		}
	}
}

func (r *Relay) setStart(start func(*read)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.start = start
}

func weight(size int) int64 { return int64(max(size, maxReadBytes/maxReads)) }

// get returns a block, or nil if it is not available in time.
func (r *Relay) get(ctx context.Context, c cid.Cid, size int) blocks.Block {
	r.mu.Lock()
	arrived, wait := r.missed.arrived[c], r.overdue == 0
	r.mu.Unlock()
	if arrived != nil {
		return arrived
	}
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	var one *read
	if r.room.TryAcquire(weight(size)) || wait && r.room.Acquire(ctx, weight(size)) == nil {
		one = r.join(c, size)
	}
	if one != nil && wait {
		select {
		case <-one.done:
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch running := r.reads[c]; {
	case one != nil && one.block != nil:
		return one.block
	case running != nil:
		running.late = true
	case one != nil:
		r.remindAfter(retryDelay, c, size)
	default:
		r.remindAfter(0, c, size)
	}
	return nil
}

// join returns the read of a block, or nil outside Run. It takes over the room that the caller has acquired.
func (r *Relay) join(c cid.Cid, size int) *read {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reads[c] != nil || r.start == nil {
		r.room.Release(weight(size))
		return r.reads[c]
	}
	r.reads[c] = &read{id: c, size: size, done: make(chan struct{})}
	r.start(r.reads[c])
	return r.reads[c]
}

func (r *Relay) read(ctx context.Context, one *read) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	defer r.room.Release(weight(one.size))
	overdue := time.AfterFunc(maxWait, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.overdue++
	})
	b, err := r.source.Block(ctx, one.id)
	r.mu.Lock()
	defer r.mu.Unlock()
	defer close(one.done)
	delete(r.reads, one.id)
	if !overdue.Stop() {
		r.overdue--
	}
	if err != nil {
		r.remindAfter(retryDelay, one.id, one.size)
		return
	}
	if one.block = b; one.late {
		r.missed.keep(b)
		r.remindAfter(0, one.id, one.size)
	}
}

func (r *Relay) remindAfter(delay time.Duration, c cid.Cid, size int) {
	r.missed.add(c, size, time.Now().Add(delay))
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Blockstore is the local store as bitswap sees it. Only the two methods that the server calls use the relay.
type Blockstore struct {
	blockstore.GCBlockstore
	Relay *Relay
}

// GetSize returns the size of a local or relayed block.
func (s Blockstore) GetSize(ctx context.Context, c cid.Cid) (int, error) {
	size, err := s.GCBlockstore.GetSize(ctx, c)
	if err != nil {
		if size, found := s.Relay.source.Size(c); found {
			return size, nil
		}
	}
	return size, err
}

// Get returns a local or relayed block.
func (s Blockstore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	b, err := s.GCBlockstore.Get(ctx, c)
	if err == nil {
		return b, nil
	}
	size, found := s.Relay.source.Size(c)
	if !found {
		return nil, err
	}
	if b = s.Relay.get(ctx, c, min(size, maxBlockSize)); b == nil {
		return nil, ipld.ErrNotFound{Cid: c}
	}
	return b, nil
}
