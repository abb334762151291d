package swarm

import (
	"io"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/holdfast-ipfs/holdfast/api"
)

// All concurrent adds of a peer get a stream to one holder.
func TestManyAddsWait(t *testing.T) {
	secret := newSecret()
	adding, holder := openHost(t, secret), openHost(t, secret)
	adding.Peerstore().AddAddrs(holder.ID(), holder.Addrs(), time.Hour)
	holder.SetStreamHandler(api.BlocksProtocol, func(s network.Stream) { _, _ = io.Copy(s, s) })
	for n := range addStreams {
		s, err := adding.NewStream(t.Context(), holder.ID(), api.BlocksProtocol)
		if err == nil {
			_, err = s.Write([]byte{1})
		}
		if err == nil {
			_, err = io.ReadFull(s, make([]byte, 1))
		}
		if err != nil {
			t.Fatalf("add %d: %v", n+1, err)
		}
	}
}
