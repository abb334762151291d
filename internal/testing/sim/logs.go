package sim

import (
	"errors"
	"math/rand/v2"
	"sync"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
)

// durableLogs is the Raft log of one process. Every write is durable when it returns, and all
// writes fail after a crash.
type durableLogs struct {
	disk *raft.InmemStore
	slow func() // simulates the disk latency

	mu     sync.Mutex
	frozen bool
	chance float64 // probability that a read fails
	rng    *rand.Rand
}

// injectFaults makes reads fail according to plan. They never return wrong data, because the real
// log has checksums.
func (d *durableLogs) injectFaults(plan faultfs.Plan) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.chance, d.rng = plan.Chance, rand.New(rand.NewPCG(plan.Seed, 8))
}

func (d *durableLogs) unreadable() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.chance > 0 && d.rng.Float64() < d.chance {
		return syscall.EIO
	}
	return nil
}

var errCrashed = errors.New("the process has crashed")

// freeze rejects further writes and returns the log for the next process. It returns a copy,
// because the old process may keep reading and Raft panics if its entries disappear.
func (d *durableLogs) freeze() (*raft.InmemStore, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.frozen = true
	next := raft.NewInmemStore()
	first, err := d.disk.FirstIndex()
	if err != nil || first == 0 {
		return next, err
	}
	last, err := d.disk.LastIndex()
	if err != nil {
		return next, err
	}
	for index := first; index <= last; index++ {
		entry := new(raft.Log)
		if err := d.disk.GetLog(index, entry); err != nil {
			return next, err
		}
		if err := next.StoreLog(entry); err != nil {
			return next, err
		}
	}
	return next, nil
}

func (d *durableLogs) FirstIndex() (uint64, error) { return d.disk.FirstIndex() }
func (d *durableLogs) LastIndex() (uint64, error)  { return d.disk.LastIndex() }

func (d *durableLogs) GetLog(index uint64, log *raft.Log) error {
	if err := d.unreadable(); err != nil {
		return err
	}
	return d.disk.GetLog(index, log)
}

func (d *durableLogs) StoreLog(log *raft.Log) error { return d.StoreLogs([]*raft.Log{log}) }

func (d *durableLogs) StoreLogs(logs []*raft.Log) error {
	d.slow() // outside the lock: a bubble's clock stops while a goroutine waits for a mutex
	return d.write(func() error { return d.disk.StoreLogs(logs) })
}

func (d *durableLogs) DeleteRange(low, high uint64) error {
	return d.write(func() error { return d.disk.DeleteRange(low, high) })
}

func (d *durableLogs) write(change func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.frozen {
		return errCrashed
	}
	return change()
}

// slowStable adds disk latency to a stable store.
type slowStable struct {
	raft.StableStore
	slow func()
}

func (s slowStable) Set(key, value []byte) error {
	s.slow()
	return s.StableStore.Set(key, value)
}

func (s slowStable) SetUint64(key []byte, value uint64) error {
	s.slow()
	return s.StableStore.SetUint64(key, value)
}
