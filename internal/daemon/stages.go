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
func (s *group) start(name string, run func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	st := &component{name: name, cancel: cancel, done: make(chan struct{})}
	s.running = append(s.running, st)
	go func() {
		defer close(st.done)
		err := run(ctx)
		if ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)) {
			return
		}
		if err == nil {
			err = errors.New("stopped unexpectedly")
		}
		st.err = fmt.Errorf("%s: %w", name, err)
		select {
		case s.failed <- st.err:
		default:
		}
	}()
}

// atStop registers a cleanup step.
func (s *group) atStop(name string, close func() error) {
	s.start(name, func(ctx context.Context) error {
		<-ctx.Done()
		return close()
	})
}

// stop stops all components and joins their errors.
func (s *group) stop() error {
	var problems []error
	for i := len(s.running) - 1; i >= 0; i-- {
		st := s.running[i]
		begun := time.Now()
		st.cancel()
		select {
		case <-st.done:
			problems = append(problems, st.err)
		case <-time.After(stopTimeout):
			s.logger.Error("a component did not stop; this is a bug, please report it with this goroutine dump", "part", st.name, "goroutines", goroutines())
			problems = append(problems, fmt.Errorf("%s did not stop within %s", st.name, stopTimeout))
		}
		s.logger.Debug("stopped", "part", st.name, "took", time.Since(begun))
	}
	return errors.Join(problems...)
}

// goroutines returns up to 256 KiB of goroutine stacks.
func goroutines() string {
	buf := make([]byte, 256<<10)
	return string(buf[:runtime.Stack(buf, true)])
}
