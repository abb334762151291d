package sim

import (
	"os"
	"os/exec"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/holdfast-ipfs/holdfast/consensus"
)

// TestMain raises the GC percentage: a bubble keeps a few megabytes live and allocates a hundred,
// so Go's GC would take a third of the time.
func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	os.Exit(m.Run())
}

// simulate runs a scenario in its own bubble and then checks the invariants. Call it once per test.
// It marks the test as parallel, because a bubble uses less than one core.
func simulate(t *testing.T, o Options, scenario func(*Cluster)) {
	t.Helper()
	t.Parallel()
	if o.Seed == 0 {
		o.Seed = envNumber(t, "SIM_SEED", 1)
	}
	var c *Cluster
	var suspects []*operation // if empty, all operations are printed
	finished := false         // stays false after t.Fatal or a deadlock panic
	defer func() {
		if t.Failed() || !finished {
			logFailure(t, o.Seed, c, suspects)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		c = New(t, o)
		defer c.Close()
		scenario(c)
		if !t.Failed() {
			c.Settle()
			c.Check()
		}
	})
	if !t.Failed() {
		var result porcupine.CheckResult
		if suspects, result = c.history.check(); result != porcupine.Ok {
			t.Errorf("INV-LINEAR (seed %d): %s", o.Seed, result)
		}
	}
	finished = true
}

// logFailure logs the events that led to a failure. c is nil if the cluster did not start.
func logFailure(t *testing.T, seed uint64, c *Cluster, suspects []*operation) {
	t.Logf("repeat with SIM_SEED=%d", seed)
	if c == nil {
		return
	}
	for _, event := range c.events {
		t.Log(event)
	}
	if len(suspects) == 0 {
		suspects = c.history.all()
	}
	for _, o := range suspects {
		t.Log(o)
	}
}

// The event log is also printed after t.Fatal.
func TestFatal(t *testing.T) {
	const deed = "the one deed"
	if os.Getenv("SIM_FATAL") != "" {
		simulate(t, three, func(c *Cluster) {
			c.noteEvent(deed)
			c.t.Fatal("fatal")
		})
	}
	again := exec.Command(os.Args[0], "-test.run", "^TestFatal$")
	again.Env = append(os.Environ(), "SIM_FATAL=1")
	out, err := again.CombinedOutput()
	if err == nil || !strings.Contains(string(out), deed) {
		t.Errorf("%v\n%s", err, out)
	}
}

// envNumber reads a number from the environment.
func envNumber(t *testing.T, variable string, otherwise uint64) uint64 {
	t.Helper()
	text, set := os.LookupEnv(variable)
	if !set {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

// smallSnapshots truncates the log after a few entries.
func smallSnapshots(cfg *consensus.Config) {
	cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 16, 4, time.Second
}
