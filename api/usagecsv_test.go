package api_test

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestUsageCSVHasNoFormulas(t *testing.T) {
	for _, cell := range []string{"=1+1", "+1", "-1", "@SUM(A1)", "\t=1", "a,=1", "a\n=1", `"=1"`} {
		for _, report := range []api.UsageReport{
			{Namespace: cell, Days: []api.DailyUsage{{Day: "2030-01-31"}}},
			{Namespace: "acme", Days: []api.DailyUsage{{Day: cell}}},
		} {
			var out strings.Builder
			err := api.WriteUsageCSV(&out, func(yield func(api.UsageReport, error) bool) { yield(report, nil) })
			if err == nil || strings.Contains(out.String(), cell) {
				t.Errorf("%+v: wrote %q, %v", report, out.String(), err)
			}
		}
	}
}
