package swarm

import (
	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Traffic counts what crosses the swarm by protocol; its zero value works. It
// does not tell peers apart: who knows the secret could be any number of them.
type Traffic struct{ metrics.BandwidthCounter }

// LogSentMessageStream is called by libp2p for what a stream has sent.
func (t *Traffic) LogSentMessageStream(size int64, of protocol.ID, _ peer.ID) {
	t.BandwidthCounter.LogSentMessageStream(size, of, "")
}

// LogRecvMessageStream is called by libp2p for what a stream has received.
func (t *Traffic) LogRecvMessageStream(size int64, of protocol.ID, _ peer.ID) {
	t.BandwidthCounter.LogRecvMessageStream(size, of, "")
}

// ByProtocol is what was moved so far.
func (t *Traffic) ByProtocol() map[string]api.Bandwidth {
	out := map[string]api.Bandwidth{}
	for of, stats := range t.GetBandwidthByProtocol() {
		out[string(of)] = api.Bandwidth(stats)
	}
	return out
}
