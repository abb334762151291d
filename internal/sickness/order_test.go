package sickness

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// tagsOf reads a name such as "eu/a/1" as the tags region, zone and rack.
func tagsOf(name string) map[string]string {
	tags := map[string]string{}
	for i, value := range strings.Split(name, "/") {
		tags[[]string{"region", "zone", "rack"}[i]] = value
	}
	return tags
}

func TestOrder(t *testing.T) {
	const ms = time.Millisecond
	regions := []string{"region", "zone"}
	for _, test := range []struct {
		name, self string
		spreadBy   []string
		roundTrips map[peer.ID]time.Duration
		failed     peer.ID
		want       string // groups, separated by |
	}{
		{name: "a region outranks a zone of the same name", self: "eu/a", spreadBy: regions, want: "eu/a | eu/b eu/c | us/a us/b"},
		{name: "default tags", self: "eu/a/1", spreadBy: []string{"zone", "rack", "host"}, want: "eu/a/1 | eu/a/2 | eu/b/1"},
		{name: "the zone is within a region", self: "eu/a", spreadBy: []string{"region"}, want: "eu/a | eu/b | us/a"},
		{name: "the zone contains racks", self: "eu/a/1", spreadBy: []string{"rack"}, want: "eu/a/2 | eu/b/1"},
		{name: "a peer without tags prefers nobody", spreadBy: regions, want: "/ eu/a us/b"},
		{name: "health outranks tags", self: "eu/a", spreadBy: regions, failed: "eu/a", want: "eu/b | us/a | eu/a"},
		{name: "tags outrank round trips", self: "eu/a", spreadBy: regions,
			roundTrips: map[peer.ID]time.Duration{"eu/b": 30 * ms, "us/a": 10 * ms, "asia/a": 90 * ms}, want: "eu/b | us/a | asia/a"},
		{name: "similar round trips are equal",
			roundTrips: map[peer.ID]time.Duration{"a": ms / 20, "b": ms, "c": 80 * ms, "d": 95 * ms, "e": 160 * ms}, want: "a b | c d | e"},
		{name: "an unmeasured member is tried", roundTrips: map[peer.ID]time.Duration{"b": 80 * ms, "c": 160 * ms}, want: "a b | c"},
	} {
		var table Table
		var views []*api.PeerView
		var nodes []peer.ID
		for _, name := range slices.Backward(strings.Fields(strings.ReplaceAll(test.want, "|", ""))) {
			views = append(views, &api.PeerView{Report: api.PeerReport{Peer: peer.ID(name), IPFS: peer.ID("node " + name), Tags: tagsOf(name)}})
			nodes = append(nodes, peer.ID("node "+name))
		}
		table.UseTags(tagsOf(test.self), test.spreadBy)
		table.UseRoundTrips(func(id peer.ID) time.Duration { return test.roundTrips[id] })
		table.Update(slices.Values(views))
		table.Failed(test.failed, Blocks)
		var groups []string
		for _, group := range table.Order(nodes) {
			var names []string
			for _, id := range slices.Sorted(slices.Values(group)) {
				names = append(names, strings.TrimPrefix(string(id), "node "))
			}
			groups = append(groups, strings.Join(names, " "))
		}
		if got := strings.Join(groups, " | "); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestEqualMembersShareTheLoad(t *testing.T) {
	var table Table
	var ids []peer.ID
	for i := range 4 {
		ids = append(ids, peer.ID(fmt.Sprint(i)))
	}
	first := map[peer.ID]bool{}
	for range 1000 {
		first[table.Order(ids)[0][0]] = true
	}
	if len(first) != len(ids) {
		t.Errorf("only %d members came first", len(first))
	}
}
