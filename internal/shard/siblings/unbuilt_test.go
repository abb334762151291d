package siblings

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestNoSpareForUnbuilt(t *testing.T) {
	wide := &api.Sharding{State: api.ShardsBuilding, Erasure: "3+2"}
	for name, test := range map[string]struct {
		root    api.Pin
		refused bool
	}{
		"too wide":           {api.Pin{Sharding: wide}, true},
		"fits":               {api.Pin{Sharding: &api.Sharding{Erasure: "3+1"}}, false},
		"built":              {api.Pin{Sharding: &api.Sharding{Erasure: "3+2", Shards: 5}}, false},
		"conversion":         {api.Pin{Claimed: true, Sharding: &api.Sharding{Shards: 2, Next: &api.NextLayout{Erasure: "3+2"}}}, true},
		"a tenant's new pin": {api.Pin{Sharding: wide, Claimed: true, Timestamp: time.Now()}, true},
		"a tenant's old pin": {api.Pin{Sharding: wide, Claimed: true, Timestamp: time.Now().Add(-2 * time.Hour)}, false},
	} {
		problem, err := NoSpareForUnbuilt(func(yield func(api.Pin, error) bool) { yield(test.root, nil) }, 4, time.Now())
		if err != nil || (problem != "") != test.refused {
			t.Errorf("%s: %q, %v", name, problem, err)
		}
	}
}
