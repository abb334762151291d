package pinsvc_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Cluster options can be set through meta, which is stored unchanged. A replacement inherits the
// options that it does not set.
func TestOptionsInMeta(t *testing.T) {
	f := newFake()
	c, d := cidOf(1), cidOf(2)
	create := func(cid api.Cid, path, meta string) int {
		return do(t, f, "POST", path, fmt.Sprintf(`{"cid":%q,"meta":{%s}}`, cid, meta), nil).Code
	}
	if code := create(c, "/pins", `"holdfast-require":"region=eu,disk=ssd","holdfast-replication":"3","holdfast-priority":"high"`); code != 202 {
		t.Fatalf("status %d", code)
	}
	pin := f.pins[c]
	if !slices.Equal(pin.Require, []string{"region=eu", "disk=ssd"}) || pin.ReplicationFactorMin != 3 || pin.ReplicationFactorMax != 3 ||
		pin.Priority != api.PriorityHigh || pin.Metadata["holdfast-replication"] != "3" {
		t.Errorf("%+v", pin)
	}
	if code := create(d, "/pins/"+c.String(), `"holdfast-require":"region=us"`); code != 202 {
		t.Fatalf("status %d", code)
	}
	if pin = f.pins[d]; !slices.Equal(pin.Require, []string{"region=us"}) || pin.ReplicationFactorMin != 3 || pin.Priority != api.PriorityHigh {
		t.Errorf("replaced: %+v", pin)
	}
	w := do(t, f, "POST", "/pins", fmt.Sprintf(`{"cid":%q,"meta":{"holdfast-avoid":"attic"}}`, c), nil)
	if w.Code != 400 || !strings.Contains(w.Body.String(), "TAG=VALUE") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if code := create(c, "/pins", `"holdfast-protect":"true"`); code != 400 || f.pins[c].Protect {
		t.Errorf("status %d: protected by who cannot take that back", code)
	}
}
