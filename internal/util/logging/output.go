package logging

import (
	"io"
	"log/slog"
	"sync"
	"time"
)

const (
	writePatience = 250 * time.Millisecond
	flushPatience = 5 * time.Second
	maxBacklog    = 4 << 20 // bytes
)

// NewNonBlocking is like New, but the logger does not wait long for out. Call flush before the program exits.
func NewNonBlocking(level slog.Leveler, format string, out io.Writer) (logger *slog.Logger, flush func()) {
	o := &output{out: out, dropped: func(lines int) { logger.Warn("log lines were dropped while the output was blocked", "lines", lines) }}
	return New(level, format, o), func() { o.flush(flushPatience) }
}

// output is a log destination that cannot stop the program, as a file on a frozen disk or a full pipe would. A write
// that takes long continues in the background. Later lines are buffered meanwhile, and dropped beyond maxBacklog.
type output struct {
	out     io.Writer
	dropped func(lines int)

	mu      sync.Mutex
	backlog []byte
	lost    int
	drained chan struct{} // nil unless drain is running
}

// Write writes one line. It never fails.
func (o *output) Write(line []byte) (int, error) {
	o.mu.Lock()
	if len(o.backlog) < maxBacklog {
		o.backlog = append(o.backlog, line...)
	} else {
		o.lost++
	}
	idle := o.drained == nil
	if idle {
		o.drained = make(chan struct{})
		go o.drain()
	}
	o.mu.Unlock()
	if idle {
		o.flush(writePatience)
	}
	return len(line), nil
}

// flush waits until all lines are written, for at most limit.
func (o *output) flush(limit time.Duration) {
	o.mu.Lock()
	drained := o.drained
	o.mu.Unlock()
	if drained != nil {
		select {
		case <-drained:
		case <-time.After(limit):
		}
	}
}

func (o *output) drain() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.backlog) > 0 {
		lines, lost := o.backlog, o.lost
		o.backlog, o.lost = nil, 0
		o.mu.Unlock()
		_, _ = o.out.Write(lines) // there is nowhere to report the error
		if lost > 0 {
			o.dropped(lost)
		}
		o.mu.Lock()
	}
	close(o.drained)
	o.drained = nil
}
