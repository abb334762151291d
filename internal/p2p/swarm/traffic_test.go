package swarm

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/delta"
)

// Dashboards and programs look for Raft's traffic under its released ID.
func TestTrafficOfBothFormsHasOneName(t *testing.T) {
	var traffic Traffic
	traffic.LogSentMessageStream(1, "/raft", "a")
	traffic.LogSentMessageStream(1, "/raft"+delta.Suffix, "b")
	traffic.LogRecvMessageStream(1, "/raft"+delta.Suffix, "b")
	counted := traffic.ByProtocol()
	if _, found := counted["/raft"]; !found || len(counted) != 1 {
		t.Errorf("counted %v", counted)
	}
}
