package claims

import (
	"strconv"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// INV-TRASH: later requests that keep less do not push the oldest one out of the trash.
func TestCrowdedKeepsContent(t *testing.T) {
	start := time.Unix(1e9, 0)
	for name, test := range map[string]struct {
		later   func(*api.Claim)
		evicted string
	}{
		"equal":     {func(*api.Claim) {}, "0"},
		"pending":   {func(c *api.Claim) { c.Pending = true }, "1"},
		"shallower": {func(c *api.Claim) { c.Options.Mode = api.ModeDirect }, "1"},
		"shorter":   {func(c *api.Claim) { c.Options.ExpireAt = start.Add(time.Hour) }, "1"},
	} {
		var entries []api.Claim
		for n := range api.MaxClaimsPerCid + 1 {
			claim := api.Claim{Namespace: "a", ID: api.ClaimID{Key: strconv.Itoa(n)}, Options: api.PinOptions{Mode: api.ModeRecursive}}
			if n > 0 {
				test.later(&claim)
			}
			at := start.Add(time.Duration(n) * time.Second)
			entries = append(entries, trash.Hide(claim, at, at.Add(24*time.Hour), ""))
		}
		got := Set{Claims: entries[:api.MaxClaimsPerCid]}.Crowded(entries[api.MaxClaimsPerCid:])
		if len(got) != 1 || got[0].ID.Key != test.evicted {
			t.Errorf("%s: evicted %+v, want request %s", name, got, test.evicted)
		}
	}
}
