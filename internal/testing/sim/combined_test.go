package sim

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/holdfast-ipfs/holdfast/internal/testing/model"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// runPlan runs a plan, or the variants that its property needs.
func runPlan(t *testing.T, plan model.Plan) model.Result {
	return model.Check(plan, func(variant model.Plan) model.Result { return runInBubble(t, variant) })
}

// runInBubble runs a plan on a new cluster. A violation of the simulation's own invariants fails t, and one
// of the model is in the result.
func runInBubble(t *testing.T, plan model.Plan) (result model.Result) {
	cache, returned := t.TempDir(), false
	defer func() {
		if !returned { // a failure inside the bubble ends the test
			reportPlan(t, result)
		}
	}()
	var driver *modelDriver
	synctest.Test(t, func(t *testing.T) {
		c := New(t, optionsFor(plan.Setup))
		defer c.Close()
		driver = &modelDriver{cluster: c, nemesis: nemesis{world: c.world}, transports: map[model.Peer]*http.Transport{}}
		defer driver.nemesis.undoAll()
		if result = model.Run(driver, plan, model.Options{Patience: 25 * time.Minute, TempDir: cache, SimulatedTime: true}); result.Failure == nil {
			c.until("equal pinsets", func() error { return c.checkHashes(c.members()) })
			c.Check()
		}
	})
	for _, h := range driver.histories {
		if suspects, verdict := h.check(); verdict != porcupine.Ok && result.Failure == nil {
			result.Failure = &model.Failure{Violation: model.Unordered, During: "race", Text: fmt.Sprintf("INV-LINEAR: %s: %q", verdict, suspects)}
		}
	}
	returned = true
	return result
}

// reportPlan fails t unless the run has passed, or has met a known fault.
func reportPlan(t *testing.T, result model.Result) {
	switch known := result.Expected(); {
	case known != "":
		t.Logf("expected failure %s: %v\n%s", known, result.Failure, result.Plan)
	case result.Failure != nil || t.Failed():
		t.Errorf("%v\n%s\nTo replay it, name a file with these lines in SIM_PLAN:\n%s", result.Failure, strings.Join(result.Trace, "\n"), result.Plan)
	case os.Getenv("SIM_TRACE") != "":
		t.Logf("%s\n%s", strings.Join(result.Trace, "\n"), result.Plan)
	}
}

// shrink logs a short plan that fails as the result does.
func shrink(t *testing.T, result model.Result, tries int) {
	short := model.Shrink(result.Plan, tries, func(plan model.Plan) bool {
		again := runPlan(t, plan)
		return again.Failure != nil && again.Failure.Violation == result.Failure.Violation && again.Expected() == result.Expected()
	})
	t.Logf("shrunk from %d to %d steps:\n%s", len(result.Plan.Steps), len(short.Steps), short)
}

// coverageRuns is the number of seeds from which every step, fault and check must be reached.
const coverageRuns = 100

// seeds runs plans side by side, and adds up what they reach.
type seeds struct {
	mu      sync.Mutex
	reached model.Coverage
	done    uint64
}

// run runs the plans of the seeds from SIM_SEED, for as long as wanted accepts their number, which counts from 1.
// SIM_SHRINK is the number of further runs that may be spent on shrinking each failure. SIM_FEATURES skips the seeds
// that lack one of the features in it.
func (s *seeds) run(t *testing.T, newPlan func(seed uint64) model.Plan, wanted func(n uint64) bool) {
	first, tries := envNumber(t, "SIM_SEED", 1), int(envNumber(t, "SIM_SHRINK", 0))
	features, began := strings.Fields(os.Getenv("SIM_FEATURES")), time.Now()
	// A stopped cluster can outlive a collection. With GOGC at 400, each heap goal would then exceed the last.
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(int64(1+runtime.GOMAXPROCS(0)) << 30))
	var taken atomic.Uint64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for n := taken.Add(1); wanted(n); n = taken.Add(1) {
				plan := newPlan(first + n - 1)
				if !plan.Enables(features) {
					continue
				}
				t.Run(fmt.Sprint(plan.Seed), func(t *testing.T) {
					result := runPlan(t, plan)
					if reportPlan(t, result); result.Failure != nil && t.Failed() && tries > 0 {
						shrink(t, result, tries)
					}
					s.mu.Lock()
					defer s.mu.Unlock()
					s.reached.Add(result.Reached)
					s.done++
				})
			}
		})
	}
	workers.Wait()
	t.Logf("%d seeds, %.0f a minute", s.done, float64(s.done)/time.Since(began).Minutes())
}

