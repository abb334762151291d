package cluster

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// newerCommand is one that a later version of the program would have.
type newerCommand struct{ state.RemoveMemberCommand }

func (newerCommand) Version() uint32 { return state.CommandVersion + 1 }

// A command that some peer may not support is not proposed, and the version is not raised until all
// members support it.
func TestNewerCommandIsHeldBack(t *testing.T) {
	w := newWorld(t, 3, nil)
	before := w.index
	_, err := w.cluster.agreement.Propose(t.Context(), newerCommand{state.RemoveMemberCommand{ID: testPeer(1)}})
	if api.CodeOf(err) != api.CodeUnsupported || !strings.Contains(err.Error(), "upgrade all peers") {
		t.Errorf("it was proposed: %v", err)
	}
	w.cluster.agreement.RaiseVersion(t.Context())
	if w.index != before {
		t.Errorf("something was logged: index %d, was %d", w.index, before)
	}
	if version, err := w.cluster.agreement.MinVersion(); version != 1 || err != nil {
		t.Errorf("all members know version %d, %v", version, err)
	}
	if id, err := w.cluster.LocalID(t.Context()); id.ClusterVersion != 1 || err != nil {
		t.Errorf("the peer shows cluster version %d, %v", id.ClusterVersion, err)
	}
}
