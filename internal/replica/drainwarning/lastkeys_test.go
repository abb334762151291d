package drainwarning

import (
	"context"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestLastKeys(t *testing.T) {
	keys := []api.NodeKey{{Label: "site", Name: "/ipns/site"}}
	view := func(id peer.ID, state api.PeerState) api.PeerView {
		return api.PeerView{State: state, Report: api.PeerReport{Peer: id, NodeKeys: keys}}
	}
	for name, test := range map[string]struct {
		views []api.PeerView
		owned bool
		want  string
	}{
		"only here":           {views: []api.PeerView{view("leaving", api.PeerUp)}, want: "site. Move"},
		"down":                {views: []api.PeerView{view("leaving", api.PeerDown)}, want: "restart it"},
		"also in the cluster": {views: []api.PeerView{view("leaving", api.PeerDown)}, owned: true},
		"also on a live peer": {views: []api.PeerView{view("leaving", api.PeerDown), view("other", api.PeerUp)}},
		"also on a dead peer": {views: []api.PeerView{view("leaving", api.PeerUp), view("other", api.PeerDown)}, want: "last copy"},
	} {
		err := LastKeys{Ask: func(context.Context, peer.ID) ([]api.NodeKey, error) { return keys, nil },
			Owned: func(string) (bool, error) { return test.owned, nil }, View: func() []api.PeerView { return test.views }}.Check(t.Context(), "leaving")
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}
