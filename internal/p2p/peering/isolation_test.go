package peering

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Only a running node that reaches none of the other live nodes for isolationDelay raises the alert.
func TestIsolation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		views := []api.PeerView{{Report: api.PeerReport{Peer: "self", IPFS: "node-self"}, State: api.PeerUp}}
		reached := map[peer.ID]bool{}
		opened := make(chan struct{})
		close(opened)
		i := &Isolation{Self: "self", Opened: opened, WithView: func(use func([]api.PeerView)) { use(views) }, Reaches: func(id peer.ID) bool { return reached[id] }}
		expect := func(when string, want int) {
			t.Helper()
			i.Conditions()
			time.Sleep(isolationDelay)
			if got := i.Conditions(); len(got) != want || want > 0 && got[0].Name != api.AlertIsolated {
				t.Errorf("%s: %+v", when, got)
			}
		}
		expect("alone", 0)
		views = append(views, api.PeerView{Report: api.PeerReport{Peer: "a", IPFS: "node-a"}, State: api.PeerDown})
		expect("the other one is down", 0)
		views[1].State = api.PeerUp
		if got := i.Conditions(); len(got) != 0 {
			t.Errorf("at once: %+v", got)
		}
		expect("the other one is up", 1)
		views = append(views, api.PeerView{Report: api.PeerReport{Peer: "b", IPFS: "node-b"}, State: api.PeerUp})
		reached["node-b"] = true
		expect("one of two is reached", 0)
		reached["node-b"], i.Opened = false, make(chan struct{})
		expect("its own node is not open", 0)
	})
}

func TestDuplicateNodeIsNamed(t *testing.T) {
	views := []api.PeerView{{Report: api.PeerReport{Peer: "self", IPFS: "node"}, State: api.PeerUp},
		{Report: api.PeerReport{Peer: "a", IPFS: "node-a"}, State: api.PeerUp},
		{Report: api.PeerReport{Peer: "b", Name: "copy", IPFS: "node"}, State: api.PeerUp}}
	opened := make(chan struct{})
	close(opened)
	i := &Isolation{Self: "self", Opened: opened, WithView: func(use func([]api.PeerView)) { use(views) }, Reaches: func(id peer.ID) bool { return id == "node-a" }}
	if got := i.Conditions(); len(got) != 1 || !strings.Contains(got[0].Message, "same ID") || !strings.Contains(got[0].Message, "peer copy") {
		t.Errorf("%+v", got)
	}
	views[2].State = api.PeerDown
	if got := i.Conditions(); len(got) != 0 {
		t.Errorf("after the copy was stopped: %+v", got)
	}
}
