package state_test

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

var renewal = epoch.Add(time.Hour + 5*time.Microsecond)

// requestCommands each use one field of command version 19.
func requestCommands() []goldenCommand {
	named, renewed := testPin(1, testPeer(1)), testPin(2, testPeer(1))
	named.UserAllocations, renewed.Renewed = []peer.ID{testPeer(1), testPeer(2)}, renewal
	namedClaim, renewedClaim := testClaim("a", 3, ""), testClaim("a", 4, "")
	namedClaim.Options.UserAllocations, renewedClaim.Renewed, renewedClaim.Form = named.UserAllocations, renewal, api.FormWhole
	return []goldenCommand{
		{"pin-named", state.PinCommand{Pin: named, At: epoch}},
		{"pin-renewed", state.PinCommand{Pin: renewed, At: epoch}},
		{"claim-named", putClaim(namedClaim, 0)},
		{"claim-renewed", putClaim(renewedClaim, 0)},
	}
}

func goldenRequestCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 19
	return append([]goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-to-19", state.RaiseVersionCommand{Version: 19}},
		{"create-namespace", state.PutNamespaceCommand{Name: "a", Mode: state.PutCreate, At: epoch}},
	}, requestCommands()...)
}

func TestNamedHoldersAndRenewalsAreStored(t *testing.T) {
	for _, step := range requestCommands() {
		same(t, "encoded version of "+step.name, step.command.Encode()[1], 19)
		same(t, "version of "+step.name, step.command.(interface{ Version() uint32 }).Version(), 19)
	}
	p := open(t, vfs.NewMem(), "pinset")
	for _, step := range goldenRequestCommands() {
		if err := propose(t, p, step.command)[0].Err; err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
	}
	for n, namespace := range []string{api.DefaultNamespace, api.DefaultNamespace, "a", "a"} {
		view, _, err := p.View(namespace, testCid(n+1))
		if renewed := n%2 == 1; err != nil || view.LastRequested().Equal(renewal) != renewed || (len(view.UserAllocations) == 2) == renewed {
			t.Errorf("pin %d is %+v; %v", n+1, view, err)
		}
	}
	checkClean(t, p)
}
