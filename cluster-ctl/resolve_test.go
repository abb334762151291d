package main

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestResolvePeer(t *testing.T) {
	named := func(names ...string) *program {
		p := &program{}
		for i, name := range names {
			p.members = append(p.members, api.ID{ID: mustPeer(fakePeers[i].id), PeerName: name})
		}
		return p
	}
	id := fakePeers[1].id
	for end := len("12D3KooWH"); end <= len(id); end++ { // no prefix is taken for another complete ID
		if got, err := named("a", "b").resolvePeer(t.Context(), id[:end]); err != nil || got.String() != id {
			t.Errorf("%s: %s, %v", id[:end], got, err)
		}
	}
	if got, err := named("a", "11").resolvePeer(t.Context(), "11"); err != nil || got.String() != id {
		t.Errorf("a name that is also a multihash: %s, %v", got, err)
	}
	if got, err := named(id, "b").resolvePeer(t.Context(), id); err != nil || got.String() != id {
		t.Errorf("a peer named like the ID of another: %s, %v", got, err)
	}
	for _, text := range []string{"b", id[:14]} {
		if got, err := named(text, "b").resolvePeer(t.Context(), text); err == nil || !strings.Contains(err.Error(), "matches 2 peers") {
			t.Errorf("%s is ambiguous: %s, %v", text, got, err)
		}
	}
}

// IPFS Cluster ignores the name filter and returns any pins.
func TestPinNameFromAServerWithoutTheFilter(t *testing.T) {
	other := api.Pin{Cid: rawCid(t, "other"), PinOptions: api.PinOptions{Name: "other"}}
	if got, err := onlyPinNamed("wanted", "", show.Values(other)); api.CodeOf(err) != api.CodeUnsupported {
		t.Errorf("%s, %v", got, err)
	}
}
