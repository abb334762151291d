package copies

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// summaryOf returns the summary of a pin that has one holder for each letter.
func summaryOf(lo, hi int, holders string) Summary {
	reports := map[rune]api.PinInfoShort{
		'c': {Status: api.StatusPinned, Bytes: 9},
		'u': {Status: api.StatusPinned, Bytes: 10, UnprovenSince: new(time.Unix(1, 0))},
		'f': {Status: api.StatusPinning, Bytes: 3},
		's': {Status: api.StatusPinning, Shallow: []api.ShallowCopy{{Mode: api.ModeDirect, Complete: true, Measured: true, Bytes: 1}}},
		'w': {Status: api.StatusPinQueued},
		'e': {Status: api.StatusPinError},
		'l': {Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge},
		'?': {Status: api.StatusClusterError},
		'r': {Status: api.StatusUnpinning},
	}
	pin := api.Pin{PinOptions: api.PinOptions{ReplicationFactorMin: lo, ReplicationFactorMax: hi, Mode: api.ModeRecursive}}
	info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"other": {Status: api.StatusRemote}}}
	for i, letter := range holders {
		id := peer.ID(rune('a' + i))
		if info.PeerMap[id.String()] = reports[letter]; !pin.IsEverywhere() {
			pin.Allocations = append(pin.Allocations, id)
		}
	}
	info.Allocations = pin.Allocations
	return Of(pin, info)
}

func TestMayReplace(t *testing.T) {
	for _, test := range []struct {
		lo, hi    int
		next, old string
		want      bool
	}{
		{1, 2, "cc", "cc", true},
		{1, 2, "cf", "cc", false},
		{1, 2, "uu", "cc", false},
		{1, 2, "cf", "ce", true},
		{1, 2, "cf", "cu", false},
		{1, 2, "cf", "cf", false},
		{1, 2, "cf", "cw", false},
		{1, 2, "cf", "c?", false},
		{1, 2, "c", "c?", true},
		{1, 2, "c", "cc", false},
		{1, 1, "c", "ccc", true},
		{2, 2, "cf", "e", false},
		{1, 2, "ff", "", false},
		{-1, -1, "ccf", "cc", true},
		{-1, -1, "cc?", "cc?", false},
	} {
		if got := summaryOf(test.lo, test.hi, test.next).MayReplace(summaryOf(1, 3, test.old)); got != test.want {
			t.Errorf("%+v", test)
		}
	}
}

func TestMaySkip(t *testing.T) {
	for _, test := range []struct {
		lo, hi          int
		kept, old, next string
		want            bool
	}{
		{1, 2, "cc", "cf", "cf", true},
		{1, 2, "cc", "c?", "cf", false},
		{1, 2, "cf", "cf", "cf", false},
		{1, 2, "cu", "cw", "cw", false},
		{1, 2, "c?", "c?", "c?", false},
		{-1, -1, "cw", "cw", "cw", false},
		{-1, -1, "c?", "c?", "c?", true},
		{-1, -1, "cc?", "cf?", "cf?", true},
	} {
		of := func(holders string) Summary { return summaryOf(test.lo, test.hi, holders) }
		if of(test.next).MaySkip(of(test.old), of(test.kept)) != test.want {
			t.Errorf("%+v", test)
		}
	}
}

func TestProperties(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	letters := func() (out string) {
		const all = "cccufswel?r"
		for range rng.IntN(4) {
			out += string(all[rng.IntN(len(all))])
		}
		return out
	}
	for range 3000 {
		lo := 1 + rng.IntN(3)
		hi := lo + rng.IntN(2)
		if rng.IntN(5) == 0 {
			lo, hi = api.Everywhere, api.Everywhere
		}
		rest, other := letters(), summaryOf(1, 3, letters())
		complete, unproven, failed := summaryOf(lo, hi, "c"+rest), summaryOf(lo, hi, "u"+rest), summaryOf(lo, hi, "e"+rest)
		successes := func(s Summary) [5]bool {
			return [5]bool{s.HasCopy(), s.MinimumReached(), s.Service() == api.ServicePinned, s.MayReplace(other), s.SafeToDrop("b", nil)}
		}
		s := summaryOf(lo, hi, rest)
		before, direct := maps.Clone(s.Info().PeerMap), s.AtDepth(api.ModeDirect)
		for property, holds := range map[string]bool{
			"each holder has one state":                    s.Total() == len(rest) && len(s.Holders()) == len(rest),
			"pinned implies the minimum":                   s.Service() != api.ServicePinned || s.MinimumReached(),
			"pinned implies two copies if it can have two": s.Service() != api.ServicePinned || s.Complete >= 2 || hi == 1 || s.Total() == 1,
			"pinned implies stored":                        s.Service() != api.ServicePinned || s.Stored(),
			"stored implies pinned":                        s.Pin.IsEverywhere() || !s.Stored() || s.Service() == api.ServicePinned,
			"all done implies pinned":                      s.Complete < max(1, s.Total()) || s.Service() == api.ServicePinned,
			"a pin with a copy is not stuck":               !s.HasCopy() || !s.Stuck(time.Time{}),
			"only complete copies have a size":             s.Size == 9*uint64(min(s.Complete, 1)),
			"less depth loses no copy":                     direct.Complete >= s.Complete && reflect.DeepEqual(before, s.Info().PeerMap),
			"a replacement loses no wanted copy":           !s.MayReplace(other) || s.MinimumReached() && (s.Complete >= other.Complete || hi > 0 && s.Complete >= hi),
			"skipping a version loses no copy":             !s.MaySkip(other, complete) || s.MinimumReached() && s.Complete >= other.Complete,
			"a drop leaves the minimum":                    complete.SafeToDrop("a", nil) == failed.MinimumReached(),
			"an unproven copy is no success":               successes(unproven) == successes(failed),
			"an unproven copy prevents giving up":          unproven.Service() != api.ServiceFailed && unproven.FailedForGood() == "",
			"an unproven copy is not ranked as failed":     unproven.ForPlacement("a") == api.StatusClusterError,
			"only complete copies replace an unproven":     !other.MayReplace(unproven) || other.HasCopy(),
		} {
			if !holds {
				t.Fatalf("violated: %s; replication %d to %d, holders %q, other %+v", property, lo, hi, rest, other.Reports)
			}
		}
	}
}
