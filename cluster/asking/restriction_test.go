package asking

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A status never shows the options, sizes or history that are due to other claims.
func TestRestriction(t *testing.T) {
	created := time.Unix(1000, 0)
	claim := func(mode api.PinMode, maxSize api.Bytes, pending bool, limit, bytes uint64) api.Claim {
		return api.Claim{Options: api.PinOptions{Mode: mode, MaxSize: maxSize}, Created: created, Pending: pending, Limit: limit, Bytes: bytes}
	}
	const all, root = api.ModeRecursive, api.ModeDirect
	pinned := api.PinInfoShort{Status: api.StatusPinned, Blocks: 9, Bytes: 900, Timestamp: created.Add(-time.Hour)}
	refused := api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonTooLarge, Error: "pin exceeds its max-size of 777 B"}
	withRoot := func(short api.PinInfoShort) api.PinInfoShort {
		short.Shallow = []api.ShallowCopy{{Mode: root, Complete: true, Measured: true, Blocks: 1, Bytes: 50}}
		return short
	}
	shared := pinned
	shared.Shared = true
	kept := shared
	kept.CompletedFor = []string{api.Claim{}.Ref()}
	for _, c := range []struct {
		name     string
		claims   []api.Claim
		reported api.PinInfoShort
		status   api.TrackerStatus
		bytes    uint64
		message  string
	}{
		{"no limit", []api.Claim{claim(all, 0, true, 0, 0)}, pinned, api.StatusPinned, 900, ""},
		{"exactly at the limit", []api.Claim{claim(all, 900, true, 0, 0)}, pinned, api.StatusPinned, 900, ""},
		{"over max-size", []api.Claim{claim(all, 100, true, 500, 0)}, pinned, api.StatusPinError, 0, "max-size of 100"},
		{"over the quota", []api.Claim{claim(all, 0, true, 500, 0)}, pinned, api.StatusPinError, 0, "quota"},
		{"the holder knows of a lower limit", []api.Claim{claim(all, 0, true, 1000, 0)}, shared, api.StatusPinning, 900, ""},
		{"the holder knows of a new quota", []api.Claim{claim(all, 0, true, 0, 0)}, shared, api.StatusPinning, 900, ""},
		{"completed before the limit was lowered", []api.Claim{claim(all, 0, true, 500, 0)}, kept, api.StatusPinError, 0, "quota"},
		{"completed before max-size was lowered", []api.Claim{claim(all, 500, true, 0, 0)}, kept, api.StatusPinned, 900, ""},
		{"not charged yet", []api.Claim{claim(all, 0, true, 1000, 0)}, pinned, api.StatusPinning, 900, ""},
		{"shared and charged", []api.Claim{claim(all, 0, false, 0, 900)}, shared, api.StatusPinned, 900, ""},
		{"only the root is charged", []api.Claim{claim(root, 0, false, 0, 50), claim(all, 0, true, 500, 0)}, shared, api.StatusPinError, 0, "quota"},
		{"already charged", []api.Claim{claim(all, 100, false, 0, 900)}, pinned, api.StatusPinned, 900, ""},
		{"one claim without a limit", []api.Claim{claim(all, 100, true, 0, 0), claim(all, 0, true, 0, 0), claim(all, 5, true, 0, 0)},
			pinned, api.StatusPinned, 900, ""},
		{"only the root", []api.Claim{claim(root, 100, false, 0, 50)}, withRoot(pinned), api.StatusPinned, 50, ""},
		{"the root of a refused pin", []api.Claim{claim(root, 100, true, 0, 0)}, withRoot(refused), api.StatusPinned, 50, ""},
		{"a root of unknown size", []api.Claim{claim(root, 100, true, 0, 0)}, pinned, api.StatusPinned, 0, ""},
		{"refused under a larger limit", []api.Claim{claim(all, 100, true, 0, 0)}, refused, api.StatusPinError, 0, "max-size of 100"},
		{"refused before this claim", []api.Claim{claim(all, 0, true, 0, 0)}, refused, api.StatusPinQueued, 0, ""},
	} {
		got := restrictionOf(c.claims, all).apply(c.reported)
		if got.Status != c.status || got.Bytes != c.bytes || !strings.Contains(got.Error, c.message) || strings.Contains(got.Error, "777") {
			t.Errorf("%s: got %s, %d bytes, %q", c.name, got.Status, got.Bytes, got.Error)
		}
		if got.Timestamp.Before(created) {
			t.Errorf("%s: the status is older than the claim", c.name)
		}
	}
}

func TestStatusOfACustomerHasNoRemedyOfAnOperator(t *testing.T) {
	full := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, Error: "no space; unpin something, or raise ipfs.storage_max"}
	for namespace, want := range map[string]string{api.DefaultNamespace: full.Error, "acme": "no space; unpin something, or contact the operator"} {
		claims := []api.Claim{{Namespace: namespace, Options: api.PinOptions{Mode: api.ModeRecursive}}}
		if got := restrictionOf(claims, api.ModeRecursive).apply(full).Error; got != want {
			t.Errorf("%s: got %q, want %q", namespace, got, want)
		}
	}
}
