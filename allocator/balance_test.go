package allocator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
)

func balanceCid(i int) cid.Cid {
	digest, err := multihash.Sum(fmt.Append(nil, "balance", i), multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	return cid.NewCidV1(cid.Raw, digest)
}

// An empty peer that joins a cluster of three zones gets only replicas of pins that have none in its zone.
func TestBalanceKeepsReplicasApart(t *testing.T) {
	const gib = 1 << 30
	var candidates []Candidate
	for i := range 7 {
		c := Candidate{ID: peer.ID(fmt.Sprint("peer", i)), Used: 500 * gib, Free: 500 * gib, Usable: true, Live: true, Tags: map[string]string{"zone": fmt.Sprint(i % 3)}}
		if i == 6 {
			c.Used, c.Free = 0, 1000*gib
		}
		candidates = append(candidates, c)
	}
	b := NewBalance(NewPeers(candidates, []string{"zone"}))
	dice, moved := rand.New(rand.NewPCG(1, 2)), 0
	for i := range 2000 {
		first := dice.IntN(3)
		have := []peer.ID{candidates[first+3*dice.IntN(2)].ID, candidates[(first+1)%3+3*dice.IntN(2)].ID}
		for _, from := range have {
			if b.Surplus(from) == 0 {
				continue
			}
			to, found := b.Give(Request{Cid: balanceCid(i), Min: 2, Max: 2, Have: have}, from, gib)
			if !found {
				continue
			}
			moved++
			if other := have[1-slices.Index(have, from)]; to != "peer6" || candidates[slices.IndexFunc(candidates, func(c Candidate) bool { return c.ID == other })].Tags["zone"] == "0" {
				t.Fatalf("a replica went from %s to %s, and the other is on %s", from, to, other)
			}
			break
		}
	}
	if moved < 100 {
		t.Errorf("only %d replicas moved", moved)
	}
	for _, level := range b.Levels() {
		if fill := float64(level.Used) / float64(level.Capacity); fill < 0.28 || fill > 0.51 {
			t.Errorf("%s is %.2f full", level.ID, fill)
		}
	}
}

func TestBalanceEvensOut(t *testing.T) {
	var candidates []Candidate
	for i := range 5 {
		candidates = append(candidates, Candidate{ID: peer.ID(fmt.Sprint("peer", i)), Used: uint64(i) * 200_000, Free: 1_000_000 - uint64(i)*200_000, Usable: true, Live: true})
	}
	candidates[0].Resting = true
	candidates = append(candidates, Candidate{ID: "full", Used: 1_000_000, Live: true, Usable: true})
	b := NewBalance(NewPeers(candidates, nil))
	if over := b.Imbalance(); over < 0.39 || over > 0.41 {
		t.Errorf("the imbalance is %v", over)
	}
	b.Holds("peer4", 700_000) // and 100,000 of garbage
	given := 0
	for ; given < 1000; given++ {
		to, found := b.Give(Request{Cid: balanceCid(given), Min: 1, Max: 1, Have: []peer.ID{"peer4"}}, "peer4", 1000)
		if !found {
			break
		}
		if to != "peer1" { // the others are full, in maintenance, or fuller than the mean
			t.Fatalf("replica %d goes to %q", given, to)
		}
	}
	if over := b.Imbalance(); given < 179 || given > 180 || over > 0.23 {
		t.Errorf("%d replicas went, and the imbalance is still %v", given, over)
	}
	if _, found := b.Give(Request{Cid: balanceCid(0), Min: 1, Max: 1, Have: []peer.ID{"peer4"}}, "peer4", 1_000_000); found {
		t.Error("a pin went that makes its new holder the fullest")
	}
}

// A pin does not move to a peer whose size limit it exceeds.
func TestBalanceRespectsSizeLimits(t *testing.T) {
	b := NewBalance(NewPeers([]Candidate{
		{ID: "full", Used: 900, Free: 100, Usable: true, Live: true},
		{ID: "empty", Used: 100, Free: 900, Usable: true, Live: true, Most: 10},
	}, nil))
	request := Request{Cid: balanceCid(1), Min: 1, Max: 1, Have: []peer.ID{"full"}}
	for bytes, want := range map[uint64]bool{10: true, 11: false} {
		if to, found := b.Give(request, "full", bytes); found != want {
			t.Errorf("%d bytes go to %q", bytes, to)
		}
	}
}

// A source receives nothing, however empty it becomes.
func TestSourceReceivesNothing(t *testing.T) {
	b := NewBalance(NewPeers([]Candidate{
		{ID: "full", Used: 900, Free: 100, Usable: true, Live: true},
		{ID: "gave", Used: 100, Free: 900, Usable: true, Live: true},
	}, nil))
	request := Request{Cid: balanceCid(1), Min: 1, Max: 1, Have: []peer.ID{"full"}}
	b.GivesOnly("gave")
	if to, found := b.Give(request, "full", 10); found {
		t.Errorf("a replica goes to %s", to)
	}
}
