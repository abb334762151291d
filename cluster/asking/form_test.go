package asking

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// INV-FORM: a report counts only in the form that the pin has now.
func TestReportsInAnotherForm(t *testing.T) {
	for state, current := range map[api.ShardingState]string{
		"": "", api.ShardsBuilding: "building", api.ShardsSplitting: "", api.ShardsStored: "new", api.ShardsJoining: "",
	} {
		pin := api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive}}
		if state != "" {
			pin.Sharding = &api.Sharding{State: state, Layout: "new"}
		}
		for _, form := range []string{"", "building", "old", "new"} {
			for _, status := range []api.TrackerStatus{api.StatusPinned, api.StatusPinError, api.StatusClusterError} {
				got := new(Statuses).isOtherForm(pin, api.PinInfo{Form: form, PinInfoShort: api.PinInfoShort{Status: status}})
				if got != (form != current && status != api.StatusClusterError) {
					t.Errorf("state %q, %s in form %q: disregarded is %t", state, status, form, got)
				}
			}
		}
	}
}
