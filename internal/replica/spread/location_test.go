package spread

import (
	"slices"
	"testing"
)

func TestLocation(t *testing.T) {
	all := map[string]string{"region": "eu", "zone": "a", "rack": "2"}
	for _, test := range []struct {
		spreadBy Tags
		tags     map[string]string
		want     []string
	}{
		{Tags{"zone", "rack", "host"}, all, []string{"a"}},
		{Tags{"region", "zone"}, all, []string{"eu", "a"}},
		{Tags{"region", "rack"}, all, []string{"eu", "a"}},
		{nil, all, []string{"a"}},
		{Tags{"region"}, map[string]string{"region": "eu"}, []string{"eu", ""}},
		{Tags{"zone", "rack", "host"}, map[string]string{"rack": "2", "host": "h"}, nil},
	} {
		if got := test.spreadBy.Location(test.tags); !slices.Equal(got, test.want) {
			t.Errorf("%v by %v: %q", test.tags, test.spreadBy, got)
		}
	}
}
