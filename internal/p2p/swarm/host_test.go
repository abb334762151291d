package swarm

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/peer"
)

// A host closes while many peers complete their identification, as after a join to a large cluster.
func TestCloseDuringIdentifications(t *testing.T) {
	secret := newSecret()
	other := openHost(t, secret)
	for range 10 {
		h, err := Open(Config{Key: newKey(t), Secret: secret, Connections: 64})
		if err != nil {
			t.Fatal(err)
		}
		if err := h.Connect(t.Context(), peer.AddrInfo{ID: other.ID(), Addrs: other.Addrs()}); err != nil {
			t.Fatal(err)
		}
		identified := event.EvtPeerIdentificationCompleted{Peer: other.ID(), Conn: h.Network().Conns()[0], ObservedAddr: other.Addrs()[0]}
		emitter, err := h.EventBus().Emitter(&identified)
		if err != nil {
			t.Fatal(err)
		}
		emitting, closed := make(chan struct{}), make(chan struct{})
		go func() {
			close(emitting)
			for emitter.Emit(identified) == nil {
			}
		}()
		go func() {
			defer close(closed)
			<-emitting
			_ = h.Close()
		}()
		select {
		case <-closed:
			_ = emitter.Close()
		case <-time.After(30 * time.Second):
			t.Fatal("Close does not return")
		}
	}
}
