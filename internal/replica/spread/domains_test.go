package spread

import (
	"strings"
	"testing"
)

func TestZones(t *testing.T) {
	tags := Tags{"region", "zone", "rack"}
	for peers, want := range map[string]string{
		"eu/a/1 eu/a/1":        "",
		"// //":                "",
		"/a/1 /a/2 /b/1":       "zone=a zone=b",
		"/a/ //":               "zone=a zone=",
		"eu/a/1 eu/a/2":        "rack=1 rack=2",
		"eu/a/1 us/b/1":        "region=eu region=us",
		"eu/a/1 eu/b/1 us/a/1": "region=eu region=us region=eu,zone=a region=eu,zone=b region=us,zone=a",
	} {
		each := strings.Fields(peers)
		var got []string
		for _, zone := range New(tags, len(each), func(i int) map[string]string {
			values := strings.Split(each[i], "/")
			return map[string]string{"region": values[0], "zone": values[1], "rack": values[2]}
		}).Zones() {
			got = append(got, zone.Name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", peers, got, want)
		}
	}
}
