package swarm

import (
	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Traffic counts the swarm's bandwidth by protocol; the zero value is ready to use. It does not
// count per peer, because non-members can create any number of IDs.
type Traffic struct{ metrics.BandwidthCounter }

// LogSentMessageStream implements metrics.Reporter.
func (t *Traffic) LogSentMessageStream(size int64, of protocol.ID, _ peer.ID) {
	t.BandwidthCounter.LogSentMessageStream(size, of, "")
}

// LogRecvMessageStream implements metrics.Reporter.
func (t *Traffic) LogRecvMessageStream(size int64, of protocol.ID, _ peer.ID) {
	t.BandwidthCounter.LogRecvMessageStream(size, of, "")
}

// ByProtocol returns the totals and rates so far.
func (t *Traffic) ByProtocol() map[string]api.Bandwidth {
	out := map[string]api.Bandwidth{}
	for of, stats := range t.GetBandwidthByProtocol() {
		out[string(of)] = api.Bandwidth(stats)
	}
	return out
}