func (s *seeds) missing() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reached.Missing((&modelDriver{}).Faults())
}

// TestCombined runs the combined test on SIM_RUNS seeds; see seeds.run. Its oracle includes INV-SPREAD, INV-ZONE
// and INV-SICK.
func TestCombined(t *testing.T) {
	runs := uint64(2)
	if slow.Enabled() && !raced {
		runs = 6
	}
	runs = envNumber(t, "SIM_RUNS", runs)
	complete := runs >= coverageRuns && os.Getenv("SIM_FEATURES") == ""
	s := seeds{reached: model.Coverage{}}
	// Further seeds run while something is missing, so that chance alone does not fail the test.
	s.run(t, model.NewPlan, func(n uint64) bool { return n <= runs || complete && n <= 4*runs && len(s.missing()) > 0 })
	if t.Logf("not reached: %q", s.missing()); complete && s.done >= runs && len(s.missing()) > 0 {
		t.Error("the seeds have not reached everything")
	}
}

func TestSameInEveryForm(t *testing.T) { testProperty(t, model.SameInEveryForm) }

func TestIsolated(t *testing.T) { testProperty(t, model.Isolated) }

// testProperty checks a property on SIM_RUNS seeds; see seeds.run.
func testProperty(t *testing.T, property model.Property) {
	runs, s := envNumber(t, "SIM_RUNS", 1), seeds{reached: model.Coverage{}}
	s.run(t, property.NewPlan, func(n uint64) bool { return n <= runs })
	parted := uint64(s.reached[model.Parted])
	if t.Logf("%d were not compared to their end", parted); s.done >= 20 && parted > s.done/2 {
		t.Error("most seeds have not been compared to their end")
	}
}

func readPlan(t *testing.T, file string) model.Plan {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := model.ParsePlan(text)
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return plan
}

// TestPlans replays the plans of faults that are fixed, or the files that the pattern SIM_PLAN matches.
func TestPlans(t *testing.T) {
	pattern, chosen := os.LookupEnv("SIM_PLAN")
	if !chosen {
		slow.Test(t)
		pattern = "../model/testdata/fixed/*"
	}
	files, _ := filepath.Glob(pattern)
	if len(files) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			result := runPlan(t, readPlan(t, file))
			if reportPlan(t, result); result.Expected() != "" && !chosen {
				t.Error("the plan no longer reaches its end")
			}
			if chosen && !t.Failed() {
				t.Log(strings.Join(result.Trace, "\n"))
			}
			if tries := int(envNumber(t, "SIM_SHRINK", 0)); result.Failure != nil && tries > 0 {
				shrink(t, result, tries)
			}
		})
	}
}

// TestExpectedFailures requires each known fault to show in its plan, so that a fix also removes its entry.
func TestExpectedFailures(t *testing.T) {
	slow.Test(t)
	for _, name := range model.KnownFaults() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plan := readPlan(t, "../model/testdata/expected/"+name+".ndjson")
			result := runPlan(t, plan)
			for n := 1; n < 50 && result.Failure == nil; n++ { // the fault may depend on the scheduling of goroutines
				result = runPlan(t, plan)
			}
			if result.Expected() != name {
				t.Errorf("the plan ends with %v; if the fault is fixed, remove it from expected.go and move the plan to testdata/fixed\n%s",
					result.Failure, strings.Join(result.Trace, "\n"))
			}
		})
	}
}
