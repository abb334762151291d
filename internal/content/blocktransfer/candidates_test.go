package blocktransfer

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// all is true only if every member can be queried.
func TestCandidates(t *testing.T) {
	view := func(id peer.ID, state api.PeerState) api.PeerView {
		return api.PeerView{Report: api.PeerReport{Peer: id}, State: state}
	}
	members := []peer.ID{"self", "heard", "silent"}
	for _, row := range []struct {
		name    string
		members []peer.ID
		views   []api.PeerView
		up      []peer.ID
		all     bool
	}{
		{"nothing was heard yet", members, nil, []peer.ID{"heard", "silent"}, true},
		{"one was heard", members, []api.PeerView{view("self", api.PeerUp), view("heard", api.PeerUp)}, []peer.ID{"heard", "silent"}, true},
		{"one is down", members, []api.PeerView{view("heard", api.PeerDown)}, []peer.ID{"silent"}, false},
		{"who was removed is not asked", members, []api.PeerView{view("former", api.PeerUp)}, []peer.ID{"heard", "silent"}, true},
		{"alone", members[:1], nil, nil, true},
		{"the members are not known yet", nil, nil, nil, false},
	} {
		if up, all := Candidates("self", row.members, row.views); !slices.Equal(up, row.up) || all != row.all {
			t.Errorf("%s: %q, all %v, want %q, %v", row.name, up, all, row.up, row.all)
		}
	}
}
