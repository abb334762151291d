package record

import (
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestClaimsAreStored(t *testing.T) {
	rec := Record{Mode: api.ModeRecursive, Claims: Claims{Revision: 1, Newest: 2, Shared: true, Copies: [2]api.ShallowCopy{
		{Mode: api.ModeDirect, Complete: true, Measured: true, Blocks: 1, Bytes: 969}, {Mode: "recursive-3"}}}}
	if again, err := Decode(rec.Encode(nil)); err != nil || again != rec {
		t.Errorf("decoded %+v, %v", again, err)
	}
}

// A new claim has neither the backoff nor the lane of another namespace's dead pin.
func TestNewClaimStartsOver(t *testing.T) {
	claims := []api.Claim{{Namespace: "b", Created: time.Unix(1, 0)}}
	p := Policy{ClaimsOn: func(cid.Cid) ([]api.Claim, error) { return claims, nil }}
	pin := api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive}, Claimed: true, Namespace: "b", Revision: 1}
	dead, _ := p.Converge(Record{}, false, pin, true, 1)
	dead.Status, dead.Class, dead.Attempts, dead.ErrText = api.StatusPinError, Dead, 12, "nobody has it"
	pin.Revision++
	if moved, _ := p.Converge(dead, true, pin, true, 2); moved.Attempts != 12 {
		t.Errorf("after a reallocation: %+v", moved)
	}
	claims = append(claims, api.Claim{Namespace: "a", Created: time.Unix(2, 0)})
	if got, _ := p.Converge(dead, true, pin, true, 2); got.Attempts != 0 || got.Class != Fresh || got.ErrText != "" || got.Lane == dead.Lane {
		t.Errorf("after a new claim: %+v", got)
	}
}

// Complete content is dropped only if no claim can have been told that it is pinned.
func TestOversized(t *testing.T) {
	over := api.Claim{Pending: true, Limit: 10}
	for name, test := range map[string]struct {
		claims       []api.Claim
		shared, want bool
	}{
		"over the quota":    {[]api.Claim{over}, true, true},
		"beside a direct":   {[]api.Claim{over, {Options: api.PinOptions{Mode: api.ModeDirect}}}, true, true},
		"never shared":      {[]api.Claim{over}, false, false},
		"one is charged":    {[]api.Claim{over, {Options: api.PinOptions{MaxSize: 10}}}, true, false},
		"max-size lowered":  {[]api.Claim{{Options: api.PinOptions{MaxSize: 10}}}, true, false},
		"a newer one fits":  {[]api.Claim{over, {Pending: true, Limit: 100}}, true, false},
		"claims are absent": {nil, true, false},
	} {
		rec := Record{Bytes: 100, Claims: Claims{Shared: test.shared}}
		if got := new(Policy).Oversized(&rec, api.Pin{PinOptions: api.PinOptions{MaxSize: 10}}, test.claims); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
