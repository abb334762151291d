package api

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func randomClaim(r *rand.Rand) Claim {
	tags := func() (out []string) {
		for _, tag := range []string{"zone=a", "zone=b", "zone=c", "disk=ssd", "disk=hdd"} {
			if r.IntN(4) == 0 {
				out = append(out, tag)
			}
		}
		return out
	}
	o := PinOptions{Name: fmt.Sprint(r.Int()), Metadata: map[string]string{"k": fmt.Sprint(r.Int())},
		Mode:     []PinMode{ModeRecursive, ModeDirect, "recursive-1", "recursive-3"}[r.IntN(4)],
		Priority: []Priority{"", PriorityLow, PriorityNormal, PriorityHigh}[r.IntN(4)],
		SpreadBy: [][]string{nil, {"zone"}, {"rack"}}[r.IntN(3)],
		MaxSize:  Bytes(r.IntN(4) * 1000), Protect: r.IntN(4) == 0, Require: tags(), Avoid: tags()}
	o.ReplicationFactorMin = 1 + r.IntN(3)
	o.ReplicationFactorMax = o.ReplicationFactorMin + r.IntN(3)
	if r.IntN(8) == 0 {
		o.ReplicationFactorMin, o.ReplicationFactorMax = Everywhere, Everywhere
	}
	if hours := r.IntN(5); hours > 0 {
		o.ExpireAt = time.Date(2040, 1, 1, hours, 0, 0, 0, time.UTC)
	}
	return Claim{Options: o, Inherited: Inherited{r.IntN(2) == 0, r.IntN(2) == 0, r.IntN(2) == 0}}
}

// unsatisfied returns the first option of want that got does not satisfy, or "".
func unsatisfied(got, want PinOptions) string {
	switch {
	case got.ReplicationFactorMin != Everywhere && (want.ReplicationFactorMin == Everywhere ||
		got.ReplicationFactorMin < want.ReplicationFactorMin || got.ReplicationFactorMax < want.ReplicationFactorMax):
		return "replication"
	case !got.Mode.Covers(want.Mode):
		return "mode"
	case priorityRank(got.Priority) < priorityRank(want.Priority):
		return "priority"
	case !got.ExpireAt.IsZero() && (want.ExpireAt.IsZero() || got.ExpireAt.Before(want.ExpireAt)):
		return "expiry"
	case got.MaxSize != 0 && (want.MaxSize == 0 || got.MaxSize < want.MaxSize):
		return "max-size"
	case want.Protect && !got.Protect:
		return "protect"
	case slices.ContainsFunc(want.Avoid, func(tag string) bool { return !slices.Contains(got.Avoid, tag) }):
		return "avoid"
	}
	return ""
}

// accepts reports whether a peer with the given tags meets the requirements.
func accepts(require []string, tags ...string) bool {
	return !slices.ContainsFunc(tags, func(tag string) bool {
		name, _, _ := strings.Cut(tag, "=")
		return !slices.Contains(require, tag) && slices.ContainsFunc(require, func(pair string) bool { return strings.HasPrefix(pair, name+"=") })
	})
}

// The merged options satisfy every claim (INV-CLAIM), ask for no more than some claim does, and are valid.
func TestMergeClaims(t *testing.T) {
	for seed := range uint64(3000) {
		generate := func() []Claim {
			r := rand.New(rand.NewPCG(seed, 1))
			claims := make([]Claim, 1+r.IntN(5))
			for i := range claims {
				claims[i] = randomClaim(r)
			}
			return claims
		}
		claims := generate()
		got, inherited := MergeClaims(claims)
		fail := func(what string) { t.Fatalf("seed %d: %s\nmerged %+v\nclaims %+v", seed, what, got, claims) }
		if !reflect.DeepEqual(claims, generate()) {
			fail("the claims were modified")
		}
		if err := got.Validate(); err != nil {
			fail(err.Error())
		}
		all := Inherited{true, true, true}
		for _, claim := range claims {
			if option := unsatisfied(got, claim.Options); option != "" {
				fail(option + " does not satisfy a claim")
			}
			all = Inherited{all.Replication && claim.Inherited.Replication, all.Require && claim.Inherited.Require, all.Avoid && claim.Inherited.Avoid}
		}
		if inherited != all {
			fail("inherited flags differ")
		}
		for _, option := range Options {
			asked := slices.ContainsFunc(claims, func(claim Claim) bool { return option.Equal(&got, &claim.Options) })
			if !asked && option.Key != "require" && option.Key != "avoid" {
				fail("no claim asked for this " + option.Key)
			}
		}
		if newest := claims[len(claims)-1].Options; got.Name != newest.Name || got.Metadata["k"] != newest.Metadata["k"] {
			fail("name and metadata are not the newest claim's")
		}
		if twice, _ := MergeClaims([]Claim{{Options: got}, {Options: got}}); !twice.Same(got) {
			fail("merging is not idempotent")
		}
		checkRequired(claims, got.Require, fail)
	}
}

// checkRequired checks that require accepts exactly the peers that all claims accept or, if there are
// none, only peers that the oldest claim accepts.
func checkRequired(claims []Claim, require []string, fail func(string)) {
	possible, exact, some := false, true, false
	for _, zone := range []string{"zone=a", "zone=b", "zone=c", "zone=other"} {
		for _, disk := range []string{"disk=ssd", "disk=hdd", "disk=other"} {
			byAll := !slices.ContainsFunc(claims, func(claim Claim) bool { return !accepts(claim.Options.Require, zone, disk) })
			merged := accepts(require, zone, disk)
			if merged && !accepts(claims[0].Options.Require, zone, disk) {
				fail("require accepts a peer that the oldest claim excludes")
			}
			possible, exact, some = possible || byAll, exact && merged == byAll, some || merged
		}
	}
	if possible && !exact || !some {
		fail("require does not accept the peers that the claims accept")
	}
}

// A listed pin keeps its namespace when decoded, and is a valid bulk line.
func TestNamespaceInJSON(t *testing.T) {
	data := []byte(`{"cid":"bafkqaaa","type":"pin","namespace":"acme"}`)
	var pin, read Pin
	var line BulkLine
	err := errors.Join(pin.UnmarshalJSON(data), (&PinReader{}).Read(data, &read), line.UnmarshalJSON(data))
	if err != nil || pin.Namespace != "acme" || read.Namespace != "acme" || line.Cid != pin.Cid {
		t.Errorf("pin %+v, read %+v, line %+v: %v", pin, read, line, err)
	}
}
