package consensus

import "sync"

// watermark is a monotonically increasing index that can be waited on.
type watermark struct {
	mu      sync.Mutex
	index   uint64
	changed chan struct{} // closed at the next advance
}

func newWatermark() *watermark { return &watermark{changed: make(chan struct{})} }

func (w *watermark) advance(index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if index <= w.index {
		return
	}
	w.index = index
	close(w.changed)
	w.changed = make(chan struct{})
}

// get returns the index and a channel that is closed when it advances.
func (w *watermark) get() (uint64, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.index, w.changed
}

// counter counts running operations. Unlike a sync.WaitGroup, it may be incremented from zero
// during a wait.
type counter struct {
	mu   sync.Mutex
	n    int
	zero chan struct{} // closed when n reaches 0; nil without waiters
}

func (c *counter) add() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.n++
}

func (c *counter) done() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.n--; c.n == 0 && c.zero != nil {
		close(c.zero)
		c.zero = nil
	}
}

// wait blocks until the count reaches zero, even if only for a moment.
func (c *counter) wait() {
	c.mu.Lock()
	if c.n == 0 {
		c.mu.Unlock()
		return
	}
	if c.zero == nil {
		c.zero = make(chan struct{})
	}
	zero := c.zero
	c.mu.Unlock()
	<-zero
}
