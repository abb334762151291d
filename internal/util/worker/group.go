package worker

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"
)

// Group holds running components in start order and stops them in reverse order.
type Group struct {
	registry *Registry
	running  []*component
	failed   chan error
}

type component struct {
	name   string
	cancel context.CancelFunc
	done   chan struct{}
	err    error
}

// stopTimeout is how long shutdown waits for one component before it continues with the rest.
const stopTimeout = 20 * time.Second

// NewGroup returns an empty group whose workers are listed in r.
func (r *Registry) NewGroup() *Group {
	return &Group{registry: r, failed: make(chan error, 1)}
}

// Failed receives the error of the first component that returns before Stop.
func (g *Group) Failed() <-chan error { return g.failed }

// Go runs a worker until Stop.
func (g *Group) Go(w Worker) { g.Start(w.name, w.Run) }

// Start runs a component, such as a server, until Stop. If it returns earlier, the group fails. It is
// not listed and its context has no caller, but it may start workers with Run.
func (g *Group) Start(name string, run func(context.Context) error) {
	ctx, cancel := context.WithCancel(scope{registry: g.registry}.in(context.Background()))
	c := &component{name: name, cancel: cancel, done: make(chan struct{})}
	g.running = append(g.running, c)
	go func() {
		defer close(c.done)
		err := run(ctx)
		if ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)) {
			return
		}
		if err == nil {
			err = errStopped
		}
		c.err = fmt.Errorf("%s: %w", name, err)
		select {
		case g.failed <- c.err:
		default:
		}
	}()
}

// AtStop registers a cleanup step.
func (g *Group) AtStop(name string, close func() error) {
	g.Start(name, func(ctx context.Context) error {
		<-ctx.Done()
		return close()
	})
}

// Stop stops all components and joins their errors.
func (g *Group) Stop() error {
	var problems []error
	for i := len(g.running) - 1; i >= 0; i-- {
		c := g.running[i]
		begun := time.Now()
		c.cancel()
		select {
		case <-c.done:
			problems = append(problems, c.err)
		case <-time.After(stopTimeout):
			g.registry.logger.Error("a component did not stop; this is a bug, please report it with this goroutine dump",
				"part", c.name, "goroutines", goroutines())
			problems = append(problems, fmt.Errorf("%s did not stop within %s", c.name, stopTimeout))
		}
		g.registry.logger.Debug("stopped", "part", c.name, "took", time.Since(begun))
	}
	return errors.Join(problems...)
}

// goroutines returns up to 256 KiB of goroutine stacks.
func goroutines() string {
	buf := make([]byte, 256<<10)
	return string(buf[:runtime.Stack(buf, true)])
}
