package promise

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func claim(form api.Form, lo, hi int) api.Claim {
	return api.Claim{Form: form, Options: api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: lo, ReplicationFactorMax: hi}}
}

func TestForms(t *testing.T) {
	coded, whole := claim("4+2", 1, 2), claim(api.FormWhole, 1, 2)
	direct, levels := claim(api.FormWhole, 9, 9), claim(api.FormWhole, 4, 9)
	direct.Options.Mode, levels.Options.Mode = api.ModeDirect, "recursive-1"
	seven := Cluster{Live: 7}
	for _, test := range []struct {
		name    string
		claims  []api.Claim
		cluster Cluster
		crowded bool
		present api.Form
		want    Promise
	}{
		{"a direct claim has no say", []api.Claim{coded, direct}, seven, false, "4+2", Promise{"4+2", 3}},
		{"a minimum adds parity", []api.Claim{claim("4+2", 4, 4)}, seven, false, "4+2", Promise{"3+3", 4}},
		{"also that of a depth-limited claim", []api.Claim{levels, coded}, seven, false, "4+2", Promise{"3+3", 4}},
		{"and beside whole copies", []api.Claim{levels, coded, whole}, seven, false, "4+2", Promise{"3+3", 4}},
		{"two codes", []api.Claim{coded, claim("4+1", 1, 2)}, seven, false, "4+2", Promise{"3+2", 3}},
		{"no code keeps both", []api.Claim{coded, claim("2+1", 1, 2)}, seven, false, "4+2", Promise{api.FormShards, 3}},
		{"whole copies stay", []api.Claim{coded, whole}, seven, false, api.FormWhole, Promise{api.FormWhole, 3}},
		{"a code serves replicas", []api.Claim{coded, whole}, seven, false, "4+2", Promise{"4+2", 3}},
		{"unless it has no spare peer", []api.Claim{coded, whole}, Cluster{Live: 6}, false, "4+2", Promise{api.FormWhole, 3}},
		{"or too few zones", []api.Claim{coded, whole}, seven, true, "4+2", Promise{api.FormWhole, 3}},
		{"or they are on every peer", []api.Claim{coded, claim(api.FormWhole, -1, -1)}, seven, false, "4+2", Promise{api.FormWhole, 3}},
		{"a code leaves with its claim", []api.Claim{whole}, seven, false, "4+2", Promise{api.FormWhole, 2}},
		{"a drain narrows a code", []api.Claim{coded}, Cluster{Shrinks: true, Live: 5}, false, "4+2", Promise{"3+2", 3}},
		{"a loss does not", []api.Claim{coded}, Cluster{Live: 5}, false, "4+2", Promise{"4+2", 3}},
		{"it stays narrow", []api.Claim{coded}, Cluster{Live: 5}, false, "3+2", Promise{"3+2", 3}},
		{"until peers join", []api.Claim{coded}, seven, false, "3+2", Promise{"4+2", 3}},
	} {
		test.cluster.Spreads = func(api.Erasure) bool { return !test.crowded }
		if got := Derive(test.claims).On(test.cluster, test.present); got != test.want {
			t.Errorf("%s: got %v, want %v", test.name, got, test.want)
		}
	}
}

// Whatever the other claims are, each gets its copies on no more peers than alone, and the form settles.
func TestEveryClaimKeepsItsPromise(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	randomForm := func() api.Form {
		return []api.Form{api.FormWhole, api.FormShards, api.Form(fmt.Sprintf("%d+%d", 2+rng.IntN(7), 1+rng.IntN(4)))}[min(2, rng.IntN(5))]
	}
	for range 20_000 {
		claims := make([]api.Claim, 1+rng.IntN(4))
		for i := range claims {
			lo := 1 + rng.IntN(4)
			claims[i] = claim(randomForm(), lo, lo+rng.IntN(3))
		}
		spreads := rng.IntN(2) == 0
		cluster := Cluster{Live: 1 + rng.IntN(14), Shrinks: rng.IntN(2) == 1, Spreads: func(api.Erasure) bool { return spreads }}
		wanted := Derive(claims)
		got := wanted.On(cluster, randomForm())
		code := got.Form.Code()
		for _, one := range claims {
			own := Of(&one)
			switch {
			case got.Copies < own.Copies || code != "" && code.Copies() != got.Copies:
				t.Fatalf("%v has too few copies for %v", got, own)
			case code != "" && own.Form == api.FormWhole && (cluster.Live <= code.Width() || !spreads):
				t.Fatalf("%v is less safe than whole copies on %+v", got, cluster)
			case own.Form != api.FormWhole && code.Width() > own.Form.Code().Width():
				t.Fatalf("%v needs more peers than %v", got, own)
			}
		}
		if again := wanted.On(cluster, got.Form); again != got {
			t.Fatalf("%v is followed by %v", got, again)
		}
		if slices.Reverse(claims); Derive(claims) != wanted {
			t.Fatalf("the order matters: %v, %v", Derive(claims), wanted)
		}
	}
}
