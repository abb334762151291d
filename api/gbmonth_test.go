package api_test

import (
	"math"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestGBMonths(t *testing.T) {
	report := api.UsageReport{Namespace: "acme", Days: []api.DailyUsage{{Day: "2030-01-01", ByteHours: 24e9}, {Day: "2030-01-02", ByteHours: 706e9}}}
	if total := report.WithGBMonths().GBMonths; total != 1 || report.Days[0].GBMonths != 0 {
		t.Errorf("a gigabyte for 730 hours is %v GB-months; the original is now %+v", total, report)
	}
	var out strings.Builder
	err := api.WriteGBMonthsCSV(&out, func(yield func(api.UsageReport, error) bool) { yield(report, nil) })
	const want = "namespace,day,byte_hours,gb_months\nacme,2030-01-01,24000000000,0.032877\nacme,2030-01-02,706000000000,0.967123\n"
	if err != nil || out.String() != want {
		t.Errorf("CSV: %v\n%s", err, &out)
	}
	report.Days[0].ByteHours = math.MaxUint64
	if total := report.WithGBMonths().GBMonths; total < 25e6 {
		t.Errorf("the total wrapped around to %v", total)
	}
}
