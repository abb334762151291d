//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/model"
)

// TestCombined runs the combined test on real processes behind nginx, with stock Kubo as the reader. By default it
// runs one short plan. With COMBINED, a duration, it runs full seeds from SIM_SEED for that long.
func TestCombined(t *testing.T) {
	t.Parallel()
	if os.Getenv("COMBINED") == "" {
		runCombined(t, readCombinedPlan(t, "../../internal/testing/model/testdata/processes.ndjson"))
		return
	}
	length, err := time.ParseDuration(os.Getenv("COMBINED"))
	if err != nil {
		t.Fatalf("COMBINED: %v", err)
	}
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("SIM_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("SIM_SEED: %v", err)
	}
	for began := time.Now(); time.Since(began) < length && !t.Failed(); seed++ {
		plan := model.NewPlan(seed)
		plan.ChunkBytes, plan.FetchRate = 2*plan.ChunkBytes, 2*plan.FetchRate // smaller blocks are not in packs
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runCombined(t, plan) })
	}
}

// readCombinedPlan reads the file that SIM_PLAN names, or else the given one.
func readCombinedPlan(t *testing.T, file string) model.Plan {
	text, err := os.ReadFile(cmp.Or(os.Getenv("SIM_PLAN"), file))
	if err != nil {
		t.Fatal(err)
	}
	plan, err := model.ParsePlan(text)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func runCombined(t *testing.T, plan model.Plan) {
	const patience = api.DefaultFollowInterval + 2*time.Minute // a follow retires an imported version at its next check
	result := model.Run(startProcesses(t, plan.Setup), plan, model.Options{Patience: patience, TempDir: t.TempDir()})
	t.Log(strings.Join(result.Trace, "\n"))
	switch known := result.Expected(); {
	case known != "":
		t.Logf("expected failure %s: %v", known, result.Failure)
	case result.Failure != nil:
		t.Errorf("%v\nTo replay it, name a file with these lines in SIM_PLAN:\n%s", result.Failure, result.Plan)
	}
}
