package layout

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestMayRelease(t *testing.T) {
	has := func(status api.TrackerStatus, blocks uint64) api.PinInfoShort {
		return api.PinInfoShort{Status: status, Blocks: blocks, PeerName: "b", Error: "why"}
	}
	large := func(bytes uint64) []api.PinInfoShort {
		return []api.PinInfoShort{{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge, Blocks: 4, Bytes: bytes, Error: "why"}}
	}
	withRoot := func(short api.PinInfoShort) api.PinInfoShort {
		short.Shallow = []api.ShallowCopy{{Mode: api.ModeDirect, Complete: true}}
		return short
	}
	refused := large(1000)[0]
	refused.Blocks = 5
	lost := refused // it was complete, and the remainder exceeds the current max-size
	lost.Reason = api.ReasonIncomplete
	pin := api.Pin{PinOptions: api.PinOptions{MaxSize: 1000}}
	pinned, failed, pinning := has(api.StatusPinned, 9), has(api.StatusPinError, 0), has(api.StatusPinning, 3)
	unproven := pinned
	unproven.UnprovenSince = new(time.Unix(1, 0))
	for name, test := range map[string]struct {
		others, leaving []api.PinInfoShort
		wanted          int
		want            Verdict
	}{
		"all have it":                  {[]api.PinInfoShort{pinned, pinned}, []api.PinInfoShort{pinned}, 2, Copied},
		"one fetches":                  {[]api.PinInfoShort{pinned, pinning}, []api.PinInfoShort{pinned}, 2, InProgress},
		"one cannot":                   {[]api.PinInfoShort{pinning, failed}, []api.PinInfoShort{pinned}, 2, Stuck},
		"one does not answer":          {[]api.PinInfoShort{has(api.StatusClusterError, 0)}, []api.PinInfoShort{pinned}, 1, Stuck},
		"one is unproven":              {[]api.PinInfoShort{unproven}, []api.PinInfoShort{pinned}, 1, Stuck},
		"both are unproven":            {[]api.PinInfoShort{unproven}, []api.PinInfoShort{unproven}, 1, Stuck},
		"unproven against a part":      {[]api.PinInfoShort{unproven}, []api.PinInfoShort{has(api.StatusPinError, 5)}, 1, Stuck},
		"unproven against nothing":     {[]api.PinInfoShort{unproven}, []api.PinInfoShort{failed}, 1, Copied},
		"who leaves is unproven":       {[]api.PinInfoShort{pinned}, []api.PinInfoShort{unproven}, 1, Copied},
		"the last copy is unproven":    {[]api.PinInfoShort{failed}, []api.PinInfoShort{unproven}, 1, Stuck},
		"too few":                      {[]api.PinInfoShort{pinned}, []api.PinInfoShort{pinned}, 2, Stuck},
		"nobody has it":                {[]api.PinInfoShort{failed}, []api.PinInfoShort{failed}, 1, Copied},
		"who leaves may have it soon":  {[]api.PinInfoShort{failed}, []api.PinInfoShort{pinning}, 1, Stuck},
		"who leaves has not looked":    {[]api.PinInfoShort{has(api.StatusPinning, 0)}, []api.PinInfoShort{has(api.StatusPinning, 0)}, 1, InProgress},
		"who leaves has more of it":    {[]api.PinInfoShort{failed}, []api.PinInfoShort{has(api.StatusPinError, 5)}, 1, Stuck},
		"who leaves has as much":       {[]api.PinInfoShort{has(api.StatusPinError, 5)}, []api.PinInfoShort{has(api.StatusPinError, 5)}, 1, Copied},
		"it is larger than it may be":  {large(1000), []api.PinInfoShort{refused}, 1, Copied},
		"one fetches smaller pins":     {large(999), []api.PinInfoShort{refused}, 1, Copied},
		"its source is gone":           {[]api.PinInfoShort{failed}, []api.PinInfoShort{refused}, 1, Copied},
		"a direct claim is not copied": {[]api.PinInfoShort{failed}, []api.PinInfoShort{withRoot(refused)}, 1, Stuck},
		"a direct claim is copied":     {[]api.PinInfoShort{withRoot(failed)}, []api.PinInfoShort{withRoot(refused)}, 1, Copied},
		"who leaves lost a block":      {large(1000), []api.PinInfoShort{has(api.StatusPinError, 5)}, 1, Stuck},
		"who leaves lost its last":     {large(1000), []api.PinInfoShort{has(api.StatusPinError, 4)}, 1, Stuck}, // the others drop theirs
		"one who leaves lost a block":  {large(1000), []api.PinInfoShort{refused, has(api.StatusPinError, 5)}, 1, Stuck},
		"who leaves had all of it":     {large(1000), []api.PinInfoShort{lost}, 1, Stuck},
		"who leaves had it before":     {large(1000), []api.PinInfoShort{pinned}, 1, Stuck},
		"one who leaves has it":        {[]api.PinInfoShort{failed}, []api.PinInfoShort{failed, pinned}, 1, Stuck},
		"who leaves does not answer":   {[]api.PinInfoShort{failed}, []api.PinInfoShort{has(api.StatusClusterError, 0)}, 1, Stuck},
	} {
		if got, why := Of(pin).MayRelease(test.others, test.leaving, test.wanted); got != test.want || (got == Copied) != (why == "") {
			t.Errorf("%s: %v, %q", name, got, why)
		}
	}
}

// A pin that the leaving peer had no space for, and that exceeds the new holder's size limit, does
// not block a drain if the new holder has as many blocks.
func TestMayReleaseWithLimitsOfPeers(t *testing.T) {
	full := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, Blocks: 4}
	refused := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge, Blocks: 5}
	if got, why := Of(api.Pin{}).MayRelease([]api.PinInfoShort{refused}, []api.PinInfoShort{full}, 1); got != Copied {
		t.Errorf("%v, %q", got, why)
	}
}
