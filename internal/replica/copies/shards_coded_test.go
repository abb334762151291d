package copies

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// spelledStripe returns a 2+2 stripe with one letter per peer, as in spelled.
func spelledStripe(letters string) Stripe {
	stripe := Stripe{Erasure: "2+2"}
	for i, letter := range letters {
		if letter != '-' {
			shard := spelled(strings.Repeat("-", i) + string(letter))
			shard.Pin.ShardOf = "layout"
			stripe.Shards = append(stripe.Shards, shard)
		}
	}
	return stripe
}

func TestStripesLimitTheCopies(t *testing.T) {
	for _, tc := range []struct {
		state              api.ShardingState
		root, stripes      string
		complete, survives int
		service            api.ServiceStatus
		text               string
	}{
		{api.ShardsStored, "ccc", "cccc -cccc", 3, 2, api.ServicePinned, "erasure-coded 2+2: 8 shards in 2 stripes on 5 peers; survives 2"},
		{api.ShardsStored, "ccc", "ccce -cccu", 2, 1, api.ServicePinned, "2 missing but decodable"},
		{api.ShardsStored, "ccc", "cccc cceu", 1, 0, api.ServicePinning, "can be read, but a stripe lacks shard bafkqaaa (C: pin_error)"},
		{api.ShardsStored, "eee", "cccc ccee", 0, 0, api.ServiceQueued, "the shards keep"},
		{api.ShardsStored, "ccc", "cccu cuuu", 0, -1, api.ServiceQueued, "3 unavailable, 1 missing but decodable"},
		{api.ShardsStored, "ccc", "ffff ceeu", 0, -1, api.ServiceQueued, "(D: cluster_error); bring back the peers or disks of 1 of"},
		{api.ShardsStored, "ccc", "cccc fffu", 0, -1, api.ServicePinning, "complete so far"},
		{api.ShardsStored, "ccc", "uuuu ceee", 0, -1, api.ServiceFailed, "only 1 of the 2"},
		{api.ShardsStored, "ccc", "cccc", 0, -1, api.ServiceFailed, "lacks 4 of its 8 shards; add the content again with --erasure 2+2"},
		{api.ShardsJoining, "cf", "cccc -cccc", 2, 2, api.ServicePinned, ""},
		{api.ShardsJoining, "cf", "-cccc -cccc", 2, 3, api.ServicePinned, ""},
		{api.ShardsSplitting, "cc", "cccc --uuuu", 2, 1, api.ServicePinned, "converting to erasure code 2+2, test-decoding"},
	} {
		root, all := spelled(tc.root), strings.Fields(tc.stripes)
		root.info.Allocations = root.Pin.Allocations
		for range 2 {
			slices.Reverse(all)
			shards := NewShards(api.Sharding{State: tc.state, Erasure: "2+2", Shards: 8}, root.Info())
			for _, letters := range all {
				shards.AddStripe(spelledStripe(letters))
			}
			got := Of(root.Pin, shards.Apply(root.Info()))
			status := got.Info().Sharding
			if text := DescribeShards(*status) + " | " + got.Problem(); got.Complete != tc.complete || status.Survives != tc.survives ||
				got.Service() != tc.service || !strings.Contains(text, tc.text) || tc.survives >= 0 && got.Failed+got.Unreachable > 0 {
				t.Errorf("%+v: %d complete, %s, %q", tc, got.Complete, got.Service(), text)
			}
		}
	}
}

func TestDescribeNextLayout(t *testing.T) {
	next := &api.NextLayout{Erasure: "4+2", Problem: "no space"}
	got := DescribeShards(api.ShardStatus{Sharding: api.Sharding{State: api.ShardsStored, Next: next}, Found: 3, Peers: 2, Survives: 1, NextFound: 6})
	if got != "sharded: 3 shards on 2 peers; survives 1 more peer failure; converting to erasure code 4+2: 6 new shards so far; the last attempt failed: no space" {
		t.Error(got)
	}
}
