package allocator_test

import (
	"fmt"
	"hash/fnv"
	"math"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"pgregory.net/rapid"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

// request is a pin with its candidates.
type request struct {
	allocator.Request
	Candidates []allocator.Candidate
}

func (r request) place() (allocator.Decision, error) {
	return allocator.NewPeers(r.Candidates, spread).Place(r.Request)
}

// drawRequest generates a request with arbitrary peers. As in production, every usable peer is live.
func drawRequest(t *rapid.T) request {
	r := request{Request: allocator.Request{Cid: testCid(rapid.IntRange(0, 50).Draw(t, "cid"))}}
	r.Min = rapid.IntRange(1, 5).Draw(t, "min")
	r.Max = r.Min + rapid.IntRange(0, 3).Draw(t, "more")
	r.Copied = rapid.Bool().Draw(t, "copied")
	r.Bytes = uint64(rapid.IntRange(0, 4).Draw(t, "bytes")) // 3 GiB and more exceed some peers' space
	if rapid.Bool().Draw(t, "large") {
		r.Bytes <<= 30
	}
	r.More = rapid.Bool().Draw(t, "more bytes")
	for n := range rapid.IntRange(0, 9).Draw(t, "peers") {
		c := allocator.Candidate{ID: testPeer(fmt.Sprint(n)), Free: uint64(rapid.IntRange(0, 5).Draw(t, "free")) << 30}
		c.Usable = rapid.IntRange(0, 3).Draw(t, "usable") > 0
		c.Live = c.Usable || rapid.Bool().Draw(t, "live")
		c.Leaving = rapid.IntRange(0, 5).Draw(t, "leaving") == 0
		c.Most = uint64(rapid.IntRange(0, 3).Draw(t, "most")) << rapid.SampledFrom([]int{0, 30}).Draw(t, "unit")
		c.Tags = map[string]string{}
		for _, tag := range spread {
			if value := rapid.SampledFrom([]string{"", "x", "y", "z"}).Draw(t, tag); value != "" {
				c.Tags[tag] = value
			}
		}
		r.Candidates = append(r.Candidates, c)
	}
	some := rapid.SliceOfNDistinct(rapid.IntRange(0, 11), 0, 6, rapid.ID[int])
	for _, n := range some.Draw(t, "have") {
		r.Have = append(r.Have, testPeer(fmt.Sprint(n)))
	}
	for _, n := range some.Draw(t, "prefer") {
		r.Prefer = append(r.Prefer, testPeer(fmt.Sprint(n)))
	}
	return r
}

// takes reports whether a peer accepts a pin of that size.
func takes(r request, c allocator.Candidate) bool {
	needs := r.Bytes + r.Bytes/32
	if r.More {
		needs = r.Bytes + r.Bytes/4 + 1
	}
	return needs <= c.Free && fetches(r, c)
}

func fetches(r request, c allocator.Candidate) bool {
	minPenalty := r.Bytes
	if r.More {
		minPenalty++
	}
	return c.Most == 0 || minPenalty <= c.Most
}

// referenceScore is an independent implementation of the score.
func referenceScore(r request, c allocator.Candidate) float64 {
	mix := func(x uint64) uint64 {
		x += 0x9e3779b97f4a7c15
		x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9
		x = (x ^ (x >> 27)) * 0x94d049bb133111eb
		return x ^ (x >> 31)
	}
	fnv64 := func(s string) uint64 {
		h := fnv.New64a()
		fmt.Fprint(h, s)
		return h.Sum64()
	}
	u := (float64(mix(mix(fnv64(r.Cid.KeyString()))^mix(fnv64(string(c.ID))))>>11) + 0.5) / (1 << 53)
	return float64(c.Free) / -math.Log(u)
}

// referencePlace is a naive implementation of DESIGN.md that compares all pairs of peers. It
// returns nil if there are too few.
func referencePlace(r request) []peer.ID {
	var chosen []allocator.Candidate
	is := func(list []peer.ID, c allocator.Candidate) bool { return slices.Contains(list, c.ID) }
	taken := func(c allocator.Candidate) bool {
		return slices.ContainsFunc(chosen, func(o allocator.Candidate) bool { return o.ID == c.ID })
	}
	// crowd counts the replicas in the zone of c, then in its rack.
	overlap := func(c allocator.Candidate) (n [2]int) {
		for _, o := range chosen {
			if o.Tags["zone"] == c.Tags["zone"] {
				n[0]++
				if o.Tags["rack"] == c.Tags["rack"] {
					n[1]++
				}
			}
		}
		return n
	}
	freer := func(a, b allocator.Candidate) int {
		x, y := overlap(a), overlap(b)
		return slices.Compare(x[:], y[:])
	}
	rank := func(c allocator.Candidate) int {
		if i := slices.Index(r.Prefer, c.ID); i >= 0 {
			return i
		}
		return len(r.Prefer)
	}
	able := func(c allocator.Candidate) bool { return c.Usable && c.Free > 0 && !c.Leaving }
	gets := func(c allocator.Candidate) bool { return able(c) && takes(r, c) }
	limit := r.Max
	higher := func(a, b allocator.Candidate) bool {
		x, y := referenceScore(r, a), referenceScore(r, b)
		return x > y || x == y && a.ID < b.ID
	}
	pick := func(fits func(allocator.Candidate) bool, before func(a, b allocator.Candidate) bool) bool {
		best := -1
		for i, c := range r.Candidates {
			if fits(c) && !taken(c) && (best < 0 || before(c, r.Candidates[best])) {
				best = i
			}
		}
		if best < 0 || len(chosen) == limit {
			return false
		}
		chosen = append(chosen, r.Candidates[best])
		return true
	}
	for pick(func(c allocator.Candidate) bool { return is(r.Have, c) && c.Live && !c.Leaving }, func(a, b allocator.Candidate) bool {
		if able(a) != able(b) {
			return able(a)
		}
		if rank(a) != rank(b) {
			return rank(a) < rank(b)
		}
		if d := freer(a, b); d != 0 {
			return d < 0
		}
		return higher(a, b)
	}) {
	}
	for pick(func(c allocator.Candidate) bool { return able(c) && fetches(r, c) && is(r.Prefer, c) }, func(a, b allocator.Candidate) bool { return rank(a) < rank(b) }) {
	}
	for pick(gets, func(a, b allocator.Candidate) bool {
		if d := freer(a, b); d != 0 {
			return d < 0
		}
		return higher(a, b)
	}) {
	}
	for _, c := range r.Candidates {
		if is(r.Have, c) && c.Live && c.Leaving {
			limit++
			chosen = append(chosen, c)
		}
	}
	if len(chosen) < r.Min {
		return nil
	}
	if !r.Copied {
		return append(identities(chosen), absentHolders(r, chosen)...)
	}
	for pick(func(c allocator.Candidate) bool { return is(r.Have, c) && !c.Live }, func(a, b allocator.Candidate) bool {
		return slices.Index(r.Have, a.ID) < slices.Index(r.Have, b.ID)
	}) {
	}
	return identities(chosen)
}

func identities(of []allocator.Candidate) []peer.ID {
	out := []peer.ID{}
	for _, c := range of {
		out = append(out, c.ID)
	}
	return out
}

// absentHolders returns the holders that are not live or were removed.
func absentHolders(r request, chosen []allocator.Candidate) (out []peer.ID) {
	for _, id := range r.Have {
		live := slices.ContainsFunc(r.Candidates, func(c allocator.Candidate) bool { return c.ID == id && c.Live })
		if !live && !slices.Contains(identities(chosen), id) {
			out = append(out, id)
		}
	}
	return out
}

func TestPlaceMatchesReference(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := drawRequest(t)
		want := referencePlace(r)
		got, err := r.place()
		if (err == nil) != (want != nil) || err != nil && api.CodeOf(err) != api.CodeNotEnoughPeers {
			t.Fatalf("error %v, want allocations %v", err, want)
		}
		if !sameSet(got.Allocations, want) {
			t.Fatalf("allocations %v, want %v", got.Allocations, want)
		}
	})
}

func TestPlaceProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := drawRequest(t)
		got, err := r.place()
		if err != nil {
			return
		}
		known := map[peer.ID]allocator.Candidate{}
		live, usable, leaving := 0, 0, 0
		for _, c := range r.Candidates {
			known[c.ID] = c
			switch has := c.Live && slices.Contains(r.Have, c.ID); {
			case has && c.Leaving:
				leaving++
			case has:
				live++
			}
			if c.Usable && c.Free > 0 && !c.Leaving && takes(r, c) {
				usable++
			}
		}
		last := 0 // extra holders that may have the last copy
		if !r.Copied {
			last = len(absentHolders(r, nil))
		}
		checkShape(t, r, got, known, leaving+last)
		for _, id := range got.Dropped {
			if known[id].Live && (live <= r.Max || known[id].Leaving) {
				t.Fatalf("dropped the live %s without need", id)
			}
		}
		if n := len(got.Allocations) - leaving - last; n < r.Max && usable > n {
			t.Fatalf("%d of %d replicas, though %d peers are usable", len(got.Allocations), r.Max, usable)
		}
		// The order of the candidates does not matter.
		turned := r
		turned.Candidates = slices.Clone(r.Candidates)
		slices.Reverse(turned.Candidates)
		if again, err := turned.place(); err != nil || !slices.Equal(again.Allocations, got.Allocations) {
			t.Fatalf("candidates reversed: %v, %v, before %v", again.Allocations, err, got.Allocations)
		}
		// Placement is idempotent.
		again := r
		again.Have = got.Allocations
		if second, err := again.place(); err != nil || !slices.Equal(second.Allocations, got.Allocations) || len(second.Added)+len(second.Dropped) > 0 {
			t.Fatalf("repeated: %+v, %v, before %v", second, err, got.Allocations)
		}
	})
}

