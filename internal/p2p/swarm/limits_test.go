package swarm

import (
	"io"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A refused stream would make a healthy peer look unreachable. No protocol uses up the budget of another.
func TestManyCallsAreOpenAtOnce(t *testing.T) {
	secret := newSecret()
	caller, callee := openHost(t, secret), openHost(t, secret)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	for id, streams := range map[protocol.ID]int{api.RPCProtocol: callStreams, api.LendProtocol: callStreams, api.BlocksProtocol: addStreams} {
		callee.SetStreamHandler(id, func(s network.Stream) { _, _ = io.CopyBuffer(s, s, make([]byte, 1)) })
		for n := range streams {
			s, err := caller.NewStream(t.Context(), callee.ID(), id)
			if err == nil {
				_, err = s.Write([]byte{1})
			}
			if err == nil {
				_, err = io.ReadFull(s, make([]byte, 1))
			}
			if err != nil {
				t.Fatalf("stream %d of %s: %v", n+1, id, err)
			}
		}
	}
}
