package copies

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestUnprovenCopyIsNeitherPinnedNorFailed(t *testing.T) {
	report := api.PinInfoShort{Status: api.StatusPinned, UnprovenSince: new(time.Unix(1, 0))}
	pin := api.Pin{PinOptions: api.PinOptions{ReplicationFactorMin: 1}}
	if got := api.ServiceStatusOf(pin, api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"a": report}}); got != api.ServicePinning {
		t.Errorf("the pin is %s", got)
	}
	if pin.KeptBy(report) {
		t.Error("the holder is relied on")
	}
}