// checkShape checks that a decision is self-consistent.
func checkShape(t *rapid.T, r request, got allocator.Decision, known map[peer.ID]allocator.Candidate, beside int) {
	if n := len(got.Allocations); n < r.Min || n > r.Max+beside {
		t.Fatalf("%d allocations for %d to %d, and %d beside them", n, r.Min, r.Max, beside)
	}
	seen := map[peer.ID]bool{}
	for _, id := range got.Allocations {
		if _, ok := known[id]; !ok && r.Copied || seen[id] {
			t.Fatalf("%s is unknown or twice in %v", id, got.Allocations)
		}
		seen[id] = true
		if slices.Contains(got.Added, id) == slices.Contains(r.Have, id) {
			t.Fatalf("%s: added is not the difference to have", id)
		}
		if c := known[id]; slices.Contains(got.Added, id) && (!c.Usable || c.Free == 0 || c.Leaving || !takes(r, c) && !(fetches(r, c) && slices.Contains(r.Prefer, id))) {
			t.Fatalf("added %+v", c)
		}
	}
	for _, id := range r.Have {
		if seen[id] == slices.Contains(got.Dropped, id) {
			t.Fatalf("%s: dropped is not the difference from have", id)
		}
	}
	reasons, err := allocator.NewPeers(r.Candidates, spread).Explain(r.Request)
	if err != nil || len(reasons) < len(known) {
		t.Fatalf("%d reasons for %d peers, %v", len(reasons), len(known), err)
	}
	for _, reason := range reasons {
		if reason.Chosen != seen[reason.Peer] || reason.Text == "" {
			t.Fatalf("reason %+v", reason)
		}
	}
}
