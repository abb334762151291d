package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"time"
)

// group holds running components in start order and stops them in reverse order.
type group struct {
	logger  *slog.Logger
	running []*component
	failed  chan error
}

type component struct {
	name   string
	cancel context.CancelFunc
	done   chan struct{}
	err    error
}

// stopTimeout is how long shutdown waits for one component before it continues with the rest.
const stopTimeout = 20 * time.Second

func newGroup(logger *slog.Logger) *group {
	return &group{logger: logger, failed: make(chan error, 1)}
}

// start runs a component until stop. If it returns earlier, the peer fails.
func (g *group) start(name string, run func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	c := &component{name: name, cancel: cancel, done: make(chan struct{})}
	g.running = append(g.running, c)
	go func() {
		defer close(c.done)
		err := run(ctx)
		if ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)) {
			return
		}
		if err == nil {
			err = errors.New("stopped unexpectedly")
		}
		c.err = fmt.Errorf("%s: %w", name, err)
		select {
		case g.failed <- c.err:
		default:
		}
	}()
}

// atStop registers a cleanup step.
func (g *group) atStop(name string, close func() error) {
	g.start(name, func(ctx context.Context) error {
		<-ctx.Done()
		return close()
	})
}

// stop stops all components and joins their errors.
func (g *group) stop() error {
	var problems []error
	for i := len(g.running) - 1; i >= 0; i-- {
		c := g.running[i]
		begun := time.Now()
		c.cancel()
		select {
		case <-c.done:
			problems = append(problems, c.err)
		case <-time.After(stopTimeout):
			g.logger.Error("a component did not stop; this is a bug, please report it with this goroutine dump",
				"part", c.name, "goroutines", goroutines())
			problems = append(problems, fmt.Errorf("%s did not stop within %s", c.name, stopTimeout))
		}
		g.logger.Debug("stopped", "part", c.name, "took", time.Since(begun))
	}
	return errors.Join(problems...)
}

// goroutines returns up to 256 KiB of goroutine stacks.
func goroutines() string {
	buf := make([]byte, 256<<10)
	return string(buf[:runtime.Stack(buf, true)])
}
