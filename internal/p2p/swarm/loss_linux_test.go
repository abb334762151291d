package swarm

import (
	"net"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestRoundTripOutlastsTheConnection(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	conn, err := net.Dial("tcp", listener.Addr().String()) // the handshake is the first measurement
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	book, secure := &AddressBook{liveness: responsive()}, &secureConn{other: "a"}
	meter := &book.signs.loss
	meter.track(secure, socketOf(conn))
	meter.sample([]peer.ID{"a", "b"}, false)
	meter.forget(secure)
	if meter.sample([]peer.ID{"a", "b"}, false); book.RoundTrip("a") <= 0 || book.RoundTrip("b") != 0 {
		t.Errorf("round trips of %s to the connected member, and %s to the other", book.RoundTrip("a"), book.RoundTrip("b"))
	}
	if meter.sample(nil, false); book.RoundTrip("a") != 0 {
		t.Error("a removed member is remembered")
	}
}
