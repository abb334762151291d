package sim

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/util/logging"
)

// report collects the context that is printed when a scenario fails.
type report struct {
	t      testing.TB
	seed   uint64
	mu     sync.Mutex
	events []string // faults and membership changes so far
	log    tail
}

// noteEvent records something that was done to the cluster.
func (r *report) noteEvent(event string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, event)
}

// fail reports a violated invariant.
func (r *report) fail(invariant, format string, args ...any) {
	r.t.Helper()
	r.t.Errorf("%s (seed %d): %s", invariant, r.seed, fmt.Sprintf(format, args...))
}

// must fails the test on an error of the simulation itself.
func (r *report) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("seed %d: %v", r.seed, err)
	}
}

// newLogger keeps the last lines in memory, or logs to the test if SIM_LOG names a level.
func (r *report) newLogger() *slog.Logger {
	if level := os.Getenv("SIM_LOG"); level != "" {
		return logging.New(logging.ParseLevel(level), "text", testWriter{r.t})
	}
	return logging.New(logging.ParseLevel("debug"), "text", &r.log)
}

type testWriter struct{ t testing.TB }

func (w testWriter) Write(p []byte) (int, error) {
	w.t.Log(string(bytes.TrimSpace(p)))
	return len(p), nil
}

// tail is a ring buffer of log lines.
type tail struct {
	mu    sync.Mutex
	lines [400]string
	next  int
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines[t.next%len(t.lines)] = string(p)
	t.next++
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var out strings.Builder
	for i := range t.lines {
		out.WriteString(t.lines[(t.next+i)%len(t.lines)])
	}
	return out.String()
}
