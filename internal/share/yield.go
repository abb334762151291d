package share

import (
	"runtime"
	"sync"
	"time"
)

// timeSlice is how long a request runs between two waits for the CPU.
const timeSlice = 2 * time.Millisecond

// RunQueue lets goroutines with much to compute wait outside Go's scheduler. That has no priorities and runs
// each of them for 10 ms, so a few dozen would delay Raft's heartbeats beyond their timeout. The zero value is
// ready for use.
type RunQueue struct {
	once sync.Once
	head chan struct{} // unlike a mutex, it serves waiters in order
}

// Yield waits for the earlier callers, and then lets the other runnable goroutines run. With an idle core that
// takes microseconds. The caller holds nothing afterwards, so it delays nobody if it blocks.
func (q *RunQueue) Yield() {
	q.once.Do(func() { q.head = make(chan struct{}, 1) })
	q.head <- struct{}{}
	runtime.Gosched()
	<-q.head
}

// Yield waits in the RunQueue of the request's namespace if its time slice is over. Call it in long loops.
func (r *Request) Yield() {
	if r == nil || time.Since(r.began) < time.Duration(r.resumed.Load())+timeSlice {
		return
	}
	r.memory.runQueue().Yield()
	r.resumed.Store(int64(time.Since(r.began)))
}

// runQueue returns the queue of the lease's namespace. The pool keeps it while the namespace holds anything.
func (l *Lease) runQueue() *RunQueue {
	p := l.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	q := p.queues[l.namespace]
	if q == nil {
		if q = new(RunQueue); p.held[l.namespace] > 0 {
			p.queues[l.namespace] = q
		}
	}
	return q
}
