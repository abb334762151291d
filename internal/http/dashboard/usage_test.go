package dashboard

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestUsageShowsTraffic(t *testing.T) {
	f := newFixture(t)
	report := api.UsageReport{Namespace: "acme", Served: api.Traffic{Bytes: 77 << 20},
		Days: []api.DailyUsage{{Day: "2020-01-01", Served: api.Traffic{Bytes: 66 << 20, Downloads: 11 << 20, Links: 22 << 20, Sites: 33 << 20}}}}
	f.routes["GET /namespaces/{name}/usage"], f.routes["GET /usage/namespaces"] = respond(report), respondAll(report)
	for link, figures := range map[string][]string{"/ui/usage": {"77"}, "/ui/usage?namespace=acme": {"77", "66", "11", "22", "33"}} {
		p := f.get(link)
		for _, figure := range figures {
			if !p.has(figure + " MiB") {
				t.Errorf("%s lacks %s MiB", link, figure)
			}
		}
	}
}
