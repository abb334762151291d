package oldtext

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The texts are those of 143d6d8e. A field always overrides them.
func TestTextCountsOnlyWithoutTheField(t *testing.T) {
	report := api.PeerReport{NodeError: "free space: the IPFS node is not open"}
	const cids = "QmZULkCELmmk5XNfCgTnCyFgAVxBRBXyDHGGMVoLFLiXEN, bafkqaaa"
	stuck := api.Condition{Message: "pins that have no complete copy and that no holder can fetch: 3 (" + cids + " and 1 more). "}
	replica := api.PinInfoShort{Reason: api.ReasonTooLarge, Error: "pin exceeds its max-size of 1 KiB"}
	if NodeCause(report) != api.CauseNodeNotOpen || Cids(stuck) != cids || Limit(replica) != api.LimitOfPin {
		t.Errorf("from text: %q, %q, %d", NodeCause(report), Cids(stuck), Limit(replica))
	}
	report.NodeCause, stuck.Detail, replica.Limit = api.CauseNodeFailed, stuck.Message, api.LimitOfPeer
	if NodeCause(report) != api.CauseNodeFailed || Cids(stuck) != "" || Limit(replica) != api.LimitOfPeer {
		t.Errorf("from fields: %q, %q, %d", NodeCause(report), Cids(stuck), Limit(replica))
	}
	replica = api.PinInfoShort{Reason: api.ReasonTooLarge, Error: "pin exceeds this peer's size limit of 1 KiB (pins.max_size)"}
	if got := Limit(replica); got != api.LimitOfPeer {
		t.Errorf("the peer's limit is taken for %d", got)
	}
}
