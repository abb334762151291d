package restapi_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

func TestUsageOfAMonth(t *testing.T) {
	tenancy := &fake.Tenancy{OnUsageReport: func(name string, since time.Time) (api.UsageReport, error) {
		report := api.UsageReport{Namespace: name}
		for _, days := range []int{0, 27, 28} {
			report.Days = append(report.Days, api.DailyUsage{Day: since.AddDate(0, 0, days).Format(time.DateOnly),
				ByteHours: api.ByteHoursPerGBMonth, Served: api.Traffic{Bytes: 7, Downloads: 1, Links: 2, Sites: 4}})
		}
		return report, nil
	}}
	for query, end := range map[string]string{
		"":                         `"gb_months":2,"served":{"bytes":14,"downloads":2,"links":4,"sites":8}}`,
		"&format=csv":              "byte_hours\nacme,2030-02-01,730000000000\nacme,2030-02-28,730000000000",
		"&format=csv&traffic=true": "\nacme,2030-02-28,730000000000,1.000000,7,1,2,4",
	} {
		if w := askTenancy(tenancy, "GET", "/namespaces/acme/usage?month=2030-02"+query, ""); !strings.HasSuffix(strings.TrimSpace(w.Body.String()), end) {
			t.Errorf("%q: %s", query, w.Body)
		}
	}
	for _, month := range []string{"2030-2", "2030-13", "2030-02-01", "2030-02&since=2030-02-03"} {
		if w := askTenancy(tenancy, "GET", "/usage/namespaces?month="+month, ""); w.Code != http.StatusBadRequest {
			t.Errorf("%s: %d %s", month, w.Code, w.Body)
		}
	}
}
