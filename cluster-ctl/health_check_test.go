package main

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestPublicPeersInTheVerdict(t *testing.T) {
	var out strings.Builder
	writePublic(&out, api.Verdict{Notices: []api.HealthProblem{{Peer: "b", Message: "closed"}}, Public: []api.PublicPeer{
		{Peer: "a", PeerName: "a", Reachability: api.ReachabilityDirect, Announcements: &api.Announcements{Total: 10, Current: 7}},
		{Peer: "b", PeerName: "b", Reachability: api.ReachabilityNone, Detail: "closed", Remedy: "Open it."},
		{Peer: "c", PeerName: "c", Reachability: api.ReachabilityNone, Detail: "closed", Remedy: "Open it."},
	}})
	const want = "\nPublic network:\n  a: reachable; announced CIDs: 7 of 10\n  b: unreachable\n  c: unreachable\n    > closed\n    > Open it.\n"
	if out.String() != want {
		t.Errorf("got %q", out.String())
	}
}
