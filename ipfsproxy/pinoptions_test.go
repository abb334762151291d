package ipfsproxy

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
)

// Every cluster pin option is accepted alongside Kubo's, except kuboOverrides.
func TestAllPinOptions(t *testing.T) {
	want := apitest.EveryOption(t)
	c := call{options: map[string]string{}}
	for name, values := range want.Query() {
		c.options[name] = values[0]
	}
	got, err := c.pinOptions(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	want.Mode, want.PinUpdate, want.ShardSize = api.ModeRecursive, api.Cid{}, 0
	if !got.Same(want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
